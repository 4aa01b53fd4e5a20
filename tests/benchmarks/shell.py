"""The run time of single shell commands compared with crmsh, and the speed of completion.

    python -m tests.benchmarks.shell [--runs N]

The figures are medians of alternating runs. crmsh runs in the lab's image, and the lab's own startup time, measured
with `true`, is subtracted. The CIB is a file, so no daemon is involved.
"""

from __future__ import annotations

import argparse
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path

from tests.lab.harness.peerlab import PEERLAB, missing

_EMPTY = """<cib crm_feature_set="3.20.0" validate-with="pacemaker-4.0" epoch="5" num_updates="0" admin_epoch="0">
<configuration><crm_config><cluster_property_set id="cib-bootstrap-options"><nvpair name="stonith-enabled" value="false"
id="cib-bootstrap-options-stonith-enabled"/></cluster_property_set></crm_config><nodes><node id="1" uname="node1"/>
<node id="2" uname="node2"/><node id="3" uname="node3"/></nodes><resources/><constraints/></configuration><status/>
</cib>
"""
_LINES = ("resource move r5", "resource ", "configure primitive new ocf:",
          "configure primitive new ocf:pacemaker:Dummy pa",
          "configure primitive new ocf:hashell:webserver params ", "configure group g r1 r2 r99",
          "configure show r77",
          "configure location l r500 inf: no", "configure order o Mandatory: r1 r", "configure delete r9",
          "node standby ",
          "configure property no-q")  # fmt: skip


@dataclass(frozen=True)
class Case:
    """One line of the table: the arguments, and the CIB that the command starts from."""

    name: str
    words: tuple[str, ...]
    cib: str


_CASES = (
    Case("--version", ("--version",), "empty.xml"),
    Case("configure show, 20 primitives", ("configure", "show"), "r20.xml"),
    Case("configure show, 1000 primitives", ("configure", "show"), "r1000.xml"),
    Case("configure load update, 1000", ("configure", "load", "update", "r1000.crm"), "empty.xml"),
    Case("status", ("status",), "r20.xml"),
)


def statements(count: int) -> str:
    return "".join(
        f"primitive r{i} ocf:pacemaker:Dummy params fake=value{i} op_sleep=0 op monitor interval=10s "
        f"timeout=20s meta priority={i % 10}\n"
        for i in range(count)
    )


def environment(cib: Path | str) -> dict[str, str]:
    """Return a user's environment: cached byte code, no colours, and the CIB in a file."""
    environ = {k: v for k, v in os.environ.items() if not k.startswith("PYTHON")}
    return {**environ, "CIB_file": str(cib), "NO_COLOR": "1", "TERM": "dumb"}


def time_hashell(folder: Path, words: tuple[str, ...], cib: str) -> float:
    program = Path(sys.executable).with_name("hashell")
    return _timed([str(program), *words], folder, environment(folder / cib))


def time_crmsh(folder: Path, words: tuple[str, ...], cib: str) -> float:
    command = words if words == ("true",) else ("crm", "-F", *words)
    return _timed([str(PEERLAB), "tool", *command], folder, environment(f"/w/{cib}"))


def _timed(command: list[str], folder: Path, environ: dict[str, str]) -> float:
    began = time.perf_counter()
    result = subprocess.run(command, cwd=folder, env=environ, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    seconds = time.perf_counter() - began
    if result.returncode:
        raise RuntimeError(f"{' '.join(command)}: {result.stderr.strip()[-500:]}")
    return seconds


def prepare(folder: Path) -> None:
    """Write the CIBs and statements, and compile the byte code for hashell's first run."""
    for count in (20, 1000):
        (folder / f"r{count}.crm").write_text(statements(count))
        (folder / f"r{count}.xml").write_text(_EMPTY)
        time_hashell(folder, ("configure", "load", "update", f"r{count}.crm"), f"r{count}.xml")
    (folder / "empty.xml").write_text(_EMPTY)


def measure(folder: Path, case: Case, runs: int) -> tuple[float, float]:
    """Return the median seconds of hashell and of crmsh."""
    found: tuple[list[float], list[float]] = ([], [])
    for _ in range(runs):
        for program, times in zip((time_hashell, time_crmsh), found):
            shutil.copy(folder / case.cib, folder / "work.xml")
            times.append(program(folder, case.words, "work.xml"))
    return statistics.median(found[0]), statistics.median(found[1])


def completion(folder: Path, runs: int) -> None:
    """Print the time for a completion menu with 1,000 resources, and for `hashell _complete` as a new process."""
    cold = statistics.median(
        time_hashell(folder, ("_complete", "hashell resource move r5"), "r1000.xml") for _ in range(runs)
    )
    script = (
        "import sys, time; from hashell.authoring.completion_cache import CompletionCache\n"
        "from hashell.shell.command_definitions.root import root_level; from hashell.shell.completion import complete\n"
        "from hashell.shell.interactive import PromptReader\n"
        "from hashell.shell.session import Options, Session\n"
        "s = Session(Options()); r = PromptReader(s); k = CompletionCache(lambda: r, lambda: None)\n"
        "root = root_level()\n"
        "for job in (('cib', ''), ('agents', ''), ('info', 'ocf:hashell:webserver')):\n"
        "    k.load_item(r, *job)\n"
        "times, own = [], []\n"
        "for _ in range(25):\n"
        "    for line in sys.argv[1:]:\n"
        "        began, cpu = time.perf_counter(), time.thread_time(); complete(k, root, root, line)\n"
        "        times.append(time.perf_counter() - began); own.append(time.thread_time() - cpu)\n"
        "times.sort(); own.sort(); at = int(len(times) * 0.99)\n"
        "print(times[len(times) // 2], times[at], own[at]); r.close(); s.close()"
    )
    out = subprocess.run(
        [sys.executable, "-c", script, *_LINES],
        env=environment(folder / "r1000.xml"),
        cwd=Path.cwd(),
        capture_output=True,
        text=True,
        check=True,
    ).stdout.split()
    median, high, own = (float(number) * 1000 for number in out)
    print(
        f"completion with 1000 resources: median {median:.1f} ms, p99 {high:.1f} ms; p99 of CPU time "
        f"{own:.1f} ms\ncompletion in bash (`_complete`), as a cold process: {cold * 1000:.0f} ms"
    )


def main(runs: int = 10) -> int:
    """Print the table, and return 0 if it could be measured."""
    reason = missing()
    if reason:
        print(f"shell: skipped, {reason}")
        return 0
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        prepare(folder)
        start = statistics.median(time_crmsh(folder, ("true",), "empty.xml") for _ in range(runs))
        print(f"{'seconds':<36}{'hashell':>9}{'crmsh':>10}{'ratio':>8}", flush=True)
        for case in _CASES:
            own, other = measure(folder, case, runs)
            other -= start
            print(f"{case.name:<36}{own:>9.3f}{other:>10.3f}{own / other:>8.2f}", flush=True)
        print(f"crmsh without the lab's overhead of {start:.3f} s; medians of {runs} cold processes each")
        completion(folder, runs)
    return 0


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--runs", type=int, default=10, help="cold processes of each (default 10)")
    sys.exit(main(parser.parse_args().runs))
