"""What the scheduler, the guard and the commands conclude from held instances."""

from __future__ import annotations

import re
from pathlib import Path
from unittest.mock import Mock

import pytest
from lxml import etree

from hashell.grammar.editable_cib import Cib
from hashell.model.cib.feature_set import VERSION_ATTRIBUTE
from hashell.model.diagnostics import HashellError
from hashell.model.operation import Operation, OperationResult
from hashell.model.operation.history import AgentTraits, record
from hashell.model.release import VERSION
from hashell.model.replica_list import DC_VERSION, PREFIX, build_section, read_lists
from hashell.model.result_codes import ExecStatus
from hashell.model.values.dates import from_epoch
from hashell.operations.forced_promotion import force_promotion
from hashell.shell.commands.resource import rebuild
from hashell.shell.commands.resource.rebuild import _claim_promotion
from hashell.stack.pengine import Role, WorkingSet, find_resource, schedule
from hashell.status.dashboard.board_builder import build_board
from hashell.workloads.paf.instance import Instance
from tests.shell.runningcib import let_run
from tests.workloads.paf.crashes import REASON

RESULTS = {"held": {"rc-code": "2", "exit-reason": REASON}, "standby": {"rc-code": "0"}, "primary": {"rc-code": "8"}}
DOWN = {"in_ccm": "false", "crmd": "offline", "join": "down", "expected": "down"}


@pytest.fixture
def build(hashell, cib_file: Path):
    """Return a function that writes a CIB with the states of node1, the last primary, and of node2 and node3."""

    def build(states: str, listed: str = "node1 node2 node3", scores: str = "1001 1000 990") -> etree._Element:
        assert (
            hashell(
                "-F", "--accept-risk=unfenced-data", "configure", "load", "update", "examples/postgresql-paf.crm"
            ).code
            == 0
        )
        assert hashell("-F", "configure", "primitive", "power", "stonith:fence_dummy").code == 0
        assert hashell("-F", "configure", "property", "stonith-enabled=true").code == 0
        for number, score in enumerate(scores.split(), 1):
            words = ("node", "attribute", f"node{number}", "set", "master-db-server", score)
            assert hashell("--accept-risk=outdated-replica", *words).code == 0
        let_run(cib_file, **{"db-server": "", "db-ip": ""})
        cib = etree.parse(cib_file).getroot()
        cib.find("configuration/crm_config").extend(build_section(f"{PREFIX}db-server", listed))
        etree.SubElement(cib.find("configuration/crm_config/*"), "nvpair", id="dc", name="dc-version", value=DC_VERSION)
        for entry, state in zip(cib.iterfind("status/node_state"), states.split(), strict=True):
            entry.find(".//lrm_rsc_op").attrib.update(RESULTS.get(state, {}))
            if state in ("down", "pending", "unprobed"):
                entry.remove(entry.find("lrm"))
            entry.attrib.update({"down": DOWN, "pending": DOWN | {"in_ccm": "true"}}.get(state, {}))
        cib_file.write_bytes(etree.tostring(cib))
        return cib

    return build


def decide(cib: etree._Element) -> WorkingSet:
    return schedule(cib, now=from_epoch(1700000000, 0)).working_set


def find_promoted(cib: etree._Element) -> list[str]:
    leaves = (leaf for top in decide(cib).resources for leaf in top.leaves())
    return [leaf.assigned_node.node.name for leaf in leaves if leaf.next_role == Role.PROMOTED]


@pytest.mark.parametrize(
    ("states", "promoted"),
    [
        ("down standby standby", ["node2"]),
        ("down held standby", []),
        ("down standby unprobed", []),
        ("down unprobed standby", []),
        ("down pending standby", []),
        ("held standby standby", []),
        ("stopped held held", ["node1"]),
        ("stopped held standby", ["node1"]),
    ],
)
def test_only_the_last_primary_is_promoted_while_a_current_replica_may_be_held(build, states, promoted):
    assert find_promoted(build(states)) == promoted


def test_held_former_primary_does_not_delay_the_last_one(build):
    assert find_promoted(build("held standby standby", "node2 node3", "1001 1001 1000")) == ["node2"]


def test_held_standby_that_is_not_listed_yet_may_have_commits(build):
    assert find_promoted(build("down held standby", "node1 node3")) == []


def record_held_stop(cib: etree._Element, node: str) -> None:
    """Replace a node's history with the controller's entry for a stop that has ended in a hold."""
    stop = Operation("db-server", "stop", call_id=9, result=OperationResult(0, ExecStatus.DONE, REASON))
    (history,) = cib.xpath("//node_state[@uname=$node]//lrm_resource[starts-with(@id, 'db-server')]", node=node)
    history[:] = record(stop, node, "test", AgentTraits())


def test_hold_counts_as_soon_as_a_stop_has_reported_it(build):
    cib = build("down stopped standby", "node1 node3")
    assert find_promoted(cib) == ["node3"]
    record_held_stop(cib, "node2")
    assert find_promoted(cib) == []


@pytest.mark.parametrize(
    ("is_probed", "is_idle", "has_primary", "steps"),
    [
        (False, True, True, ["refresh"]),
        (False, False, True, []),
        (False, True, False, []),
        (True, True, True, ["release"]),
    ],
)
def test_watcher_recovers_a_standby_only_after_a_probe(build, monkeypatch, is_probed, is_idle, has_primary, steps):
    cib = build("primary held standby", "node1 node3")
    if not is_probed:
        record_held_stop(cib, "node2")
    session, instance, taken = Mock(), Mock(id="db-server"), []
    session.cib.return_value = Cib(cib)
    session.connection.run.return_value = is_idle
    instance.is_running.return_value = False
    instance.check_primary.return_value = "" if has_primary else "no answer"
    monkeypatch.setattr(rebuild, "run_actions", lambda *_: taken.append("refresh"))
    monkeypatch.setattr(rebuild, "release_beside_primary", lambda *_: taken.append("release") or True)
    assert rebuild._review_hold(session, instance, "node2")
    assert taken == steps


def test_former_primary_is_not_promoted_right_after_a_switchover(build):
    assert find_promoted(build("standby held held", "node2 node1 node3")) == []


def test_list_begins_with_the_running_primary(build):
    cib = build("standby primary standby", scores="1000 1001 990")
    for state in cib.iterfind("status/node_state"):
        attributes = etree.SubElement(etree.SubElement(state, "transient_attributes"), "instance_attributes")
        etree.SubElement(attributes, "nvpair", id=state.get("uname"), name=VERSION_ATTRIBUTE, value=VERSION)
    (plan,) = decide(cib).replica_plans
    assert plan.wanted == "node2 node1 node3"


def test_former_primary_is_not_promoted_for_its_old_score(build):
    assert find_promoted(build("standby down held", "node2 node3", "1001 1001 1000")) == []


def test_probe_that_withholds_the_promotion_is_followed_by_another_transition(build):
    (plan,) = decide(build("down unprobed standby")).replica_plans
    assert plan.needs_review


@pytest.mark.parametrize(
    ("release", "is_lost", "is_kept"), [(VERSION, False, True), (None, False, False), (None, True, True)]
)
def test_list_is_deleted_only_beside_pacemaker(build, release, is_lost, is_kept):
    cib = build("primary standby standby")
    if is_lost:
        cib.find("status/node_state[@uname='node3']").attrib.update(DOWN | {"expected": "member"})
    for state, version in zip(cib.iterfind("status/node_state"), (VERSION, VERSION, release)):
        attributes = etree.SubElement(etree.SubElement(state, "transient_attributes"), "instance_attributes")
        if version:
            etree.SubElement(attributes, "nvpair", id=state.get("uname"), name=VERSION_ATTRIBUTE, value=version)
    (plan,) = decide(cib).replica_plans
    assert plan.wanted == ("node1 node2 node3" if is_kept else None)


@pytest.mark.parametrize("states", ["down held held", "down held standby"])
@pytest.mark.parametrize("words", ["status", "why db"])
def test_reports_name_the_last_primary(build, hashell, states, words):
    build(states)
    text = " ".join(hashell(*words.split()).out.split())
    assert "waits for the last primary, node1" in text
    assert "rebuild" not in text


@pytest.mark.parametrize("node", ["node2", "node3"])
def test_held_or_withheld_standby_can_be_promoted_by_force(build, node):
    cib = Cib(build("down held standby"))
    force_promotion(cib, "db", node)
    assert read_lists(cib.root) == {"db-server": node}


def find_forced_promotions(hashell) -> set[str]:
    return set(re.findall(r'"remedy": ?"(resource force-promote [^"]+)"', hashell("why", "db", "--output-as=json").out))


def let_guard_release(cib_file: Path, node: str) -> etree._Element:
    cib = etree.parse(cib_file).getroot()
    for entry in cib.iterfind(f"status/node_state[@uname='{node}']//lrm_rsc_op[@exit-reason]"):
        entry.attrib.update({"rc-code": "7", "exit-reason": ""})
    return cib


@pytest.mark.parametrize("node", ["node1", "node2", "node3"])
def test_why_names_a_command_that_ends_the_wait_after_a_crash_in_a_promotion(build, hashell, cib_file, node):
    """The promotion on node2 has crashed it, and the former primary is back."""
    assert find_promoted(build("held held standby", "node2 node3", "1001 1000 990")) == []
    (command,) = (each for each in find_forced_promotions(hashell) if each.endswith(node))
    assert hashell("-y", *command.split()).code == 0
    assert find_promoted(let_guard_release(cib_file, node)) == [node]


@pytest.mark.parametrize("states", ["down held standby", "held held standby", "stopped held held"])
def test_why_offers_no_force_while_the_last_primary_is_known(build, hashell, states):
    build(states)
    assert not find_forced_promotions(hashell)


def test_why_names_a_command_if_an_outdated_primary_has_disowned_the_current_replicas(build, hashell, cib_file):
    assert find_promoted(build("standby standby standby", "node2 node3", "1001 -1000 -1000")) == []
    (command,) = find_forced_promotions(hashell)
    assert hashell("-y", *command.split()).code == 0
    assert find_promoted(etree.parse(cib_file).getroot()) == ["node2"]


def test_held_former_primary_does_not_delay_the_winner_of_an_election(build):
    assert find_promoted(build("held standby standby", "node2 node3", "1001 1 1000")) == ["node3"]


def test_held_standby_delays_the_winner_of_an_election(build):
    assert find_promoted(build("standby standby held", "node2 node1", "1000 1 990")) == []


def test_outdated_standbys_stop_before_the_only_current_replica_is_promoted(build):
    """PAF would refuse the promotion if one of them reported a later position."""
    ws = decide(build("standby standby standby", "node2", "1000 1001 990"))
    (promotion,) = (each for each in ws.actions if each.task == "promote" and not each.optional and each.node)
    earlier, queue = set(), [promotion]
    while queue:
        found = {each.action for each in queue.pop().before} - earlier
        earlier |= found
        queue += found
    stops = (each for each in earlier if each.task == "stop" and each.node and each.rsc.next_node is None)
    assert {each.node.name for each in stops} == {"node1", "node3"}


@pytest.mark.parametrize("call", ["0", "9"], ids=["recovered", "just refused"])
def test_unlisted_standby_that_wins_the_election_keeps_running_and_can_be_promoted(build, hashell, cib_file, call):
    """It may have confirmed a commit before it was listed."""
    cib = build("down standby standby", "node2", "1001 1 1000")
    (entry,) = cib.iterfind("status/node_state[@uname='node2']//lrm_resource[@id='db-server']/lrm_rsc_op")
    entry.attrib.update({"operation": "start", "transition-key": entry.get("transition-key").replace(":7:", ":0:")})
    failure = {"id": "db-server_last_failure_0", "operation": "promote", "rc-code": "1", "call-id": call}
    etree.SubElement(entry.getparent(), entry.tag, {**entry.attrib, **failure})
    cib_file.write_bytes(etree.tostring(cib))
    assert "node3" in {leaf.next_node.name for leaf in find_resource(decide(cib), "db").leaves() if leaf.next_node}
    (command,) = find_forced_promotions(hashell)
    assert hashell("-y", *command.split()).code == 0
    assert find_promoted(etree.parse(cib_file).getroot()) == ["node3"]


def test_outdated_standbys_run_while_the_only_current_replica_is_away(build):
    leaves = (leaf for top in decide(build("down standby standby", "node1")).resources for leaf in top.leaves())
    assert sum(leaf.next_role == Role.UNPROMOTED for leaf in leaves) == 2


def test_force_is_refused_while_the_last_primary_runs(build):
    with pytest.raises(HashellError):
        force_promotion(Cib(build("standby held held")), "db", "node2")


@pytest.mark.parametrize(
    ("states", "listed", "fault", "claims"),
    [
        ("held held down", "node1 node2 node3", "", True),
        ("held held down", "node1 node2 node3", "no quorum", False),
        ("held held down", "node1 node2 node3", "was a standby", False),
        ("held pending down", "node1 node2 node3", "", False),
        ("held held down", "node2 node3", "", False),
        ("held primary down", "node1 node2", "", False),
    ],
)
def test_only_a_listed_primary_claims_the_promotion(build, tmp_path, states, listed, fault, claims):
    cib = Cib(build(states, listed))
    cib.root.set("have-quorum", "0" if fault == "no quorum" else "1")
    if fault == "was a standby":
        (tmp_path / "standby.signal").touch()
    _claim_promotion(cib, Instance.from_parameters("db-server", {"pgdata": str(tmp_path)}), "node1")
    assert read_lists(cib.root) == {"db-server": "node1" if claims else listed}


@pytest.mark.parametrize(
    ("states", "scores", "reported"),
    [
        ("primary standby standby", "1001 -1 1000", ["node2"]),
        ("primary standby standby", "1001 -1000 -1", ["node2", "node3"]),
        ("primary standby standby", "1001 1000 990", []),
        ("primary down standby", "1001 -1000 1000", []),
        ("down standby standby", "1001 -1000 1000", []),
    ],
)
def test_status_names_the_standbys_that_do_not_follow_a_primary(build, states, scores, reported) -> None:
    notices = build_board(build(states, scores=scores)).unpromotable
    assert [each.remedy for each in notices if each.node] == [f"resource rebuild db {node}" for node in reported]


@pytest.mark.parametrize("operation", ["start", "monitor"])
def test_standby_that_fails_for_the_name_of_another_node_needs_no_rebuild(build, hashell, cib_file, operation) -> None:
    cib = build("primary standby standby", scores="1001 -1000 1000")
    (entry,) = cib.iterfind("status/node_state[@uname='node2']//lrm_resource[@id='db-server']/lrm_rsc_op")
    entry.attrib.update({"operation": "start", "transition-key": entry.get("transition-key").replace(":7:", ":0:")})
    reason = """Parameter "primary_conninfo" MUST contain 'application_name=node2'. It is currently set to ''"""
    failure = {"id": "db-server_last_failure_0", "operation": operation, "rc-code": "2", "call-id": "9"}
    failure |= {"interval": "15000" if operation == "monitor" else "0", "exit-reason": reason}
    etree.SubElement(entry.getparent(), entry.tag, {**entry.attrib, **failure})
    cib_file.write_bytes(etree.tostring(cib))
    text = hashell("status").out
    assert "application_name" in text and "rebuild" not in text
