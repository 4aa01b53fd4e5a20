"""Only a workload's own modules name its agents, or import one of its modules."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from pathlib import Path

import pytest

import hashell
from hashell.model.workloads import PROFILES

ROOT = Path(hashell.__file__).parent
OWNERS = ("model/workloads/", "workloads/", "ra/postgresql/", "stack/lrmd/postgresql_agent.py")
ALLOWED = {
    "host code that the layers keep out of hashell.workloads": (
        "ra/replication_links.py", "exporter/collector.py",
    ),
    "tools and commands for one workload": (
        "agenttools/drbd_fence_peer.py", "agenttools/drbd_state.py", "shell/commands/resource/rebuild.py",
    ),
    "wizards for one workload": (
        "deploy/preparation/nfs.py", "deploy/preparation/postgresql/adoption.py", "deploy/preparation/postgresql/ha.py",
        "deploy/preparation/postgresql/instances.py",
    ),
    "help text": ("shell/command_definitions/resource.py",),
    "log parsing": ("analysis/doubts.py", "history/evidence.py", "history/log_clues.py"),
    "secret redaction, which knows the clients' command lines": ("model/secrets.py",),
}  # fmt: skip
#: A whole word that is not part of a path, a package or a unit, such as /dev/drbd, drbd-utils or drbd.service.
AGENT = re.compile(rf"(?<![\w/.-])(?:{'|'.join(PROFILES)})(?![\w/-]|\.\w)")
#: The modules of both packages that serve every workload.
SHARED = {"PROFILES", "SPARED_UNITS", "profile_of", "profile", "holds", "checks", "needs", "file_servers"}


def list_violations(source: str) -> Iterator[str]:
    nodes = list(ast.walk(ast.parse(source)))
    docstrings = {node.value for node in nodes if isinstance(node, ast.Expr)}
    for node in nodes:
        if isinstance(node, ast.Constant) and isinstance(node.value, str) and node not in docstrings:
            yield from (f"{node.lineno}: {name}" for name in AGENT.findall(node.value))
        elif isinstance(node, ast.Import | ast.ImportFrom):
            prefix = f"{node.module}." if isinstance(node, ast.ImportFrom) else ""
            for name in (prefix + alias.name for alias in node.names):
                if (match := re.match(r"hashell\.(?:model\.)?workloads\.(\w+)", name)) and match[1] not in SHARED:
                    yield f"{node.lineno}: {name}"


@pytest.mark.parametrize(
    "source",
    [
        'agent.type == "pgsql"',
        'AGENT = "ocf:linbit:drbd"',
        'PATTERN = f"{other}|mysql$"',
        'NAMES = "db2 galera oracle".split()',
        "from hashell.model.workloads import redis",
        "from hashell.workloads.paf.instance import Instance",
        "import hashell.workloads.drbd",
    ],
)
def test_scan_recognizes_a_violation(source: str) -> None:
    assert list(list_violations(source))


def test_only_the_listed_modules_know_a_workload() -> None:
    found = {
        name: violations
        for path in sorted(ROOT.rglob("*.py"))
        if not (name := path.relative_to(ROOT).as_posix()).startswith(OWNERS)
        if (violations := list(list_violations(path.read_text())))
    }
    allowed = {name for names in ALLOWED.values() for name in names}
    assert {name: lines for name, lines in found.items() if name not in allowed} == {}, "ask profile_of(agent)"
    assert allowed <= found.keys(), "remove the exceptions that are no longer needed"
