"""The configure level on a CIB file: files, editors, plans, commits."""

from __future__ import annotations

import errno
import os
from pathlib import Path

import pytest

from hashell.client.diagnostics import UnreadableFile
from hashell.operations.commit import commit_workspace
from tests.support.examples import CONFIGURATIONS
from tests.support.hashellcommand import Hashell

TWO = "primitive a Dummy\nprimitive b Dummy\ngroup g a b\n"


def test_file_with_errors_changes_nothing(hashell: Hashell, cib_file: Path, tmp_path: Path) -> None:
    before = cib_file.read_text()
    script = tmp_path / "x.crm"
    script.write_text("primitive a Dummy\nprimitve b Dummy\nlocation l a 10 node1\n")
    result = hashell("configure", "load", "update", str(script))
    assert result.code == 1 and cib_file.read_text() == before
    assert f"{script}:2:1" in result.err and f"{script}:3:14" in result.err and "did you mean 'primitive'" in result.err


def test_all_errors_of_a_file_are_reported_at_once(hashell: Hashell, cib_file: Path, tmp_path: Path) -> None:
    hashell("configure", "primitive", "there", "Dummy")
    before = cib_file.read_text()
    (tmp_path / "x.crm").write_text(
        "primitve a Dummy\nprimitive b ocf:pacemaker:Dummy params fak=1\n"
        "order o there b\norder p ther b\nlocation l b 10: node9\n"
    )
    result = hashell("configure", "load", "update", "x.crm")
    assert result.code == 1 and cib_file.read_text() == before
    assert "3 errors, 2 warnings; nothing was changed" in result.out
    for place, said in {"1:1": "did you mean 'primitive'", "2:40": "did you mean 'fake'", "4:9": "'there'"}.items():
        assert any(f"x.crm:{place}: error" in line and said in line for line in result.err.splitlines()), result.err
    assert "x.crm:5:18: warning: l: node node9 does not exist" in result.err and "x.crm:3" not in result.err


def test_save_and_load_replace_is_a_fixed_point(hashell: Hashell, cib_file: Path, tmp_path: Path) -> None:
    hashell("configure", stdin=TWO + "location l g 5: node1\nproperty no-quorum-policy=ignore\n")
    shown = hashell("configure", "show").out
    assert hashell("configure", "save", "all.crm").code == 0
    assert (tmp_path / "all.crm").read_text() == shown
    assert hashell("configure", "load", "replace", "all.crm").code == 0
    assert hashell("configure", "show").out == shown


def test_loading_a_saved_configuration_changes_nothing(hashell: Hashell, cib_file: Path) -> None:
    """Statements are sorted by name, unlike the resources in the CIB, whose order breaks ties in placement."""
    hashell(
        "configure",
        stdin="primitive b Dummy\nprimitive a Dummy\nop_defaults timeout=20s\ntag t a b\nrsc_defaults priority=1\n",
    )
    text = cib_file.read_text()
    turned = text.replace(
        '<node id="3" uname="node3"/>',  # as other programs write it
        '<node uname="node3" id="3"><instance_attributes id="nodes-3"/></node>',
    )
    assert turned != text
    cib_file.write_text(turned)
    result = hashell("configure", stdin="save all.crm\nload replace all.crm\ndiff\ncommit\n")
    assert "@@" not in result.out and "nothing to commit" in result.out
    assert cib_file.read_text() == turned


def test_diff_shows_a_pending_schema_change(hashell: Hashell) -> None:
    result = hashell("configure", stdin="schema pacemaker-3.9\ndiff\nrefresh\ndiff\n")
    assert result.out.count("@@") == 2 and '+<cib validate-with="pacemaker-3.9">' in result.out


def test_save_xml_can_be_loaded(hashell: Hashell, cib_file: Path) -> None:
    hashell("configure", stdin=TWO)
    shown = hashell("configure", "show").out
    hashell("configure", "save", "xml", "all.xml")
    hashell("configure", "-F", "erase")
    assert hashell("configure", "load", "xml", "replace", "all.xml").code == 0
    assert hashell("configure", "show").out == shown


def test_warnings_do_not_block_errors_do_and_force_overrides(hashell: Hashell, cib_file: Path) -> None:
    assert hashell("configure", "primitive", "a", "Dummy", "meta", "odd=1").code == 0
    refused = hashell("configure", "primitive", "b", "ocf:none:None")
    assert refused.code == 1 and "nothing was committed" in refused.err and "-F" in refused.err
    assert hashell("-F", "configure", "primitive", "b", "ocf:none:None").code == 0
    assert 'id="b"' in cib_file.read_text()


def test_schema_faults_cannot_be_forced(hashell: Hashell, tmp_path: Path) -> None:
    (tmp_path / "bad.crm").write_text("primitive a ocf:pacemaker:Stateful op start on-fail=panic\n")
    result = hashell("-F", "configure", "load", "update", "bad.crm")
    assert result.code == 1 and "on-fail" in result.err


def test_show_changed_prints_the_pending_diff(hashell: Hashell) -> None:
    result = hashell("configure", stdin="primitive a Dummy\nshow changed\nrefresh\nshow changed\n")
    assert result.out.splitlines()[0].startswith("@@") and "+primitive a Dummy" in result.out
    assert "primitive a" not in hashell("configure", "show").out


def test_secrets_are_hidden_in_show_and_kept_in_save(hashell: Hashell, tmp_path: Path) -> None:
    hashell("configure", "primitive", "a", "ocf:pacemaker:Dummy", "params", "passwd=secret")
    assert 'passwd="******"' in hashell("configure", "show").out
    hashell("configure", "save", "x.crm")
    assert "passwd=secret" in (tmp_path / "x.crm").read_text()


@pytest.mark.parametrize(
    ("script", "expected", "code"),
    [
        ("sed -i s/^group.*// $1", ["primitive a Dummy", "primitive b Dummy"], 0),
        ("sed -i 's/^primitive a Dummy/& meta priority=5/' $1", ["primitive a Dummy \\", "\tmeta priority=5"], 0),
    ],
)
def test_edit_applies_the_edited_text(
    hashell: Hashell,
    cib_file: Path,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    script: str,
    expected: list[str],
    code: int,
) -> None:
    from hashell.shell.commands.configure.external_editor import edit
    from hashell.shell.session import Session

    hashell("configure", stdin=TWO)
    editor = tmp_path / "ed"
    editor.write_text(f"#!/bin/sh\n{script}\n")
    editor.chmod(0o755)
    monkeypatch.setenv("EDITOR", str(editor))
    monkeypatch.delenv("VISUAL", raising=False)
    session = Session(interactive=True)
    edit(session, [])
    commit_workspace(session, session.workspace)
    session.close()
    shown = hashell("configure", "show").out
    assert all(line in shown.splitlines() for line in expected)
    assert ("group g" in shown) == ("group" not in script)


def test_load_reports_its_changes_at_a_terminal(
    hashell: Hashell, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    from hashell.shell.commands.configure.load_command import load
    from hashell.shell.session import Session

    (tmp_path / "two.crm").write_text("primitive a Dummy\nprimitive b Dummy\n")
    session = Session(interactive=True)
    for said in ("2 objects are new or changed; `commit`", "loaded two.crm: 2 objects"):
        load(session, ["update", "two.crm"])
        assert said in capsys.readouterr().out
    session.interactive = False
    load(session, ["update", "two.crm"])
    assert "this command commits the changes" in " ".join(capsys.readouterr().out.split())
    session.close()


def test_reference_to_an_unknown_node_needs_force(hashell: Hashell, cib_file: Path) -> None:
    """The exceptions are a reference from a file, a node that a resource provides, and an existing reference."""
    assert hashell("configure", "primitive", "a", "ocf:pacemaker:Dummy").code == 0
    line = "location l a inf: node7"
    for refused in (hashell("configure", stdin=f"{line}\n"), hashell("configure", *line.split())):
        assert refused.code != 0 and "node node7 does not exist" in refused.err and "-F" in refused.err
        assert "node7" not in cib_file.read_text()
    assert hashell("-F", "configure", *line.split()).code == 0 and 'node="node7"' in cib_file.read_text()
    assert hashell("configure", "rename", "l", "k").code == 0
    loaded = hashell("configure", "load", "update", "-", stdin="location m a inf: node8\n")
    assert loaded.code == 0 and "until that node joins" in loaded.err and 'node="node8"' in cib_file.read_text()
    remote = hashell("configure", stdin="primitive far ocf:pacemaker:remote\nlocation n a inf: far\n")
    assert remote.code == 0 and "referenced node" not in remote.err, remote.err


def test_edit_is_refused_in_batch(hashell: Hashell) -> None:
    result = hashell("configure", "edit")
    assert result.code == 1 and "use load, filter or set" in result.err


def test_plan_says_what_would_happen(hashell: Hashell, cib_file: Path) -> None:
    hashell("configure", "primitive", "p", "ocf:pacemaker:Dummy")
    state = (
        '<status><node_state id="1" uname="node1" in_ccm="true" crmd="online" join="member" expected="member">'
        '<lrm id="1"><lrm_resources><lrm_resource id="p" type="Dummy" class="ocf" provider="pacemaker">'
        '<lrm_rsc_op id="p_last_0" operation_key="p_start_0" operation="start" crm_feature_set="3.20.0" '
        'transition-key="1:1:0:aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa" '
        'transition-magic="0:0;1:1:0:aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa" call-id="1" rc-code="0" op-status="0" '
        'interval="0" on_node="node1"/></lrm_resource></lrm_resources></lrm></node_state></status>'
    )
    cib_file.write_text(
        cib_file.read_text().replace("<status/>", state).replace("<cib ", '<cib have-quorum="1" dc-uuid="1" ')
    )
    result = hashell("configure", stdin="delete --force p\ncommit --plan\nrefresh force\n")
    assert "stops 1, moves 0, restarts 0, starts 0" in result.out
    assert '<primitive id="p"' in cib_file.read_text()
    refused = hashell("configure", "delete", "p")
    assert refused.code == 1 and "is running" in refused.err


def test_concurrent_changes_survive_a_commit(hashell: Hashell, cib_file: Path) -> None:
    from hashell.shell.commands.configure.working_copy import rename
    from hashell.shell.session import Session

    hashell("configure", stdin=TWO)
    session = Session()
    rename(session, ["g", "h"])
    hashell("configure", "primitive", "z", "Dummy")
    hashell("node", "attribute", "node2", "set", "rack", "7")
    commit_workspace(session, session.workspace)
    session.close()
    shown = hashell("configure", "show").out
    assert "group h a b" in shown and "primitive z Dummy" in shown and "rack=7" in shown


def test_conflicting_commit_is_refused(hashell: Hashell, cib_file: Path) -> None:
    from hashell.model.diagnostics import HashellError
    from hashell.shell.commands.configure.working_copy import set_value
    from hashell.shell.session import Session

    hashell("configure", "primitive", "a", "ocf:pacemaker:Dummy", "params", "fake=1")
    session = Session()
    set_value(session, ["a.fake", "2"])
    hashell("resource", "param", "a", "set", "fake", "3")
    with pytest.raises(HashellError, match="changed meanwhile"):
        commit_workspace(session, session.workspace)
    session.close()
    assert "fake=3" in hashell("configure", "show").out


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (["set", "a", "1"], "invalid path"),
        (["set", "a.x", "1"], "Attribute not found"),
        (["modgroup", "g", "remove", "z"], "z is not member of g"),
        (["modgroup", "g", "add", "a", "after"], "usage"),
        (["rename", "a", "b"], "already in use"),
        (["rename", "a", "9"], "not a valid object id"),
        (["monitor", "g", "10s"], "not a primitive"),
        (["default-timeouts", "g"], "no agent metadata"),
        (["schema", "pacemaker-9.9"], "does not exist"),
        (["upgrade"], "'force' is required"),
        (["get_property", "nosuch"], "property not set"),
        (["erase", "all"], "expected 'nodes'"),
        (["commit", "please"], "not an option of commit"),
        (["filter", "false"], "filter: false"),
        (["load", "update", "nosuch"], "could not open nosuch"),
        (["delete"], "usage: delete"),
    ],
)
def test_bad_arguments_give_an_error(hashell: Hashell, words: list[str], message: str) -> None:
    hashell("configure", stdin=TWO)
    result = hashell("configure", *words)
    assert result.code != 0 and message in result.err


def test_every_example_loads(hashell: Hashell, tmp_path: Path) -> None:
    for path in CONFIGURATIONS:
        result = hashell("-F", "configure", "load", "replace", str(path))
        assert result.code == 0, f"{path.name}: {result.err}"
        if "stonith:" in path.read_text():  # the others leave fencing to the reader, which verify finds
            assert hashell("configure", "verify").code == 0


def test_a_script_that_ends_with_a_plan_changes_nothing(hashell: Hashell, cib_file: Path) -> None:
    before = cib_file.read_bytes()
    result = hashell("configure", stdin="primitive planned ocf:pacemaker:Dummy\ncommit --plan\n")
    assert result.code == 0 and "nothing was committed" in result.out and cib_file.read_bytes() == before
    result = hashell("configure", stdin="primitive planned ocf:pacemaker:Dummy\ncommit --plan\ncommit\n")
    assert result.code == 0 and b'id="planned"' in cib_file.read_bytes()
    result = hashell("configure", stdin="delete planned\ncommit --plan\nprimitive more ocf:pacemaker:Dummy\n")
    assert b'id="more"' in cib_file.read_bytes() and b'id="planned"' not in cib_file.read_bytes()


def test_refused_commit_is_retried_at_the_end_of_a_script_only_after_a_change(hashell: Hashell, cib_file: Path) -> None:
    before = cib_file.read_text()
    lines = "configure\nprimitive a Dummy\nprimitive q ocf:nope:Nope\ncommit\n"
    refused = hashell("--keep-going", stdin=lines)
    assert refused.code == 1 and refused.err.count("ocf:nope:Nope") == 1 and refused.err.count("nothing was") == 1
    assert cib_file.read_text() == before
    assert hashell("--keep-going", stdin=lines + "delete q\n").code == 1
    assert '"a"' in cib_file.read_text() and '"q"' not in cib_file.read_text()


def test_existing_invalid_value_does_not_block_other_changes(hashell: Hashell, cib_file: Path) -> None:
    bad = "configure", "primitive", "y", "ocf:hashell:Dummy", "op", "monitor", "interval=abc", "timeout=soon"
    refused = hashell(*bad)
    assert refused.code == 1 and "interval of its monitor operation cannot be 'abc'" in refused.err
    assert 'id="y"' not in cib_file.read_text()
    assert hashell("-F", *bad).code == 1
    assert hashell(*bad[:-2], "interval=77s", "timeout=78s").code == 0
    cib_file.write_text(cib_file.read_text().replace('"77s"', '"abc"').replace('"78s"', '"soon"'))
    changed = hashell("configure", "set", "y.monitor.timeout", "30s")
    assert changed.code == 0 and "warning: y: interval of its monitor operation cannot be 'abc'" in changed.err
    worse = hashell("configure", "set", "y.monitor.timeout", "later")
    assert worse.code == 1 and "error: y: timeout of its monitor operation cannot be 'later" in worse.err


def test_forced_delete_of_a_missing_object_succeeds(hashell: Hashell) -> None:
    hashell("configure", stdin=TWO)
    assert hashell("configure", "delete", "gone").code == 1
    forced = hashell("-F", "configure", "delete", "gone")
    assert forced.code == 0 and "gone does not exist" in forced.out + forced.err


def test_remedy_for_a_full_disk_is_to_free_space() -> None:
    full = UnreadableFile(path="/mnt/a", reason=os.strerror(errno.ENOSPC))
    assert "free space" in full.remedy() and "permissions" in UnreadableFile(path="a", reason="x").remedy()


def test_a_deletion_names_what_else_it_deletes_and_why(hashell: Hashell) -> None:
    script = "primitive gone ocf:pacemaker:Dummy\nclone copies gone\nlocation home copies 5: node1\ntag all gone\n"
    assert hashell("configure", stdin=script).code == 0
    notes = hashell("configure", "delete", "gone").out
    assert all(f"deleted {what}, which" in notes for what in ("clone copies", "location home", "tag all"))
