"""The README's table of client outages, filled from the saved tables of the benchmarks."""

from __future__ import annotations

import re
from dataclasses import dataclass
from pathlib import Path

from tools.pages.markdown import table

FIGURES = Path(__file__).resolve().parents[2] / "tests/benchmarks/figures"

_HEADINGS = ("Service and fault", "Conditions", "hashell", "Pacemaker", "Other")
_TABLE = re.compile(rf"^\| {_HEADINGS[0]} \|.*\n(?:\|.*\n)*", re.MULTILINE)
_CELL = re.compile(r"over \d+ s|\S+")


@dataclass(frozen=True)
class _Row:
    """A row of the README's table, and where its figures are saved."""

    title: str
    conditions: str
    benchmark: str
    fault: str  #: the title of the saved rows, without the stack
    other: str = ""  #: a third stack
    column: int = 0  #: of the median, which the best and the worst run follow
    tuned: str = ""  #: a second configuration of Pacemaker
    has_pacemaker: bool = True


def _compare_patroni(event: str, conditions: str, fault: str) -> _Row:
    return _Row(f"PostgreSQL, {event}", conditions, "postgresql", fault, "Patroni", column=3, has_pacemaker=False)


_ROWS = (
    _Row(
        "Virtual IP, power loss",
        "Three nodes. The default token timeout is 300 ms for hashell and 3000 ms for Pacemaker. keepalived advertises "
        "every 0.1 s, and does not fence",
        "client_outage",
        "power loss",
        "keepalived",
        tuned="token 300",
    ),
    _Row(
        "Virtual IP, cluster network down for 2 s",
        "As above, with the defaults. hashell blocks the address while no node has quorum",
        "client_outage",
        "dropout",
        "keepalived",
    ),
    _compare_patroni(
        "power loss",
        "Three nodes, synchronous replication. The fence device reports that the node is off. Patroni has its shortest "
        "`ttl`, 20 s",
        "power loss",
    ),
    _compare_patroni("crash", "As above. Patroni checks every second", "process killed"),
    _compare_patroni("planned switchover", "As above", "switchover"),
    _Row(
        "DRBD, power loss",
        "Two nodes. hashell skips the fencing delay of 10 s, because the node is off. Pacemaker runs Debian's "
        "fence-peer handler, which waits for its shortest safe timeout, 43 s; newer drbd-utils can wait less",
        "storage",
        "DRBD, power loss",
    ),
)


def page(text: str) -> str:
    """Return `text` with the current figures in its table."""
    updated, count = _TABLE.subn(table(_HEADINGS, list_rows(FIGURES)), text)
    if count != 1:
        raise ValueError(f"README.md needs exactly one table whose first heading is '{_HEADINGS[0]}'")
    return updated


def list_rows(directory: Path) -> list[tuple[str, ...]]:
    """Return the table's rows, with the figures that are saved in `directory`."""
    rows = []
    for row in _ROWS:
        hashell = _read_outage(directory, row, "hashell")
        pacemaker = _read_outage(directory, row, "Pacemaker") if row.has_pacemaker else ""
        if row.tuned:
            pacemaker += f"; with {row.tuned}, {_read_outage(directory, row, f'Pacemaker, {row.tuned}')}"
        other = f"{row.other} {_read_outage(directory, row, row.other)}" if row.other else ""
        rows.append((row.title, row.conditions, hashell, pacemaker, other))
    return rows


def _read_outage(directory: Path, row: _Row, stack: str) -> str:
    """Return a stack's median with its unit and its range."""
    path, title = directory / f"{row.benchmark}.txt", f"{row.fault}, {stack}"
    found = re.search(rf"^{re.escape(title)} +(.*)$", path.read_text(encoding="utf-8"), re.MULTILINE)
    if not found:
        raise ValueError(f"{path.name} has no row '{title}'; run: python -m tests.benchmarks --only {path.stem}")
    cells = _CELL.findall(found[1])[row.column : row.column + 3]
    median, best, worst = (cell.replace(">", "over ").removesuffix(" s") for cell in cells)
    return f"{median} s ({best}–{worst})"
