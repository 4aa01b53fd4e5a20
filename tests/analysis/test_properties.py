"""What does not concern an incident does not change it, and what is not understood prevents the all-clear."""

from __future__ import annotations

import random
import re
import textwrap
from collections.abc import Callable
from datetime import datetime, timedelta
from functools import cache
from pathlib import Path

import pytest

from hashell.analysis.document import Document
from tests.analysis.reports import analyze_paths, find_recording, unpack_recording

CASES = [("frozen-node", "2.1.5"), ("failed-stop", "3.0.0")]
STAMP = r"(?:Dec 31 |2026-12-31T)(\d\d:\d\d:\d\d)\S* "
NOISE = (
    "sshd[{}]: error: kex_exchange_identification: Connection closed by remote host",
    "postfix/smtp[{}]: fatal: cannot reach the relay",
    "kernel: [UFW BLOCK] IN=eth0 ID={}",
    "CRON[{}]: (root) CMD (run-parts /etc/cron.hourly)",
)


def summarize(document: Document) -> list[object]:
    """Return the findings without the quoted lines."""
    return [
        (each["time"], each["summary"], len(each["repeats"]), [(c["certainty"], c["text"]) for c in each["causes"]])
        for each in (*document["incidents"], *document["interruptions"])
    ]


@cache
def expect(name: str, release: str) -> list[object]:
    findings = summarize(analyze_paths(find_recording(name, release)))
    assert findings
    return findings


def rewrite_logs(top: Path, change: Callable[[list[str], str], list[str]]) -> None:
    for log in (*top.glob("*/*.log"), *top.glob("*/*.extract.txt")):
        lines = [line for line in log.read_text().replace("\0", "").splitlines() if re.match(STAMP, line)]
        log.write_text("\n".join(change(lines, log.parent.name)) + "\n")


def add_idle_days(lines: list[str], node: str) -> list[str]:
    """Repeat the last calculation every 15 minutes, as an idle DC does, in a format without a time zone."""
    lines = [re.sub(r"^2026-12-31T(\S+)[+-]\d\d:\d\d", r"Dec 31 \1", line) for line in lines]
    for line in [line for line in lines if "Calculated transition" in line][-1:]:
        _, time, text = re.split(STAMP, line, maxsplit=1)
        last = datetime.fromisoformat(f"2026-12-31T{time}")
        lines += [f"{last + timedelta(minutes=15 * step):%b %d %T} {text}" for step in range(1, 300)]
    return lines


def add_noise(lines: list[str], node: str) -> list[str]:
    rng = random.Random(len(lines))
    for index in sorted(rng.sample(range(len(lines)), len(lines) // 10), reverse=True):
        lines.insert(index, f"{re.match(STAMP, lines[index])[0]}{node} {rng.choice(NOISE).format(index)}")
    return lines


def colour_and_number(lines: list[str], node: str) -> list[str]:
    return [f"{n:6}\t\x1b[0;1;31m{line}\x1b[0m".replace(" ", "\N{NO-BREAK SPACE}") for n, line in enumerate(lines)]


def reverse(lines: list[str], node: str) -> list[str]:
    return lines[::-1]


def wrap_and_quote(lines: list[str], node: str) -> list[str]:
    wrapper = textwrap.TextWrapper(72, break_long_words=False, break_on_hyphens=False, expand_tabs=False)
    return [f"> {part}" for line in lines for part in wrapper.wrap(line)]


def drop_host_names(lines: list[str], node: str) -> list[str]:
    return [re.sub(f"^({STAMP}){node} ", r"\1", line) for line in lines]


@pytest.mark.parametrize(
    "change", [add_idle_days, add_noise, colour_and_number, reverse, wrap_and_quote, drop_host_names]
)
@pytest.mark.parametrize(("name", "release"), CASES)
def test_irrelevant_change_keeps_the_incidents(
    name: str, release: str, change: Callable[[list[str], str], list[str]], tmp_path: Path
) -> None:
    top = unpack_recording(name, tmp_path, release)
    rewrite_logs(top, change)
    assert summarize(analyze_paths(top)) == expect(name, release)


def test_unknown_error_of_any_daemon_at_any_time_is_left_over(tmp_path: Path) -> None:
    log = unpack_recording("healthy", tmp_path, "2.1.5") / "db1" / "syslog.extract.txt"
    assert not analyze_paths(log)["inconclusive"]
    lines, rng = log.read_text().splitlines(), random.Random(1)
    daemons = "pacemakerd pacemaker-based pacemaker-fenced crmd pengine stonith-ng corosync sbd Ledger(app) fence_x"
    for daemon in daemons.split():
        index, word = rng.randrange(len(lines)), "".join(rng.choices("ghjklmnpq", k=9))
        error = f"{lines[index].split()[0]} db1 {daemon}[7]: {rng.choice(('error', 'crit', 'ERROR'))}: {word}"
        log.write_text("\n".join((*lines[:index], error, *lines[index:])))
        document = analyze_paths(log)
        assert document["inconclusive"] and [each["line"] for each in document["leftovers"]] == [index + 1]
