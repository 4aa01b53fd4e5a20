"""`make conformance`: run every suite of recorded cases and print one line for each.

The counts in recorded.json are a minimum: a run that passes fewer cases of a suite fails. `--record` writes the counts
of this run. The scheduler cases belong to Pacemaker and are not in this repository. Without their directory, the suites
that read them are reported as skipped. With an incomplete one, they fail.
"""

from __future__ import annotations

import argparse
import json
import os
import re
import subprocess
import sys
import tomllib
from pathlib import Path

from tests.conformance.scheduler_runner import cases_dir, explain_missing_cases, load, newer_dir

HERE = Path(__file__).resolve().parent
REPO = HERE.parents[1]
RECORD = HERE / "recorded.json"
#: The module of each suite, by part.
PARTS = {
    "vectors": {"totem vectors": "tests.conformance.totem_vectors", "crm vectors": "tests.conformance.crm_vectors"},
    "scheduler": {
        "scheduler cases": "tests.conformance.scheduler_runner",
        "scheduler cases that 3.0.2 answers otherwise": "tests.conformance.newer_cases",
        "standing orders": "tests.conformance.standing_orders",
        "boards of the scheduler cases": "tests.conformance.board_claims",
    },
}


def run(module: str) -> tuple[int, int, str]:
    """Run one suite and return the passed and total counts from its last line, and that line."""
    env = dict(os.environ, LC_ALL="C.UTF-8", TZ="UTC")
    command = [sys.executable, "-m", module]
    result = subprocess.run(command, cwd=REPO, env=env, capture_output=True, text=True, check=False)
    lines = [line for line in result.stdout.splitlines() if line.strip()]
    last = lines[-1] if lines else ""
    counts = re.findall(r"(\d+)/(\d+)", last)
    if not counts:
        return 0, 0, f"no count printed; exit {result.returncode}: {result.stderr.strip()[-300:]}"
    return int(counts[-1][0]), int(counts[-1][1]), last


def _deviations() -> list[str]:
    """Return the cases in which hashell deliberately does not reproduce an upstream bug."""
    return list(tomllib.loads((HERE / "deviations.toml").read_text()))


def main(words: list[str]) -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.conformance", description=__doc__)
    parser.add_argument("part", nargs="?", choices=PARTS, help="run only these suites")
    parser.add_argument("--record", action="store_true", help="store the counts of this run as the minimum")
    options = parser.parse_args(words)
    suites = PARTS[options.part] if options.part else PARTS["vectors"] | PARTS["scheduler"]
    recorded = json.loads(RECORD.read_text()) if RECORD.exists() else {}
    measured: dict[str, int] = {}
    failed = 0
    for name, module in suites.items():
        if name in PARTS["scheduler"] and not cases_dir().exists():
            print(f"{name}: SKIPPED")
            continue
        passed, total, line = run(module)
        measured[name] = passed
        floor = recorded.get(name, 0)
        verdict = "" if passed >= floor and total else f"  FEWER than the {floor} recorded"
        if not verdict and name in PARTS["scheduler"] and passed < total:
            verdict = f"  to list the FAILED cases: python -m {module}"
        failed += bool(verdict)
        print(f"{name}: {passed}/{total}{verdict}   [{line}]", flush=True)
        if name == "crm vectors" and passed < total:
            print(f"  argued deviations, each with a test of its outcome: {', '.join(_deviations())}", flush=True)
    if options.record:
        RECORD.write_text(json.dumps({**recorded, **measured}, indent=2) + "\n")
    if options.part != "vectors" and not (load() and newer_dir().is_dir()):
        print(explain_missing_cases())
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
