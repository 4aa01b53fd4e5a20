"""The language cases: compare hashell with the recorded results of crmsh on 443 inputs.

    python -m tests.conformance.crm_vectors [REGEX]

This runs `hashell` as a user would, and prints the number of matching cases in the last line. A case passes if the exit
status, the resulting CIB and the output of `configure show` match. A case in which crmsh fails passes if the status and
the CIB match and hashell prints something on stderr.
"""

from __future__ import annotations

import os
import re
import shlex
import subprocess
import sys
import tempfile
import xml.etree.ElementTree as ET
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import cache
from pathlib import Path

CASES = Path(__file__).parent / "data" / "crm-vectors.txt"
HASHELL = str(Path(sys.executable).parent / "hashell")
#: What runs one command line that begins with `crm` in the folder of the case: exit status, stdout and stderr.
Run = Callable[[str], tuple[int, str, str]]
_ROOT_ATTRS = {"epoch", "num_updates", "admin_epoch", "cib-last-written", "update-origin", "update-client",
               "update-user", "have-quorum", "dc-uuid", "crm_feature_set"}  # fmt: skip


@cache
def load() -> dict[str, dict[str, str]]:
    """Return the contents of each case's files, by case name and file name."""
    text = CASES.read_text(encoding="utf-8").replace("\N{SYMBOL FOR ESCAPE}", "\x1b")
    cases = {}
    for part in re.split(r"^=== ", text, flags=re.MULTILINE)[1:]:
        name, _, rest = part.partition("\n")
        files = (file.partition("\n") for file in re.split(r"^--- ", rest, flags=re.MULTILINE)[1:])
        cases[name] = {file: content for file, _, content in files}
    usual = cases.pop("usual")
    return {name: {**usual, **files} for name, files in cases.items()}


def prepare(case: dict[str, str], work: Path) -> dict[str, str]:
    """Write a case's files and initial CIB, and return the environment in which it runs."""
    for name, content in case.items():
        (work / name).write_text(content, encoding="utf-8")
    (work / "work.xml").write_text(case["initial.xml"], encoding="utf-8")
    return {"CIB_file": str(work / "work.xml"), "HOME": str(work), "NO_COLOR": "1", "TERM": "dumb"}


def difference(case: dict[str, str], work: Path, run: Run) -> str:
    """Return what differs from the recording: '', 'rc', 'cib', 'show', 'silent' or 'traceback'."""
    code, errors = 0, ""
    for line in case["cmd"].splitlines():
        code, _, said = run(line)
        errors += said
    if code == 70 or "Traceback" in errors:
        return "traceback"
    if bool(code) != (case["rc"] != "0\n"):
        return "rc"
    if _tree(ET.parse(work / "work.xml").getroot()) != _tree(ET.fromstring(case["cib.xml"])):
        return "cib"
    if code:
        return "" if errors.strip() else "silent"
    return "" if run("crm configure show")[1] == case["show.crm"] else "show"


def _tree(element: ET.Element, top: bool = True) -> tuple[object, ...]:
    attrs = {k: v for k, v in element.attrib.items() if not (top and k in _ROOT_ATTRS)}
    return element.tag, tuple(sorted(attrs.items())), tuple(_tree(c, False) for c in element if isinstance(c.tag, str))


def compare_by_process(case: dict[str, str]) -> str:
    """Return the `difference` of a case whose commands each run in their own process."""
    with tempfile.TemporaryDirectory() as folder:
        env = {**os.environ, **prepare(case, Path(folder))}

        def run(line: str) -> tuple[int, str, str]:
            # The shell gives the input of `< FILE`; without one there is none.
            command = f"{shlex.quote(HASHELL)} {line.removeprefix('crm')}"
            done = subprocess.run(
                command, shell=True, cwd=folder, env=env, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                errors="replace", timeout=120, check=False,
            )  # fmt: skip
            return done.returncode, done.stdout, done.stderr

        return difference(case, Path(folder), run)


def main(pattern: str = "") -> int:
    cases = {name: case for name, case in load().items() if re.search(pattern, name)}
    with ThreadPoolExecutor(2) as pool:
        found = dict(zip(cases, pool.map(compare_by_process, cases.values()), strict=True))
    for name, why in found.items():
        if why:
            print(f"{name}: {why}")
    good = sum(not why for why in found.values())
    print(f"crm vectors {good}/{len(found)}")
    return int(good < len(found))


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
