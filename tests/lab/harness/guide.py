"""The administrator's guide as a script: its commands, the host of each, and the expected output.

In a fenced block without a language, `node1# COMMAND` runs on node1 and `both# COMMAND` on node1 and node2. A
here-document continues to its end marker. The lines below a command must appear in its output in that order, possibly
among others; `…` matches anything and blanks are ignored. On recipe pages, which otherwise need no hosts, the `console`
blocks are used instead.
"""

from __future__ import annotations

import re
import shutil
from dataclasses import dataclass

from tests.lab.harness import extras
from tests.lab.harness.peerlab import REPO, Host, LabError, wait_for
from tests.support.shown import missing_line

GUIDE = REPO / "docs/start/manual-setup.md"
_PROMPT = re.compile(r"^(all|both|node1|node2|node3|witness|web1|web2)# (.+)$")
_HERE = re.compile(r"<<'(\w+)'")
#: Commands that change nothing are repeated until they print what they should, as a reader would do.
_LOOKS = (
    "curl ",
    "crm_mon ",
    "hashell status",
    "hashell corosync status",
    "hashell cluster health",
    "hashell why ",
    "ls ",
    "mariadb -e 'SHOW ",
)
#: What a program asks at the terminal of a lab host is answered by that one's askpass; pip's mirror is a folder there.
_TERMINAL = ("SSH_ASKPASS=/root/askpass", "SSH_ASKPASS_REQUIRE=force", "PIP_NO_INDEX=1", "PIP_FIND_LINKS=/root/wheels")


@dataclass(frozen=True)
class Step:
    """One command of the guide, with its line number."""

    line: int
    prompt: str
    command: str
    printed: tuple[str, ...]

    def matches(self, output: str) -> bool:
        return not missing_line(self.printed, output)


def copy_checkout(host: Host) -> None:
    """Copy to a host what a reader would have: a checkout in /root/hashell and a pip mirror in /root/wheels."""
    shutil.copytree(extras.wheels(), host.root / "root/wheels")
    for part in ("pyproject.toml", "README.md", "COPYING"):
        host.write(f"/root/hashell/{part}", (REPO / part).read_text())
    for folder in ("hashell", "examples"):
        shutil.copytree(
            REPO / folder, host.root / "root/hashell" / folder, ignore=shutil.ignore_patterns("__pycache__")
        )


def steps(text: str, language: str = "") -> list[Step]:
    """Return the steps in order. Raise ValueError for a block that does not begin with a prompt."""
    found: list[Step] = []
    inside = labelled = False
    until = ""
    for number, line in enumerate(text.splitlines(), 1):
        if line.startswith("```"):
            opens = not inside and not labelled
            inside, labelled = opens and line == f"```{language}", opens and line != f"```{language}"
            start = inside
            continue
        if not inside:
            continue
        prompt = _PROMPT.match(line)
        if start and not prompt:
            raise ValueError(f"line {number}: a block begins with a prompt, not with {line!r}")
        start = False
        if until:
            last = found.pop()
            found.append(Step(last.line, last.prompt, f"{last.command}\n{line}", ()))
            until = "" if line == until else until
        elif prompt:
            found.append(Step(number, prompt[1], prompt[2], ()))
            here = _HERE.search(prompt[2])
            until = here[1] if here else ""
        elif line.strip():
            last = found.pop()
            found.append(Step(last.line, last.prompt, last.command, (*last.printed, line)))
    return found


def perform(step: Step, hosts: dict[str, Host]) -> str:
    """Run a step on its hosts and return the output. Raise LabError if it fails or prints something else."""
    names = {"all": tuple(hosts), "both": ("node1", "node2")}.get(step.prompt, (step.prompt,))
    return "".join(_type(step, name, hosts[name]) for name in names)


def _type(step: Step, name: str, host: Host) -> str:
    said = ""

    def once() -> bool:
        nonlocal said
        result = host.run("env", *_TERMINAL, "bash", "-c", f"cd /root\n{step.command}", timeout=400)
        said = f"exit code {result.returncode}\n{result.stdout}{result.stderr}"
        failed = result.returncode != 0 or "Traceback" in said or "internal error" in said
        return not failed and step.matches(result.stdout + result.stderr)

    try:
        wait_for("", once, 300 if step.command.startswith(_LOOKS) else 0, step=1)
    except LabError:
        raise LabError(f"line {step.line}, {name}# {step.command}\n{said}") from None
    return said
