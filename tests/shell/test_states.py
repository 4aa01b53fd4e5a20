"""site ticket and the trial status of cibstatus on a CIB file."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.hashellcommand import Hashell


def test_ticket_is_granted_revoked_and_deleted(hashell: Hashell, cib_file: Path) -> None:
    hashell("configure", stdin="primitive a Dummy\nrsc_ticket t T: a loss-policy=stop\n")
    assert hashell("site", "ticket", "show", "T").code == 1
    assert hashell("site", "ticket", "grant", "T").code == 0
    assert 'id="T"' in cib_file.read_text() and "granted, last" in hashell("site", "ticket", "show", "T").out
    assert hashell("site", "ticket", "standby", "T").code == 0
    assert "granted, standby" in hashell("site", "ticket", "show", "T").out
    assert "revoke it first" in hashell("site", "ticket", "delete", "T").err
    assert hashell("site", "ticket", "revoke", "T").code == 0
    assert hashell("site", "ticket", "delete", "T").code == 0 and "ticket_state" not in cib_file.read_text()


@pytest.mark.parametrize("words", [("bogus", "T"), ("revoke", "none"), ("time", "none")])
def test_invalid_ticket_command_gives_a_one_line_error(hashell: Hashell, words: tuple[str, str]) -> None:
    result = hashell("site", "ticket", *words)
    assert result.code != 0 and len(result.err.splitlines()) == 1


def test_a_trial_status_shows_what_would_be_done(hashell: Hashell, cib_file: Path, tmp_path: Path) -> None:
    hashell("configure", stdin="primitive a ocf:pacemaker:Dummy op monitor interval=10s\n")
    before = cib_file.read_text()
    result = hashell(
        "cib",
        "cibstatus",
        stdin="quorum true\nnode node1 online\nrun\nop start a success node1\n"
        "op monitor:10s a not_running node1\nrun\nshow changed\nsave made.xml\n",
    )
    assert result.code == 0, result.err
    assert "starts 1" in result.out and "restarts 1" in result.out and "+  <node_state" in result.out, result.out
    assert cib_file.read_text() == before and "a_monitor_10000" in (tmp_path / "made.xml").read_text()
    again = hashell("cib", "cibstatus", stdin="load made.xml\norigin\nrun\n")
    assert again.code == 0 and "made.xml" in again.out and "restarts 1" in again.out


@pytest.mark.parametrize(
    "line",
    [
        "node node9 online",
        "node node1 sick",
        "op monitor a odd node1",
        "quorum maybe",
        "op monitor none success node1",
        "load none.xml",
        "ticket T odd",
    ],
)
def test_invalid_cibstatus_command_gives_a_one_line_error(hashell: Hashell, line: str) -> None:
    result = hashell("cib", "cibstatus", stdin=line + "\n")
    assert result.code != 0 and len(result.err.splitlines()) == 1, result.err


DUMMY = "ocf:pacemaker:Dummy op monitor interval=10s"


def test_loaded_status_includes_its_configuration(hashell: Hashell, cib_file: Path, tmp_path: Path) -> None:
    """`run` uses the loaded CIB, and `configure ptest` applies the working copy to the same status."""
    hashell("configure", stdin=f"primitive old {DUMMY}\n")
    hashell("cibstatus", stdin="quorum true\nnode node1 online\nsave past.xml\n")
    hashell("configure", stdin=f"delete old\nprimitive new {DUMMY}\n")
    loaded = hashell(stdin="cibstatus\nload past.xml\nrun\n").out
    assert "old" in loaded and "new" not in loaded
    planned = hashell(stdin="cibstatus load past.xml\nconfigure\nptest\nrefresh force\n").out
    assert "start    new" in planned and "old" not in planned, planned
    assert "start    new" not in hashell("configure", "ptest").out


def test_saving_into_a_cib_changes_only_its_status(hashell: Hashell, tmp_path: Path) -> None:
    hashell("cibstatus", stdin="node node1 online\nsave s.xml\n")
    hashell("configure", "primitive", "later", *DUMMY.split())
    assert hashell("cibstatus", stdin="load s.xml\nnode node2 online\nsave\n").code == 0
    text = (tmp_path / "s.xml").read_text()
    assert 'uname="node2" in_ccm' in text and "later" not in text
    (tmp_path / "notes").write_text("mine")
    assert hashell("cibstatus", "save", "notes").code != 0 and (tmp_path / "notes").read_text() == "mine"


@pytest.mark.parametrize(
    "line",
    [
        "op start a generic node1",
        "op start a node1 1",
        "op monitor a node1 not_running",
        "op stop a 0 timeout node1",
        "op migrate_to a success node1",
        "op monitor:10 a master node1",
        "op notify a 0 node1",
        "op probe a 7 node1",
    ],
)
def test_operations_are_accepted_in_crmshs_forms(hashell: Hashell, line: str) -> None:
    hashell("configure", stdin=f"primitive a {DUMMY}\n")
    result = hashell("cibstatus", stdin=f"node node1 online\n{line}\nshow changed\n")
    assert result.code == 0 and "+" in result.out and "lrm_rsc_op" in result.out, result.err


def test_show_prints_xml_and_show_changed_prints_commands(hashell: Hashell) -> None:
    assert hashell("cibstatus", "show").out.startswith("<status")
    assert hashell("cibstatus", stdin="quorum true\nshow changed\n").out.endswith("quorum true\n")


def test_single_command_warns_that_its_change_is_discarded(hashell: Hashell) -> None:
    assert "discarded" in hashell("cibstatus", "quorum", "false").out
