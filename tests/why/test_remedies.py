"""Each suggested command removes its cause, and a healthy resource gets no suggestion."""

from __future__ import annotations

import shlex
from collections.abc import Iterator
from pathlib import Path

import pytest
from lxml import etree

from hashell.cli import main
from hashell.model.text.xml_format import parse
from hashell.shell.command_definitions.root import root_level
from hashell.shell.command_traits import classify_command
from hashell.status.dashboard.snapshot import snapshot_of
from hashell.tui.cluster_changes.preview import after_command
from hashell.why.detail_report import build_resource_details, suggest_commands
from hashell.why.resources import explain_resource
from tests.stack.pengine.cibs import cib, primitive, ran, state
from tests.status.clusters import cluster
from tests.why.situations import Situation, failcount, failed, situations

#: Only a running cluster can do these.
LIVE = ("cluster start ", "resource refresh ", "node clearstate ", "node fence ", "site ticket ", "node status-attr ")


def offered() -> Iterator[tuple[Situation, str]]:
    for situation in situations():
        cib = etree.fromstring(situation.xml)
        name, _, node = situation.ask.partition("@")
        places = snapshot_of(cib, when=1_700_000_100).board.places(name)
        for command in suggest_commands(explain_resource(cib, name, node), places):
            yield situation, command


OFFERED = list(offered())


@pytest.mark.parametrize("name", ["ip", "www", "web", "disk-clone", "disk", "db"])
def test_healthy_resource_gets_no_suggestion(name: str) -> None:
    shot = snapshot_of(cluster(), when=1_700_000_100)
    for node in ("", "node1", "node2", "node3"):
        assert build_resource_details(shot, name, node).commands == [], node


@pytest.mark.parametrize(
    ("situation", "command"),
    [pair for pair in OFFERED if not pair[1].startswith((*LIVE, "configure edit ", "history "))],
    ids=lambda value: value.name if isinstance(value, Situation) else value.replace(" ", "_"),
)
def test_suggested_command_removes_a_cause(
    situation: Situation, command: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    cib = etree.fromstring(situation.xml)
    name, _, node = situation.ask.partition("@")
    if command.startswith("resource cleanup "):
        after = after_command(command, classify_command(shlex.split(command)), cib)
        assert after is not None
    else:
        path = tmp_path / "cib.xml"
        path.write_text(situation.xml)
        monkeypatch.setenv("CIB_file", str(path))
        monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
        assert main(["-y", *shlex.split(command)]) == 0
        after = parse(path.read_bytes())
    causes = {cause.text for answer in explain_resource(cib, name, node).answers for cause in answer.causes}
    left = {cause.text for answer in explain_resource(after, name, node).answers for cause in answer.causes}
    assert causes - left, "a cause is gone"


def test_every_suggestion_is_a_valid_command() -> None:
    """This includes the commands that need a running cluster, and their number of arguments."""
    for _, command in OFFERED:
        words = shlex.split(command)
        level, name = root_level(), words.pop(0)
        while (below := level.level(name)) is not None:
            level, name = below, words.pop(0)
        found = level.command(name)
        assert found and found.min_arguments() <= len(words) <= (found.max_arguments() or 99), command


def test_edit_is_suggested_before_cleanup() -> None:
    """A retry alone would fail again."""
    commands = [command for situation, command in OFFERED if situation.name == "not-installed"]
    assert commands == ["configure edit web", "resource cleanup web n1"]


def test_missing_agent_suggests_an_install_and_one_cleanup_for_all_nodes() -> None:
    gone = failed("web", "start", 5).replace('op-status="0"', 'op-status="7"')
    states = "".join(
        state(n, ran("web", "stop", more=gone), attrs=failcount("web", "start", "INFINITY")) for n in (1, 2)
    )
    root = etree.fromstring(cib(primitive("web"), states=states))
    told = explain_resource(root, "web")
    assert "resource cleanup web" in suggest_commands(told, {})
    assert not any(command.startswith("resource cleanup web ") for command in suggest_commands(told, {}))
    firsts = {cause.first for answer in told.answers for cause in answer.causes}
    assert "install its agent on n1: apt-get install pacemaker-resource-agents" in firsts, firsts
