"""The README's table of client outages, filled from the saved tables of the benchmarks."""

from __future__ import annotations

import re
from pathlib import Path

from tools.pages.markdown import table

FIGURES = Path(__file__).resolve().parents[2] / "tests/benchmarks/figures"

_HEADINGS = ("Service", "Fault", "hashell", "Pacemaker", "Other")
_TABLE = re.compile(rf"^\| {_HEADINGS[0]} \|.*\n(?:\|.*\n)*", re.MULTILINE)
_CELL = re.compile(r"over \d+ s|\S+")


def page(text: str) -> str:
    """Return `text` with the current figures in its table."""
    updated, count = _TABLE.subn(table(_HEADINGS, list_rows(FIGURES)), text)
    if count != 1:
        raise ValueError(f"README.md needs exactly one table whose first heading is '{_HEADINGS[0]}'")
    return updated


def list_rows(directory: Path) -> list[tuple[str, ...]]:
    """Return the table's rows, with the figures that are saved in `directory`."""

    def read(benchmark: str, row: str, column: int) -> str:
        return _read_seconds(directory / f"{benchmark}.txt", row, column)

    def compare_address(fault: str) -> tuple[str, ...]:
        hashell, pacemaker, keepalived = (read("client_outage", fault, column) for column in (0, 3, 6))
        return hashell, pacemaker, f"keepalived {keepalived}"

    def compare_database(fault: str) -> tuple[str, ...]:
        stacks = ("hashell", "Pacemaker", "Patroni")
        hashell, pacemaker, patroni = (read("postgresql", f"{fault}, {stack}", 3) for stack in stacks)
        return hashell, pacemaker, f"Patroni {patroni}"

    nginx = [read("service_crash", "nginx killed, systemd", column) for column in (0, 2)]
    drbd = [read("storage", f"DRBD, power loss, {stack}", 0) for stack in ("hashell", "Pacemaker")]
    return [
        ("Virtual IP, three nodes", "Power loss", *compare_address("power loss")),
        ("Virtual IP, three nodes", "Cluster network down for 2 s", *compare_address("2.0 s dropout")),
        ("nginx", "Crash", *nginx, ""),
        ("PostgreSQL with PAF, three nodes", "Power loss", *compare_database("power loss")),
        ("PostgreSQL with PAF, three nodes", "Crash", *compare_database("process killed")),
        ("DRBD, two nodes", "Power loss", *drbd, ""),
    ]


def _read_seconds(path: Path, row: str, column: int) -> str:
    """Return a cell with its unit. The first cell after the row's title is column 0."""
    found = re.search(rf"^{re.escape(row)} +(.*)$", path.read_text(encoding="utf-8"), re.MULTILINE)
    if not found:
        raise ValueError(f"{path.name} has no row '{row}'; run: python -m tests.benchmarks --only {path.stem}")
    cell: str = _CELL.findall(found[1])[column]
    return cell.replace(">", "over ").removesuffix(" s") + " s"
