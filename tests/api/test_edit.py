"""Editing the configuration as masked text."""

from __future__ import annotations

import shlex
from contextlib import closing
from pathlib import Path

import pytest

from hashell import api
from hashell.authoring.declarative_config import revisions
from hashell.shell import batch_mode
from hashell.shell.session import Session
from tests.api.site import WEB, list_changes, settle
from tests.support.hashellcommand import Hashell


def edit(site: api.Cluster, old: str, new: str) -> api.Result:
    shown = site.configuration()
    assert old in shown.text
    return site.edit(shown.text.replace(old, new), shown.revision, allow=api.DISRUPTIONS)


def test_masked_secrets_keep_their_values(site: api.Cluster, cib_file: Path) -> None:
    site.apply('primitive u ocf:pacemaker:Dummy params fake="pg://app:hunter3@db/x" op monitor interval=10s')
    shown = site.configuration()
    assert not site.plan_edit(shown.text, shown.revision).changed
    result = edit(site, "10s", "20s")
    assert list_changes(result) == {"update disk", "update www", "update u"} and "hunter" not in repr((shown, result))
    assert "hunter2" in cib_file.read_text() and "hunter3" in cib_file.read_text()


def test_a_masked_secret_keeps_the_value_of_its_own_rule(site: api.Cluster, cib_file: Path) -> None:
    site.apply("primitive r ocf:pacemaker:Dummy params rule #uname eq node1 passwd=alpha params passwd=beta")
    first = next(line for line in site.configuration().text.splitlines(True) if "#uname" in line)
    edit(site, first, "")
    assert '"beta"' in cib_file.read_text() and '"alpha"' not in cib_file.read_text()


@pytest.mark.parametrize(("old", "new"), [("www", "renamed"), ("passwd=", "envfile="), ("node 1: node1\n", "")])
def test_moving_a_mask_or_deleting_an_active_node_is_refused(site: api.Cluster, old: str, new: str) -> None:
    before = site.configuration()
    with pytest.raises(api.HashellError):
        edit(site, old, new)
    assert site.configuration() == before


def test_lines_can_be_deleted_and_added(site: api.Cluster) -> None:
    result = edit(site, "location home web 10: node1", "property batch-limit=5")
    assert list_changes(result) == {"delete home", "update cib-bootstrap-options"}
    assert "stonith-enabled=false" in site.configuration().text


def test_a_changed_password_makes_the_revision_stale(site: api.Cluster, cib_file: Path) -> None:
    shown = site.configuration()
    (change,) = edit(site, "******", "first").changes
    assert change.secrets == ("passwd",) and site.configuration().text == shown.text
    assert site.configuration() != shown
    with pytest.raises(api.HashellError) as error:
        site.edit(shown.text.replace("******", "second"), shown.revision, allow=api.DISRUPTIONS)
    assert error.value.exit_code == 103 and '"first"' in cib_file.read_text()


def test_another_process_accepts_a_revision_until_a_password_changes(site: api.Cluster, monkeypatch) -> None:
    shown = site.configuration()
    monkeypatch.setattr(revisions, "_KEY", b"the key of another process")
    assert not site.plan_edit(shown.text, shown.revision).changed
    edit(site, "******", "first")
    with pytest.raises(api.HashellError):
        site.plan_edit(shown.text, shown.revision)


def test_a_reader_cannot_test_a_guess_against_a_revision_or_plan_id(site: api.Cluster, cib_file: Path, monkeypatch):
    def compute_ids() -> tuple[set[str], str]:
        shown = site.configuration()
        return set(shown.revision.split("-")), site.plan_edit(shown.text.replace("******", "new"), shown.revision).id

    published, plan_id = compute_ids()
    monkeypatch.setattr(revisions, "_KEY", b"the key of the reader's process")
    right = compute_ids()
    cib_file.write_text(cib_file.read_text().replace("hunter2", "wrong-guess"))
    settle(cib_file)
    wrong = compute_ids()
    assert right[0] & published == wrong[0] & published and right[1] == wrong[1] == plan_id


@pytest.mark.parametrize("replacement", ["passwd=mine", ""])
def test_apply_expect_does_not_replace_a_newer_password(site, hashell: Hashell, cib_file: Path, replacement) -> None:
    text = WEB.replace("passwd=hunter2", replacement)
    reviewed = site.plan(text).id
    assert hashell("resource", "param", "www", "set", "passwd", "newer").code == 0
    words = ("apply", "--allow", "restart", "-")
    assert hashell(*words, "--expect", reviewed, stdin=text).code == 11 and "newer" in cib_file.read_text()
    assert hashell(*words, "--expect", site.plan(text).id, stdin=text).code == 0


def test_plan_id_tells_whether_a_password_changes_too(site: api.Cluster) -> None:
    text = WEB.replace("fake=1", "fake=2")
    assert site.plan(text).id != site.plan(text.replace("hunter2", "other")).id


def test_the_shell_does_not_replace_a_password_that_changed_during_an_edit(site, cib_file: Path, monkeypatch) -> None:
    other = f"sed -i 's/hunter2/first/; s/ epoch=./&9/' {cib_file}"
    editor = ["sh", "-c", f"{other}; sed -i 's/passwd=[^ ]*/passwd=second/' $0"]
    monkeypatch.setenv("VISUAL", shlex.join(editor))
    session = Session()
    session.terminal = session.options.yes = True
    with closing(session):
        code, *_ = batch_mode.run_arguments(session, ["configure", "edit", "www"])
    assert code == 103 and '"first"' in cib_file.read_text()


def test_a_concurrent_edit_conflicts_but_a_promotion_score_does_not(site: api.Cluster, hashell: Hashell) -> None:
    shown = site.configuration()
    hashell("node", "attribute", "node1", "set", "master-db", "1001")
    assert site.edit(shown.text.replace("1: node1", "1: node1 attributes rack=1"), shown.revision).committed
    assert "1001" in hashell("node", "attribute", "node1", "show", "master-db").out
    with pytest.raises(api.HashellError) as error:
        site.edit(shown.text, shown.revision)
    assert error.value.exit_code == 103


@pytest.mark.parametrize("method", ["plan", "apply", "plan_edit", "edit"])
@pytest.mark.parametrize("text", [Path("web.crm"), b"property batch-limit=5", None, [], {"web.crm": Path("web.crm")}])
def test_text_that_is_not_a_string_is_rejected(site: api.Cluster, method: str, text: object) -> None:
    before = site.configuration()
    revision = [before.revision] if "edit" in method else []
    with pytest.raises(api.HashellError) as caught:
        getattr(site, method)(text, *revision)
    (message,) = api.messages_of(caught.value)
    assert message.reason == "invalid-value" and "read_text" in message.remedy
    assert site.configuration() == before
