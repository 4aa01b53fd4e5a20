"""`status`, `why` and `resource COMMAND` work at the configure level, and leave its pending changes pending."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import closing
from io import StringIO
from pathlib import Path

import pytest

from hashell.grammar.tokenizer import logical_lines
from hashell.model.exit_codes import ExitCode
from hashell.shell.completion import complete
from hashell.shell.completion_values import SessionValues
from hashell.shell.dispatch import run_line
from hashell.shell.output import Output
from hashell.shell.session import Session
from tests.shell.runningcib import let_run
from tests.support.hashellcommand import Hashell

Type = Callable[[str], ExitCode]


@pytest.fixture
def session(hashell: Hashell, cib_file: Path) -> Iterator[Session]:
    assert hashell("configure", "primitive", "web", "ocf:pacemaker:Dummy", "fake=old", "meta", "priority=1").code == 0
    let_run(cib_file, web="node1")
    with closing(Session(output=Output("plain", stdout=StringIO(), stderr=StringIO()), interactive=True)) as opened:
        run_line(opened, logical_lines("configure")[0])
        yield opened


@pytest.fixture
def typed(session: Session) -> Type:
    return lambda line: run_line(session, logical_lines(line)[0])


@pytest.mark.parametrize("line", ["status", "why web", "resource locate web", "resource constraints web"])
def test_a_query_shows_the_cluster_and_keeps_the_pending_changes(
    session: Session, typed: Type, cib_file: Path, line: str
) -> None:
    typed("location draft web 5: node1")
    assert typed(line) is ExitCode.OK
    shown = session.output.stdout.getvalue()
    assert "web" in shown and "draft" not in shown + cib_file.read_text()
    assert session.path() == "configure" and session.pending


def test_an_action_takes_effect_at_once_and_survives_the_commit(session: Session, typed: Type, cib_file: Path) -> None:
    session.options.yes = True
    typed("set web.fake draft")
    assert typed("resource stop web") is ExitCode.OK
    assert "Stopped" in cib_file.read_text() and "draft" not in cib_file.read_text()
    assert "Stopped" in session.workspace.config.show()
    assert "Stopped" in session.workspace.original.show()
    assert typed("commit") is ExitCode.OK
    assert "Stopped" in cib_file.read_text() and "draft" in cib_file.read_text()


def test_a_failed_action_keeps_the_level_and_the_pending_changes(session: Session, typed: Type) -> None:
    typed("primitive draft ocf:pacemaker:Dummy")
    assert typed("resource start draft") is ExitCode.ERROR
    assert session.path() == "configure" and session.pending


def test_a_conflict_is_reported_and_the_advised_undo_resolves_it(session: Session, typed: Type) -> None:
    typed("location draft web 5: node1")
    typed("delete --force web")
    assert typed("resource stop web") is ExitCode.OK
    assert "conflict" in session.output.stderr.getvalue() and session.workspace.config.find("web") is None
    assert typed("undo") is ExitCode.OK
    outcome = session.workspace.outcome()
    assert outcome.find(".//*[@id='draft']") is not None and outcome.find(".//nvpair[@value='Stopped']") is not None


def test_a_previewed_script_is_not_committed_because_an_action_follows(
    session: Session, hashell: Hashell, cib_file: Path
) -> None:
    script = "configure\nlocation draft web 5: node1\ncommit --plan\nresource stop web\nnosuch\n"
    summary = hashell(stdin=script).err.splitlines()[-1]
    assert "Stopped" in cib_file.read_text() and "draft" not in cib_file.read_text()
    assert "resource stop web" in summary and "draft" not in summary


@pytest.mark.parametrize("name", ["db", "sto"])
def test_resource_still_defines_a_primitive(session: Session, typed: Type, name: str) -> None:
    assert typed(f"resource {name} ocf:pacemaker:Dummy") is ExitCode.OK
    assert session.workspace.config.find(name) is not None


@pytest.mark.parametrize(("text", "word"), [("wh", "why"), ("resource sto", "stop"), ("resource stop w", "web")])
def test_the_commands_are_completed(session: Session, text: str, word: str) -> None:
    assert word in [each.text for each in complete(SessionValues(session), session.level, session.root, text)]
