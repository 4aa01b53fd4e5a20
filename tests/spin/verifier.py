"""Builds and runs Spin's verifier for one variant of a model."""

from __future__ import annotations

import re
import shutil
import subprocess
import tempfile
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

_MAX_DEPTH = 1_000_000
_MAX_MEGABYTES = 1024


class VerifierError(Exception):
    """The search produced neither a proof nor a counterexample."""


@dataclass(frozen=True)
class Search:
    """The result of a search. `trace` is the counterexample, or "" if every assertion holds."""

    states: int
    trace: str


def search(model: Path, switches: Sequence[str], *, optimize: bool = False) -> Search:
    """Search the states of `model` with the preprocessor `switches` defined.

    Raises VerifierError if a search without a counterexample was truncated or left a statement unreached.
    """
    defines = [f"-D{switch}" for switch in switches]
    with tempfile.TemporaryDirectory(prefix="hashell-spin-") as directory:
        shutil.copy(model, directory)
        _run(directory, "spin", *defines, "-a", model.name)
        level = "-O1" if optimize else "-O0"
        _run(directory, "gcc", level, "-w", "-DSAFETY", "-DNOREDUCE", f"-DMEMLIM={_MAX_MEGABYTES}", "-opan", "pan.c")
        report = _run(directory, "./pan", f"-m{_MAX_DEPTH}", "-w21")
        trace = ""
        if re.search(r"^pan:1: assertion violated (?!- invalid array index)", report, re.MULTILINE):
            trace = _run(directory, "spin", *defines, "-t", "-T", "-B", model.name)
        else:
            _require_proof(report)
    if not (states := re.search(r"(\S+) states, stored", report)):
        raise VerifierError(f"the verifier reported no state count:\n{report}")
    return Search(int(float(states[1])), trace)


def _require_proof(report: str) -> None:
    if re.search("max search depth too small|Search not completed|MEMLIM|out of memory", report):
        raise VerifierError(f"the search is incomplete:\n{report}")
    if "errors: 0" not in report or "Full statespace search" not in report:
        raise VerifierError(f"the search failed:\n{report}")
    if unreached := re.findall(r'^\s+\S+, state \d+, "(?!-end-).*', report, re.MULTILINE):
        raise VerifierError("the proof may be vacuous, because these statements never ran:\n" + "\n".join(unreached))


def _run(directory: str, *command: str) -> str:
    result = subprocess.run(command, cwd=directory, capture_output=True, text=True, check=False)
    if result.returncode:
        raise VerifierError(f"{' '.join(command)} exited with {result.returncode}:\n{result.stdout}{result.stderr}")
    return result.stdout
