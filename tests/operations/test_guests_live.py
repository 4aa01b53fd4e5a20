"""Moves of a libvirt guest: every front end checks the target, and a move reports what became of the migration."""

from __future__ import annotations

import asyncio
import contextlib
import io
import os
from collections.abc import Iterator

import pytest

from hashell import api
from hashell.cli import main
from hashell.client.connection import Connection
from hashell.health.context import Context
from hashell.model.exit_codes import ExitCode
from hashell.model.hazards import Hazard
from hashell.operations.actions import Action, prepare_move
from hashell.operations.harm import Risk
from hashell.operations.runner import find_action_risks
from hashell.shell.session import Session
from hashell.tui.cluster_changes.preview import planned_action, preview_change
from tests.operations.sources import source_of
from tests.server.harness import Site, served_cluster
from tests.support.patience import wait_until

AGENT = """#!/bin/sh
case $1 in
meta-data) echo '<resource-agent name="VirtualDomain"><parameters/><actions/></resource-agent>';;
start|migrate_from) touch "$HA_RSCTMP/guest";;
stop) rm -f "$HA_RSCTMP/guest";;
migrate_to) while test -e "$0.stalls"; do sleep 0.1; done; test ! -e "$0.fails" && rm "$HA_RSCTMP/guest";;
monitor) test -e "$HA_RSCTMP/guest" || exit 7;;
esac
"""
CAUSE = "libvirtd is masked"
VIRSH = f'#!/bin/sh\ntest "$HASHELL_TALK_TO" != node2 || {{ echo {CAUSE}; exit 1; }}\n'
CONFIGURATION = """
primitive guest ocf:test:VirtualDomain meta allow-migrate=true resource-stickiness=100
primitive web ocf:pacemaker:Dummy
location home guest 10: node1
location next guest 5: node2
location web-home web 10: node1
"""
MOVE = Action("move", "guest", "node2")


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    """Three nodes, with the guest on node1. libvirt does not answer on node2."""
    directory = tmp_path_factory.mktemp("site")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("PATH", f"{directory}:{os.environ['PATH']}")
        with served_cluster(directory, 3, "") as running:
            agent = running.cluster.base / "resource.d/test/VirtualDomain"
            agent.parent.mkdir()
            for path, script in ((agent, AGENT), (directory / "virsh", VIRSH)):
                path.write_text(script)
                path.chmod(0o755)
            running.load(CONFIGURATION)
            yield running


def find_risks(site: Site, action: Action) -> list[Risk]:
    with contextlib.closing(Connection(place=lambda: source_of(site))) as connection:
        cib = connection.cib().root
    return find_action_risks([action], cib, action.predict(cib), source_of(site))


@pytest.mark.parametrize(
    "action", [MOVE, Action("move", "guest"), Action("ban", "guest", "node1"), Action("standby", "node1")], ids=str
)
def test_move_to_an_unfit_node_is_a_hazard(site: Site, action: Action) -> None:
    (risk,) = (each for each in find_risks(site, action) if CAUSE in each.message)
    assert risk.hazard is Hazard.UNFIT_TARGET


@pytest.mark.parametrize("action", [Action("move", "guest", "node3"), Action("move", "web", "node2")], ids=str)
def test_other_moves_have_no_risk(site: Site, action: Action) -> None:
    assert not find_risks(site, action)


def test_target_that_cannot_be_inspected_gives_a_note(site: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Context, "connect", lambda _, names, timeout: dict.fromkeys(names, "no login"))
    (risk,) = find_risks(site, MOVE)
    assert "no login" in risk.message and not risk.needs_confirmation(is_attended=True, in_scripts=True)


def test_api_server_and_monitor_show_the_risk(site: Site) -> None:
    source = source_of(site)
    with api.connect(source=source) as cluster:
        assert any(CAUSE in each.text for each in cluster.plan_action("move", "guest", "node2").diagnostics)
    body = {"action": "move", "target": "guest", "node": "node2"}
    assert CAUSE in site.serve().request("POST", "/v1/actions/plan", body, site.admin_token).text
    with contextlib.closing(Connection(place=lambda: source)) as connection:
        assert CAUSE in asyncio.run(preview_change(planned_action(MOVE), connection.cib().root, source))[0]


def test_shell_leaves_the_guest_unless_the_user_accepts_the_risk(
    site: Site, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    questions: list[str] = []
    keyboard = io.StringIO()
    monkeypatch.setenv("HASHELL_EMBEDDED_DIR", str(site.cluster.base))
    monkeypatch.setattr(Session, "ask", lambda _, question: questions.append(question))
    monkeypatch.setattr("sys.stdin", keyboard)
    for is_terminal in (True, False):
        monkeypatch.setattr(keyboard, "isatty", lambda answer=is_terminal: answer)
        assert main(MOVE.command.split())
    assert main(["-F", "-y", "configure", "location", "away", "guest", "inf:", "node2"]) == ExitCode.REFUSED
    body = {"action": "move", "target": "guest", "node": "node2"}
    reply = site.serve().request("POST", "/v1/actions/apply", body, site.admin_token)
    assert reply.status == 409 and "unfit-target" in reply.text
    assert "node1" in site.shell("resource", "locate", "guest")
    assert not main(["--accept-risk", "unfit-target", *MOVE.command.split()])
    assert "node2" in site.shell("resource", "locate", "guest")
    assert [CAUSE in question for question in questions] == [True]
    assert CAUSE in capsys.readouterr().err
    site.shell("resource", "move", "guest", "node1")


def test_a_guest_can_be_moved_back_during_its_migration(site: Site) -> None:
    stalls = site.cluster.base / "resource.d/test/VirtualDomain.stalls"
    stalls.touch()
    site.shell("resource", "move", "guest", "node3", "--keep")
    wait_until(lambda: "Migrating" in site.shell("status"), "the migration")
    with contextlib.closing(Connection(place=lambda: source_of(site))) as connection:
        assert prepare_move(connection.cib(), Action("move", "guest", "node1")).origins == ["node3"]
    stalls.unlink()
    site.shell("-w", "resource", "clear", "guest")


def test_a_move_warns_if_it_has_restarted_the_guest(
    site: Site, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    target = "node1" if "node3" in site.shell("resource", "locate", "guest") else "node3"
    (site.cluster.base / "resource.d/test/VirtualDomain.fails").touch()
    monkeypatch.setenv("HASHELL_EMBEDDED_DIR", str(site.cluster.base))
    assert not main(["resource", "move", "guest", target])
    assert "restarted" in capsys.readouterr().err
