"""A commit is planned on the cluster as it is at that moment, however long the level has been open."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from hashell.client.sources import LiveSource
from hashell.grammar.tokenizer import logical_lines
from hashell.health import readiness
from hashell.model.exit_codes import ExitCode
from hashell.model.text.xml_format import parse
from hashell.model.wait_reasons import Expiry, Wait, WaitReason
from hashell.prediction.plan import plan_of
from hashell.settings import NodeSettings
from hashell.shell.commit_preview import show_disruption
from hashell.shell.dispatch import run_line
from hashell.shell.session import Session
from hashell.status.membership.lease_view import LeaseView
from tests.shell.runningcib import let_run
from tests.stack.pengine import cibs
from tests.support.hashellcommand import Hashell
from tests.why.situations import FENCE

Type = Callable[[str], ExitCode]


@pytest.fixture
def asked(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """The questions, to which the answer is no."""
    questions: list[str] = []
    monkeypatch.setattr("builtins.input", lambda question="": questions.append(question) or "n")
    return questions


@pytest.fixture
def opened(hashell: Hashell) -> Iterator[Callable[[], Type]]:
    """Opens a configure level while nothing runs; what it returns is given the lines that are typed there."""
    assert hashell("configure", "primitive", "p", "ocf:pacemaker:Dummy").code == 0
    sessions: list[Session] = []

    def open_level() -> Type:
        sessions.append(session := Session(interactive=True))
        run_line(session, logical_lines("configure")[0])
        run_line(session, logical_lines("location off p -inf: node1")[0])
        return lambda line: run_line(session, logical_lines(line)[0])

    yield open_level
    for session in sessions:
        session.close()


def test_what_runs_by_now_is_not_moved_unasked(
    opened: Callable[[], Type], cib_file: Path, asked: list[str], capsys: pytest.CaptureFixture[str]
) -> None:
    typed = opened()
    let_run(cib_file, p="node1")
    typed("commit")
    assert len(asked) == 1 and 'id="off"' not in cib_file.read_text()
    assert "moves 1" in capsys.readouterr().out


def test_an_invalid_change_is_refused_before_the_question(
    opened: Callable[[], Type], cib_file: Path, asked: list[str], capsys: pytest.CaptureFixture[str]
) -> None:
    typed = opened()
    let_run(cib_file, p="node1")
    typed("location mistyped q inf: node2")
    capsys.readouterr()
    assert typed("commit") != ExitCode.OK
    assert not asked and 'id="off"' not in cib_file.read_text()
    assert "mistyped" in capsys.readouterr().err


def test_hosts_are_checked_before_the_question(
    opened: Callable[[], Type], cib_file: Path, asked: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    checked: list[tuple[set[str], int]] = []
    monkeypatch.setattr("os.geteuid", lambda: 0)
    monkeypatch.setattr(Session, "target", LiveSource(NodeSettings()))
    monkeypatch.setattr(
        readiness, "inspect_candidates", lambda cib, settings, added: checked.append((added, len(asked))) or []
    )
    typed = opened()
    let_run(cib_file, p="node1")
    typed("primitive new ocf:pacemaker:Dummy")
    typed("commit")
    assert checked == [({"new"}, 0)] and len(asked) == 1


def test_the_plan_has_what_others_changed_meanwhile(
    hashell: Hashell, opened: Callable[[], Type], cib_file: Path, asked: list[str], capsys: pytest.CaptureFixture[str]
) -> None:
    typed = opened()
    let_run(cib_file, p="node1")
    assert hashell("configure", "location", "theirs", "p", "-inf:", "node2").code == 0
    capsys.readouterr()
    typed("commit --plan")
    assert "node1 -> node3" in capsys.readouterr().out
    typed("commit replace")
    assert "node1 -> node2" in capsys.readouterr().out and len(asked) == 1  # it would undo the other's change


def test_a_plan_that_was_shown_counts_until_the_cluster_changes(
    opened: Callable[[], Type], cib_file: Path, asked: list[str]
) -> None:
    typed = opened()
    typed("commit --plan")
    let_run(cib_file, p="node1")
    typed("commit")
    assert len(asked) == 1
    typed("commit --plan")
    typed("commit")
    assert len(asked) == 1 and 'id="off"' in cib_file.read_text()


def test_what_runs_by_now_is_not_deleted(
    opened: Callable[[], Type], cib_file: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    typed = opened()
    let_run(cib_file, p="node1")
    assert typed("delete p") != ExitCode.OK
    assert "p is running" in capsys.readouterr().err


def test_a_change_that_clashes_is_refused_before_anybody_is_asked(
    hashell: Hashell, opened: Callable[[], Type], cib_file: Path, asked: list[str], capsys: pytest.CaptureFixture[str]
) -> None:
    typed = opened()
    let_run(cib_file, p="node1")
    assert hashell("configure", "location", "off", "p", "-inf:", "node2").code == 0
    assert typed("commit") != ExitCode.OK and not asked
    assert capsys.readouterr().err.count("changed meanwhile") == 1


def test_the_plan_says_what_a_lost_node_means_where_nodes_have_a_lease(
    opened: Callable[[], Type], cib_file: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    let_run(cib_file, p="node2")
    typed, lease = opened(), LeaseView("held", seconds=0.3)
    typed("property stonith-enabled=true")
    typed("primitive ip IPaddr2 params ip=192.0.2.1")
    said = "ip is unavailable for about 0.4 s when its node is lost (lease)"
    for view in (None, lease):
        monkeypatch.setattr("hashell.shell.commit_preview.read_lease_state", lambda session, view=view: view)
        typed("commit --plan")
        assert (said in capsys.readouterr().out) is (view is lease)


@pytest.mark.parametrize(
    ("reason", "node", "is_noted"),
    [(WaitReason.FENCING_HOLD, "n1", True), (WaitReason.FENCING_HOLD, "n2", False), (WaitReason.FENCING, "n1", False)],
)
def test_preview_notes_a_fencing_that_the_dc_is_holding(
    monkeypatch: pytest.MonkeyPatch, reason: WaitReason, node: str, is_noted: bool
) -> None:
    waits = (Wait(reason, Expiry.FENCE, 1, 5, (node,)),)
    monkeypatch.setattr("hashell.client.dc_waits.read_waits", AsyncMock(return_value=waits))
    monkeypatch.setattr("hashell.shell.commit_preview.read_expired_node_ids", lambda *_: frozenset())
    monkeypatch.setattr("hashell.shell.commit_preview.read_lease_state", lambda _: None)
    states = cibs.state(1, cibs.ran("web"), online=False) + cibs.state(2, cibs.ran("fence"))
    lost = cibs.cib(cibs.primitive("web") + FENCE, states=states, config=cibs.options(stonith_enabled="true"))
    printed: list[str] = []
    notes: list[str] = []
    connection = SimpleNamespace(source=None)
    session = SimpleNamespace(
        is_file=False,
        run=asyncio.run,
        cluster=lambda: connection,
        print_lines=printed.extend,
        note=notes.append,
        tell=print,
    )
    show_disruption(session, parse(lost), parse(lost))
    assert printed and ["n1" in note for note in notes] == [True] * is_noted


@pytest.mark.parametrize(
    ("change", "reason"),
    [("set p.target-role Stopped", "target-role"), ("location no p rule -inf: defined #uname", "no node")],
)
def test_a_planned_stop_has_its_real_reason(hashell: Hashell, cib_file: Path, change: str, reason: str) -> None:
    assert hashell(*["configure", "primitive", "p", "ocf:pacemaker:Dummy", "meta", "target-role=Started"]).code == 0
    let_run(cib_file, p="node1")
    [stop] = [
        line for line in hashell(stdin=f"configure\n{change}\ncommit --plan\n").out.splitlines() if "stop " in line
    ]
    assert reason in stop


@pytest.mark.parametrize("primary", [1, 2])
def test_only_the_primary_of_a_deleted_clone_is_called_promoted(primary: int) -> None:
    states = "".join(cibs.state(node, cibs.ran("db", "promote" if node == primary else "start")) for node in (1, 2))
    plan = plan_of(parse(cibs.cib("", states=states)))
    promoted = {change.origin: "Promoted" in str(change) for change in plan.changes}
    assert promoted == {"n1": primary == 1, "n2": primary == 2}
