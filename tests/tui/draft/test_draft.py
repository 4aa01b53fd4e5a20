"""A draft of a CIB file: changes, findings, undo, merging and commit."""

from __future__ import annotations

import signal
import subprocess
import sys
from pathlib import Path

import pytest
from lxml import etree

from hashell.client.connection import Connection
from hashell.client.sources import FileSource
from hashell.client.undo.change import revert_changes
from hashell.client.undo.history_file import Record
from hashell.model.diagnostics import HashellError
from hashell.model.hazards import Hazard
from hashell.model.secrets import HIDDEN, redact_command
from hashell.tui.draft.draft import Draft
from hashell.tui.draft.store import DraftStore
from tests.authoring.connections import close_connections  # noqa: F401
from tests.status.clusters import cluster

NEW = "primitive new ocf:pacemaker:Dummy op monitor interval=10s"


@pytest.fixture(autouse=True)
def at_home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))


@pytest.fixture
def path(tmp_path: Path) -> Path:
    path = tmp_path / "cib.xml"
    path.write_bytes(etree.tostring(cluster()))
    return path


def draft_of(path: Path, *running: str) -> Draft:
    return Draft(Connection(place=lambda: FileSource(path)), lambda cib: running)


def test_marks_show_added_changed_and_deleted_objects(path: Path) -> None:
    draft = draft_of(path)
    draft.put(NEW)
    draft.put("primitive ip IPaddr2 params ip=192.0.2.9 op monitor interval=10s timeout=20s", "ip")
    draft.delete("db")
    assert draft.marks() == {"new": "+", "ip": "~", "db": "-", "cli-prefer-db": "-", "db-needs": "-"}
    assert "web" not in draft.marks(), "a group is not changed by a change of a member"
    assert len(draft.marks()) == 5 and draft.pending


def test_undone_change_can_be_redone_until_the_next_edit(path: Path) -> None:
    draft = draft_of(path)
    draft.put(NEW)
    draft.delete("db")
    assert draft.undo() and "db" not in draft.marks() and draft.marks()["new"] == "+"
    assert [one.command for one in draft.done] == [f"cib new draft force &&\nhashell -c draft configure {NEW}"]
    assert draft.redo() and draft.marks()["db"] == "-" and not draft.redo()
    assert draft.undo() and draft.undo() and not draft.undo() and not draft.pending
    draft.put(NEW)
    assert not draft.redo(), "there is another future now"


def test_rename_updates_references_and_refuses_an_existing_name(path: Path) -> None:
    draft = draft_of(path)
    draft.put("primitive data ocf:pacemaker:Dummy op monitor interval=10s timeout=20s", "db")
    assert draft.config.find("db") is None
    assert draft.config.get("db-needs").get("rsc") == "data"
    with pytest.raises(HashellError, match="ip already exists"):
        draft.put("primitive ip ocf:pacemaker:Dummy", "data")


def test_running_resource_cannot_be_renamed_but_can_be_deleted(path: Path) -> None:
    draft = draft_of(path, "db")
    with pytest.raises(HashellError, match="cannot rename .* while it is running"):
        draft.put("primitive data ocf:pacemaker:Dummy", "db")
    assert not draft.pending and draft.done == ()
    draft.delete("db")
    assert draft.marks()["db"] == "-"


def test_active_member_cannot_be_deleted(path: Path) -> None:
    draft = draft_of(path)
    with pytest.raises(HashellError, match="node1: it is an active cluster member.*cluster remove node1"):
        draft.delete("node1")
    assert not draft.pending
    path.write_text(path.read_text().replace('in_ccm="true"', 'in_ccm="false"'))
    draft.delete("node1")
    assert draft.marks()["node1"] == "-"


def test_invalid_statement_changes_nothing(path: Path) -> None:
    draft = draft_of(path)
    for text in ("", "primitive", "primitive ip ocf:pacemaker:Dummy", "nonsense x"):
        with pytest.raises(HashellError):
            draft.put(text)
    assert not draft.pending


def test_look_ahead_checks_a_statement_without_applying_it(path: Path) -> None:
    draft = draft_of(path)
    cib, found = draft.look_ahead("primitive new ocf:pacemaker:Dummy params nonsense=1")
    assert cib.find(".//primitive[@id='new']") is not None and not draft.pending
    assert [finding.about for finding in found if finding.is_error] == ["new"]


def test_finding_names_its_object_and_blocks_an_unforced_commit(path: Path) -> None:
    draft = draft_of(path)
    draft.put("primitive new ocf:pacemaker:Dummy params nonsense=1 op monitor interval=10s")
    assert [(finding.about, finding.is_error) for finding in draft.findings()] == [("new", True)]
    with pytest.raises(HashellError):
        draft.commit()
    assert draft.pending
    draft.commit(force=True)
    assert not draft.pending and etree.parse(path).find(".//primitive[@id='new']") is not None


def test_concurrent_changes_are_merged_into_the_draft(path: Path) -> None:
    draft, other = draft_of(path), draft_of(path)
    draft.put(NEW)
    other.put("primitive other ocf:pacemaker:Dummy op monitor interval=10s")
    other.commit()
    draft.follow(etree.parse(path).getroot())
    assert draft.config.find("other") is not None and draft.marks() == {"new": "+"}
    assert draft.undo() and draft.config.find("other") is not None and not draft.pending
    assert draft.redo()
    draft.commit()
    found = {element.get("id") for element in etree.parse(path).iterfind(".//primitive")}
    assert {"new", "other"} <= found


def test_conflicting_change_is_reported_and_nothing_is_committed(path: Path) -> None:
    draft, other = draft_of(path), draft_of(path)
    draft.put("primitive ip IPaddr2 params ip=192.0.2.1 op monitor interval=10s timeout=20s", "ip")
    other.put("primitive ip IPaddr2 params ip=192.0.2.2 op monitor interval=10s timeout=20s", "ip")
    other.commit()
    with pytest.raises(HashellError):
        draft.follow(etree.parse(path).getroot())
    assert "192.0.2.1" in draft.config.show()
    with pytest.raises(HashellError):
        draft.commit()
    assert any("192.0.2.2" in line for line in draft.notes.taken()), "what the others have made of it"
    draft.undo()
    draft.follow(etree.parse(path).getroot())
    assert "192.0.2.2" in draft.config.show() and not draft.pending


def test_draft_is_saved_as_loadable_text(path: Path, tmp_path: Path) -> None:
    draft = draft_of(path)
    draft.put(NEW)
    draft.save(tmp_path / "lab.crm")
    text = (tmp_path / "lab.crm").read_text()
    assert draft.config.parser.parse_text(text).check() and "primitive new" in text
    with pytest.raises(HashellError, match="cannot write"):
        draft.save(tmp_path / "nowhere" / "lab.crm")


def port(number: int) -> str:
    return f"primitive db ocf:pacemaker:Dummy params state=/run/{number} op monitor interval=10s timeout=20s"


def test_each_commit_can_be_reverted_separately(path: Path) -> None:
    draft = draft_of(path)
    for number in (1, 2):
        draft.put(port(number), "db")
        draft.commit()
    record = Record(FileSource(path))
    last, first = record.changes()
    assert (last.words(), first.words()) == ("db state=/run/2", "db state=/run/1")
    before = revert_changes([last], draft.original.root)
    assert before.find(".//nvpair[@value='/run/1']") is not None


@pytest.mark.parametrize("mine", [True, False])
def test_conflict_can_be_resolved_for_either_side(path: Path, mine: bool) -> None:
    draft, other = draft_of(path), draft_of(path)
    draft.put(NEW)
    draft.put(port(1), "db")
    other.put(port(2), "db")
    other.commit()
    current = other.original.root
    [overlap] = draft.overlaps(current)
    assert overlap.name == "db"
    assert [line.split()[2] for line in overlap.lines if line[0] in "-+"] == ['state="/run/2"', 'state="/run/1"']
    draft.follow(current, {"db": mine})
    assert ("/run/1" in draft.config.show()) is mine and draft.marks()["new"] == "+"
    assert draft.marks().get("db", "") == ("~" if mine else "")
    draft.undo()
    assert "/run/2" in draft.config.show(), "a step back leads to theirs, and asks no more"


def test_losing_the_last_fence_device_is_reported_only_for_that_change(path: Path) -> None:
    path.write_text(
        path.read_text().replace('name="stonith-enabled" value="false"', 'name="stonith-enabled" value="true"')
    )
    draft = draft_of(path)
    draft.put("primitive power stonith:fence_ipmilan params ip=192.0.2.3 pcmk_host_list=node1")
    draft.commit(force=True)
    draft.put("property stonith-enabled=false")
    [told] = [one for one in draft.findings() if "fencing" in one.diagnostic.text()]
    assert "fencing is disabled: a lost node can hold" in told.diagnostic.text()
    draft.undo()
    draft.put("primitive power stonith:fence_ipmilan params ip=192.0.2.3 meta target-role=Stopped", "power")
    assert any("the last fencing device that is not stopped" in one.diagnostic.text() for one in draft.findings())
    draft.undo()
    draft.put("property stonith-enabled=false")
    draft.delete("power")
    assert any("power is the last fencing device" in one.diagnostic.text() for one in draft.findings())
    draft.commit(force=True, accepted=[Hazard.UNFENCED_DATA])
    draft.put(NEW)
    assert not any("fencing" in one.diagnostic.text() for one in draft.findings()), "it is told to who changes it"


def test_saved_drafts_of_two_monitors_are_resumed_together(path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    drafts = {name: draft_of(path) for name in ("one", "other")}
    for number, (name, draft) in enumerate(drafts.items(), start=1):
        draft.put(f"primitive {name} ocf:pacemaker:Dummy op monitor interval=10s")
        draft.put(port(number), "db")
    for number, draft in enumerate(drafts.values()):
        monkeypatch.setenv("SSH_CONNECTION", f"192.0.2.{number} 40000 192.0.2.100 22")
        draft.keep()
    again = draft_of(path)
    resumed = again.resume()
    assert resumed is not None and not resumed.lost and again.marks() == {"db": "~", "one": "+", "other": "+"}
    assert [who.rpartition(" ")[2] for who in resumed.whose] == ["192.0.2.1", "192.0.2.0"]
    assert again.done[0].command.count("primitive") == 4


def test_discard_drops_all_changes_and_can_be_undone(path: Path) -> None:
    draft = draft_of(path)
    draft.put(port(1), "db")
    draft.put(NEW)
    draft.discard()
    assert not draft.pending and not draft.marks()
    assert draft.undo() and draft.marks() == {"db": "~", "new": "+"}


def test_saved_draft_is_resumed_once_in_the_next_session(path: Path) -> None:
    draft, other = draft_of(path), draft_of(path)
    draft.put(port(1), "db")
    draft.put(NEW)
    draft.keep()
    other.put(port(2), "db")
    other.put("primitive other ocf:pacemaker:Dummy op monitor interval=10s")
    other.commit()
    again = draft_of(path)
    resumed = again.resume()
    assert resumed is not None and resumed.lost == ("db",), "what others have changed since is theirs"
    assert again.marks() == {"new": "+"} and again.config.find("other") is not None
    assert "\nhashell -c draft configure primitive new" in again.done[0].command
    assert draft_of(path).resume() is None, "it waits no more"
    assert again.undo() and not again.pending


#: Goes on with the draft that waits, or begins one, and dies.
DIES = f"""
import os, sys
from hashell.tui.draft.draft import Draft
from hashell.client.connection import Connection
from hashell.client.sources import FileSource
from pathlib import Path

draft = Draft(Connection(place=lambda: FileSource(Path(sys.argv[1]))))
if draft.resume() is None:
    draft.put({NEW!r})
    draft.autosave()
os.kill(os.getpid(), 9)
"""


def test_draft_survives_sigkill_of_its_process(path: Path, tmp_path: Path) -> None:
    for _ in ("it was begun", "it was gone on with"):
        assert subprocess.run([sys.executable, "-c", DIES, str(path)]).returncode == -signal.SIGKILL
        assert DraftStore(FileSource(path)).waiting(cluster()) == 1
    draft = draft_of(path)
    assert draft.resume() is not None and draft.marks() == {"new": "+"}
    assert draft_of(path).resume() is None, "nobody takes what is being drawn"
    assert draft.undo()
    draft.autosave()
    assert not list((tmp_path / "state/hashell/drafts").iterdir()), "what was dropped does not come back"


def test_secrets_are_redacted_in_the_log_and_the_diff(path: Path) -> None:
    draft = draft_of(path)
    draft.put('primitive new ocf:x:y params ip=192.0.2.9 snmp_priv_passwd="a \\"b c" token=abc op monitor interval=10s')
    draft.put(
        "primitive new ocf:x:y params ip=192.0.2.9 snmp_priv_passwd='x y' token=abc op monitor interval=10s", "new"
    )
    xml = '<nvpair id="n" name="password" value="a b c"/>'
    draft.put(
        f'xml <primitive id="other" class="ocf" provider="x" type="y"><instance_attributes id="i">{xml}'
        "</instance_attributes></primitive>"
    )
    draft.put("order with-secret secret:start new:start\nprimitive secret ocf:pacemaker:Dummy op monitor interval=10s")
    told = "\n".join([*(one.command for one in draft.done), *draft.difference(), draft.config.show()])
    assert "secret:start" in told, "a name is none"
    assert "192.0.2.9" in told and "snmp_priv_passwd=******" in told
    assert not any(secret in told for secret in ("a b", "b c", "x y", "abc"))


def test_changed_secret_appears_in_the_diff(path: Path) -> None:
    draft = draft_of(path)
    draft.put("primitive new ocf:x:y params password=one op monitor interval=10s")
    draft.commit(force=True)
    draft.put("primitive new ocf:x:y params password=two op monitor interval=10s", "new")
    assert {line[0] for line in draft.difference() if "password" in line} == {"+", "-"}


def test_draft_is_committed_to_the_new_source_after_a_switch(path: Path, tmp_path: Path) -> None:
    other = tmp_path / "other.xml"
    other.write_text(path.read_text().replace('epoch="7"', 'epoch="9"'))
    ways = [path]
    draft = Draft(Connection(place=lambda: FileSource(ways[-1])))
    draft.put(NEW)
    ways.append(other)
    draft.disconnect_if_source_changed()
    assert draft.present().get("epoch") == "9"
    draft.commit()
    assert 'id="new"' in other.read_text() and 'id="new"' not in path.read_text()


def edited_meanwhile(path: Path, theirs: str) -> tuple[Draft, etree._Element]:
    """Return a draft and its earlier CIB, after another user changed the cluster during an edit."""
    draft, other = draft_of(path), draft_of(path)
    written = draft.config.root
    if theirs:
        other.put(theirs, "ip")
    else:
        other.delete("ip")
    other.commit(force=True)
    draft.follow(other.present())
    return draft, written


IP = "primitive ip IPaddr2 params ip=192.0.2.9 {}op monitor interval=10s timeout=20s{}"


def test_concurrent_change_during_an_edit_is_kept(path: Path) -> None:
    draft, written = edited_meanwhile(path, IP.format("", " meta priority=5"))
    assert draft.put(IP.format("", " meta resource-stickiness=7"), "ip", written) is None
    text = draft.config.text_of(draft.config.get("ip"))
    assert "priority=5" in text and "resource-stickiness=7" in text


@pytest.mark.parametrize("theirs", [IP.format("cidr_netmask=16 ", ""), ""], ids=["changed", "deleted"])
def test_concurrent_change_of_the_same_part_needs_a_decision(path: Path, theirs: str) -> None:
    draft, written = edited_meanwhile(path, theirs)
    wanted = IP.format("nic=eth1 ", "")
    found = draft.put(wanted, "ip", written)
    assert found is not None and found.name == "ip" and any("nic=eth1" in line for line in found.lines)
    assert not draft.pending, "nothing is done before it is decided"
    ahead, _ = draft.look_ahead(wanted, "ip", written)
    assert ahead.find(".//nvpair[@name='nic']") is not None
    assert draft.put(wanted, "ip", written, settled=True) is None
    text = draft.config.text_of(draft.config.get("ip"))
    assert "nic=eth1" in text and "cidr_netmask" not in text


@pytest.mark.parametrize(
    "command",
    [
        "configure primitive f stonith:fence_ipmilan params password=sesame",
        "configure set f.passwd sesame",
        "resource param f set passwd sesame",
        "resource secret f set anything sesame",
        "configure primitive f params password='sesame",
    ],
)
def test_secret_in_a_command_is_redacted(command: str) -> None:
    assert "sesame" not in redact_command(command) and HIDDEN in redact_command(command)


def test_command_without_secrets_is_unchanged() -> None:
    for command in ('configure filter "sed s/a/b/"', "corosync set totem.token 3000"):
        assert redact_command(command) == command


def test_tag_on_a_concurrently_deleted_resource_is_an_error(path: Path) -> None:
    draft, other = draft_of(path), draft_of(path)
    draft.put("tag both db ip")
    assert not draft.findings()
    other.delete("db")
    other.commit()
    draft.follow(etree.parse(path).getroot())
    assert [one.diagnostic.text() for one in draft.findings() if one.is_error] == ["both: db does not exist"]


def test_fencing_is_switched_on_and_the_other_options_stay(path: Path) -> None:
    draft = draft_of(path)
    draft.put("property cluster-delay=7s")
    before = draft.config.show()
    draft.switch_fencing_on()
    assert draft.config.show() == before.replace("stonith-enabled=false", "stonith-enabled=true") != before
