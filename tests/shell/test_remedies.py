"""Every warning says what to type next, and that works as it is printed."""

from __future__ import annotations

import re
from dataclasses import replace
from pathlib import Path

import pytest
from lxml import etree

from hashell.client.fencing.history import FencingEvent
from hashell.grammar.configuration import Configuration
from hashell.grammar.edit.statements import Mode, apply_statements
from hashell.shell.command_definitions.root import root_level
from hashell.shell.help_topics import find_topic
from hashell.shell.session import Session
from hashell.status.dashboard.board import Board
from hashell.status.dashboard.problem import Problem
from hashell.status.dashboard.problem_detection import problems_of
from hashell.status.dashboard.snapshot import snapshot_of
from hashell.status.membership.lease_view import LeaseView
from tests.model.fencing_lease_policy.cibs import cib, history
from tests.status.clusters import cluster
from tests.support.hashellcommand import Hashell

NOW = 1_700_000_100.0
#: A configuration with one mistake of each kind that the check knows, as far as no schema refuses it.
MISTAKEN = """
primitive unwatched Dummy
primitive wrong Dummy params nonsense=1 op monitor interval=10s timeout=1s op start interval=5s timeout=20s
primitive twice Dummy op monitor interval=10s timeout=20s op monitor interval=10s timeout=20s role=Started
primitive never Dummy op monitor interval=0 timeout=20s meta nonsense=1 target-rol=Started
primitive lacking IPaddr2 op monitor interval=10s timeout=20s
primitive stranger ocf:nobody:Nothing op monitor interval=10s timeout=20s
primitive first IPaddr2 params ip=192.0.2.1 op monitor interval=10s timeout=20s
primitive second IPaddr2 params ip=192.0.2.1 op monitor interval=10s timeout=20s
primitive inner Dummy op monitor interval=10s timeout=20s
primitive grouped Dummy op monitor interval=10s timeout=20s
primitive beside Dummy op monitor interval=10s timeout=20s
group all grouped beside
clone copies inner meta master-max=1
location far first inf: nowhere
location inside inner inf: node1
colocation with-member inf: first grouped
fencing_topology nowhere: first
property nonsense=1 no-quorum-policy=perhaps stonith-enabled=true
rsc_defaults nonsense=1
op_defaults nonsense=1
"""


def quoted(text: str) -> list[str]:
    return re.findall(r"`hashell ([^`]+)`|\((?:hashell )(configure [^`)]+)\)", text)


def test_every_finding_names_a_command_that_works(
    hashell: Hashell, cib_file: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("EDITOR", "true")
    config = Configuration(etree.parse(cib_file).getroot())  # no command would store some of these mistakes
    apply_statements(config, config.parser.parse_text(MISTAKEN).check(), Mode.UPDATE)
    cib_file.write_bytes(etree.tostring(config.root))
    told = [line for line in hashell("verify").err.splitlines() if re.match("error|warning", line)]
    assert len(told) > 20, told
    before = cib_file.read_text()
    monkeypatch.setattr(Session, "terminal", property(lambda _: True, lambda _, value: None), raising=False)
    for line in told:
        commands = [one or other for one, other in quoted(line)]
        assert commands, line
        for command in commands:
            result = hashell("-F", *command.split())
            assert result.code == 0, f"{line}\n{command}: {result.err}"
            cib_file.write_text(before)


def boards() -> list[Board]:
    """Return dashboards that together show every kind of problem."""
    event = FencingEvent("node2", "reboot", "pending", "", "node1", "crmd.1", 1_700_000_090)
    found = [
        snapshot_of(cluster(db_failed=True, lost=3), (replace(event, state=state),), when=NOW).board
        for state in ("pending", "failed")
    ]
    lost = cluster()
    lost.find(".//nvpair[@name='stonith-enabled']").set("value", "true")
    lost.find("status/node_state[@uname='node2']").attrib.update(
        {"in_ccm": "false", "crmd": "offline", "join": "down", "expected": "member"}
    )
    found.append(snapshot_of(lost, when=NOW).board)
    return [*found, replace(found[0], dc="", have_quorum=False)]


def problems() -> list[Problem]:
    found = [problem for board in boards() for problem in problems_of(board)]
    return list(
        {problem.text: problem for problem in [*found, *problems_of(Board(voters=(("node3", False),)))]}.values()
    )


@pytest.mark.parametrize("problem", problems(), ids=lambda problem: problem.what[:40])
def test_every_problem_names_a_valid_command(problem: Problem) -> None:
    assert problem.remedy and f"`{problem.remedy}`" in problem.text
    check(problem.remedy)


@pytest.mark.parametrize(
    "against",
    [
        "property fencing-lease=no",
        "primitive power stonith:fence_embedded\nproperty stonith-enabled=false",
        "property maintenance-mode=true",
        "property no-quorum-policy=freeze",
        "primitive web IPaddr2\nnode n1 attributes maintenance=true",
        "primitive web IPaddr2 meta maintenance=true",
        "primitive web IPaddr2 meta is-managed=false",
    ],
)
def test_missing_lease_names_a_valid_command(against: str) -> None:
    check(LeaseView("held").under(cib(against, on_first=history("web")), "n1").advise().remedy)


def test_blocked_node_names_a_valid_command() -> None:
    check(LeaseView("muted").advise().remedy)


def check(command: str) -> None:
    """Assert that a command exists in the table and has a valid number of arguments."""
    first, *rest = command.split()
    if first == "help":
        assert find_topic(" ".join(rest)), command
        return
    level = root_level().level(first)
    found = level.command(rest.pop(0)) if level else root_level().command(first)
    assert found and found.min_arguments() <= len(rest) <= (found.max_arguments() or 99), command
