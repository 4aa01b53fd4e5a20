"""The CPU time and memory that `hashell analyze` needs for a large report: `python -m tests.benchmarks.analysis`.

The report repeats a recorded fencing incident once an hour, until it has 500,000 log lines and 500 scheduler inputs.
"""

from __future__ import annotations

import bz2
import json
import os
import re
import subprocess
import sys
import tempfile
from datetime import datetime, timedelta
from functools import cache
from pathlib import Path

from tests.analysis.reports import unpack_recording

_LINES, _INPUTS = 500_000, 500
_STAMP = re.compile(r"(?m)^\w{3} +\d+ \d\d")
_EPOCH = re.compile(r'((?:execution-date|last-rc-change)=")(\d+)')


@cache
def _go_back(stamp: str, hours: int) -> str:
    return f"{datetime.strptime(f'2000 {stamp}', '%Y %b %d %H') - timedelta(hours=hours):%b %d %H}"


def _enlarge(top: Path) -> tuple[int, int]:
    """Repeat a report's logs and inputs, and return the numbers of lines and inputs."""
    logs = {path: path.read_text() for path in (*top.glob("*/*.log"), *top.glob("*/*.extract.txt"))}
    inputs = {path: bz2.decompress(path.read_bytes()).decode() for path in top.glob("*/pengine/*.bz2")}
    each = sum(text.count("\n") for text in logs.values())
    rounds = max(-(-_LINES // each), -(-_INPUTS // len(inputs)))

    def rename(text: str, hours: int) -> str:
        return re.sub(r"(pe-\w+-|membership \(\d+\.)(?=\w)", rf"\g<1>{hours + 1}00", text)

    for path, text in logs.items():
        with path.open("w") as file:
            for hours in reversed(range(rounds)):
                file.write(rename(_STAMP.sub(lambda found, h=hours: _go_back(found[0], h), text), hours))
    for path, text in inputs.items():
        path.unlink()
        for hours in range(rounds):
            moved = _EPOCH.sub(lambda found, h=hours: f"{found[1]}{int(found[2]) - 3600 * h}", text)
            path.with_name(rename(path.name, hours)).write_bytes(bz2.compress(moved.encode()))
    return each * rounds, len(inputs) * rounds


def main() -> int:
    """Print the figures."""
    with tempfile.TemporaryDirectory() as scratch:
        top = unpack_recording("frozen-node", Path(scratch), "3.0.0")
        lines, inputs = _enlarge(top)
        command = [sys.executable, "-m", "hashell.cli", "analyze", "--output-as=json", str(top)]
        with subprocess.Popen(command, stdout=subprocess.PIPE) as process:
            assert process.stdout is not None
            document = json.load(process.stdout)
            usage = os.wait4(process.pid, 0)[2]
    seconds, mib = usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024
    incidents = sum(1 + len(each["repeats"]) for each in document["incidents"])
    print(f"analyze: {lines:,} log lines, {inputs} scheduler inputs, {incidents} incidents")
    print(f"{seconds:.1f} s of CPU time, {mib:.0f} MiB")
    return 0


if __name__ == "__main__":
    sys.exit(main())
