"""Runs a lab suite in parts and keeps their results, so that a later run continues with the files that have not passed.

A part is a directory of the suite, or a test file at its top level. `make lab` and `make lab-vm` call this module.
"""

from __future__ import annotations

import argparse
import asyncio
import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass
from datetime import timedelta
from itertools import chain
from pathlib import Path
from xml.etree import ElementTree

from tests.lab.harness import peerlab

_TESTS_FAILED, _INTERRUPTED = 1, 130
# These parts run fence devices on the outer host, at the addresses that the manual prints, so they share one lab.
_EXCLUSIVE_PARTS = ("docs", "fencing", "incidents", "procedures")


@dataclass(frozen=True)
class Case:
    """One test's result: "passed", "failed" or "skipped"."""

    file: str
    name: str
    outcome: str
    seconds: float


@dataclass(frozen=True)
class Result:
    """The outcome of a part that ran to its end."""

    commit: str
    exit_code: int
    seconds: float


@dataclass(frozen=True)
class Part:
    """The tests under `path`, which one pytest process runs, and the files in `results` that record the run."""

    name: str
    path: Path
    results: Path

    def get_file(self, suffix: str) -> Path:
        return self.results / f"{self.name}.{suffix}"

    def read_result(self) -> Result | None:
        try:
            return Result(**json.loads(self.get_file("json").read_text()))
        except (FileNotFoundError, ValueError):
            return None

    def has_passed(self) -> bool:
        result = self.read_result()
        return result is not None and result.exit_code == 0

    def read_kept(self) -> list[Case]:
        """Return the tests of the files that passed in earlier runs of this part."""
        try:
            return [Case(**case) for case in json.loads(self.get_file("kept").read_text())]
        except (FileNotFoundError, ValueError):
            return []

    def read_report(self) -> list[Case]:
        """Return the tests in the JUnit report of the latest run, in the order in which they ran."""
        try:
            elements = ElementTree.parse(self.get_file("xml")).iter("testcase")
        except (FileNotFoundError, ElementTree.ParseError):
            return []
        cases = []
        for element in elements:
            # pytest.exit() leaves a nameless entry for the test that was running.
            if name := element.get("name"):
                tags = {child.tag for child in element}
                outcome = "failed" if tags & {"failure", "error"} else "skipped" if "skipped" in tags else "passed"
                cases.append(Case(element.get("file", ""), name, outcome, float(element.get("time", 0))))
        return cases

    def prepare_next_run(self) -> list[Case]:
        """Discard the latest run except for the files that passed, and return the tests of all files that have passed.

        Whole files are repeated, because the tests of a file can share a cluster.
        """
        cases, result = self.read_report(), self.read_result()
        repeated = {case.file for case in cases if case.outcome == "failed"}
        if result is None or result.exit_code != _TESTS_FAILED:
            repeated |= {case.file for case in cases[-1:]}  # The run may have ended in the middle of this file.
        kept = self.read_kept() + [case for case in cases if case.file not in repeated]
        self.clear()
        self.get_file("kept").write_text(json.dumps([asdict(case) for case in kept]))
        return kept

    def clear(self) -> None:
        for suffix in ("json", "xml", "log", "kept"):
            self.get_file(suffix).unlink(missing_ok=True)


def find_parts(suite: Path, results: Path) -> list[Part]:
    """Return the parts of a suite in alphabetical order."""
    paths = {suite / file.relative_to(suite).parts[0] for file in suite.rglob("test_*.py")}
    return [Part(path.stem.removeprefix("test_"), path, results) for path in sorted(paths)]


def build_environment(lab: int) -> dict[str, str]:
    """Return the peerlab variables that separate a lab from those beside it. Lab 0 keeps the caller's settings.

    The VM tests need none, because they lock a free vmlab slot themselves.
    """
    if lab == 0:
        return {}
    network, _, subnet = peerlab.NET.rpartition(".")
    letter = chr(ord("a") + lab)
    return {
        "PEERLAB_HOME": f"{peerlab.HOME}-{letter}",
        "PEERLAB_NET": f"{network}.{(int(subnet) + lab) % 256}",
        "PEERLAB_BRIDGE": peerlab.BRIDGE + letter,
        "PEERLAB_PREFIX": peerlab.PREFIX + letter,
    }


def describe_commit() -> str:
    """Return the abbreviated id of HEAD, with "-dirty" if tracked files have changed."""
    command = ["git", "describe", "--always", "--dirty", "--exclude=*"]
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout.strip() or "unknown"


class Runner:
    """Runs parts in one or more labs until all have run or a signal arrives."""

    def __init__(self, command: Sequence[str]) -> None:
        self.interrupted = False
        self._command = command
        self._running: set[int] = set()

    async def run(self, parts: Sequence[Part], labs: int) -> None:
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            asyncio.get_running_loop().add_signal_handler(number, self._interrupt)
        exclusive = [part for part in parts if labs > 1 and part.name in _EXCLUSIVE_PARTS]
        shared = (part for part in parts if part not in exclusive)
        others = [self._run_lab(lab, shared) for lab in range(1, labs)]
        await asyncio.gather(self._run_lab(0, chain(exclusive, shared)), *others)

    def _interrupt(self) -> None:
        """Interrupt each pytest process once. A second SIGINT would abort the fixtures that remove the hosts."""
        if not self.interrupted:
            self.interrupted = True
            for group in self._running:
                with suppress(ProcessLookupError):
                    os.killpg(group, signal.SIGINT)
            _print("interrupted; waiting for the tests to remove their hosts")

    async def _run_lab(self, lab: int, queue: Iterator[Part]) -> None:
        while not self.interrupted and (part := next(queue, None)):
            await self._run_part(part, lab)

    async def _run_part(self, part: Part, lab: int) -> None:
        kept = part.prepare_next_run()
        commit, start = describe_commit(), time.monotonic() - sum(case.seconds for case in kept)
        options = ["-o", "junit_family=xunit1", f"--junitxml={part.get_file('xml')}"]
        options += sorted({f"--ignore-glob=/*/{case.file}" for case in kept})
        with part.get_file("log").open("w") as log, part.get_file("log").open(errors="replace") as output:
            process = subprocess.Popen(
                [*self._command, *options, part.path],
                env=os.environ | build_environment(lab),
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
            )
            self._running.add(process.pid)
            # The log is followed because a pipe would stay open for as long as any process that a test left behind.
            unfinished = ""
            while process.returncode is None:
                await asyncio.sleep(0.05)
                process.poll()
                *lines, unfinished = (unfinished + output.read()).split("\n")
                for line in lines:
                    _print(f"[{part.name}] {line}")
            self._running.remove(process.pid)
        if process.returncode == 0 or not self.interrupted:
            result = Result(commit, process.returncode, time.monotonic() - start)
            part.get_file("json").write_text(json.dumps(asdict(result)))


def _print(text: str) -> None:
    # Ctrl-C also ends a `tee` that reads the output, and the hosts must still be removed.
    with suppress(OSError):
        print(text, flush=True)


def format_summary(parts: Sequence[Part]) -> str:
    """Return a table of the stored results, followed by the failed tests."""
    row = "{:<14} {:<8} {:>6} {:>6} {:>7} {:>8}  {}".format
    kinds = ("passed", "failed", "skipped")
    table, failures = [row("part", "result", *kinds, "duration", "commit")], []
    all_outcomes: list[str] = []
    seconds = 0.0
    for part in parts:
        if not (result := part.read_result()):
            table.append(row(part.name, "not run", *[""] * 5))
            continue
        outcomes = {f"{case.file}::{case.name}": case.outcome for case in part.read_kept() + part.read_report()}
        counts = map(list(outcomes.values()).count, kinds)
        verdict = "FAILED" if result.exit_code else "passed"
        table.append(row(part.name, verdict, *counts, _format_duration(result.seconds), result.commit))
        all_outcomes += outcomes.values()
        seconds += result.seconds
        if result.exit_code:
            failures.append(f"\n{part.name}: pytest exited with {result.exit_code}; see {part.get_file('log')}")
            failures += [f"  {test}" for test, outcome in outcomes.items() if outcome == "failed"]
    table.append(row("total", "", *map(all_outcomes.count, kinds), _format_duration(seconds), ""))
    return "\n".join(line.rstrip() for line in table + failures)


def _format_duration(seconds: float) -> str:
    return str(timedelta(seconds=round(seconds)))


def main(arguments: Sequence[str], pytest: Sequence[str] = (sys.executable, "-m", "pytest")) -> int:
    """Run the selected parts that have not passed, print the summary, and return 0 if all of them have now passed."""
    parser = argparse.ArgumentParser(prog="python -m tests.support.labrun", description=__doc__)
    parser.add_argument("suite", type=Path, help="tests/lab or tests/vm")
    parser.add_argument("parts", nargs="*", help="the parts to run (default: all)")
    parser.add_argument("--results", type=Path, help="directory for the results (default: build/results/SUITE)")
    parser.add_argument("--labs", type=int, default=1, choices=range(1, 9), metavar="N", help="labs side by side")
    parser.add_argument("--restart", action="store_true", help="first delete the results of the selected parts")
    parser.add_argument("--summary", action="store_true", help="print the stored results and run nothing")
    options = parser.parse_intermixed_args(arguments)
    results = options.results or Path("build/results", options.suite.name)
    parts = {part.name: part for part in find_parts(options.suite, results)}
    if not parts:
        parser.error(f"there are no tests in {options.suite}")
    if unknown := [name for name in options.parts if name not in parts]:
        parser.error(f"unknown part {', '.join(unknown)}; choose from: {' '.join(parts)}")
    selected = [parts[name] for name in dict.fromkeys(options.parts or parts)]

    runner = Runner([*pytest, "-vv", "--timeout=900", "--durations=10"])  # -vv keeps the whole diff of a failure
    if not options.summary:
        results.mkdir(parents=True, exist_ok=True)
        if options.restart:
            for part in selected:
                part.clear()
        asyncio.run(runner.run([part for part in selected if not part.has_passed()], options.labs))
    _print("\n" + format_summary(list(parts.values())))
    if runner.interrupted:
        return _INTERRUPTED
    return 0 if all(part.has_passed() for part in selected) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
