"""The passes keep to their phases, and a preview edits a CIB exactly as the DC does."""

from __future__ import annotations

from copy import deepcopy

import pytest
from lxml import etree

from hashell.model import scheduler_passes as shared
from hashell.model.result_codes import ExecStatus
from hashell.model.text.xml_format import parse
from hashell.model.values.dates import from_epoch
from hashell.prediction.plan import schedule_cib
from hashell.prediction.simulator import Request, Simulation
from hashell.stack.crmd.controller import Controller
from hashell.stack.crmd.effects import AttrdClearFailures, AttrdUpdate
from hashell.stack.crmd.options import Options
from hashell.stack.crmd.scheduler_client.orphan_bundles import Bundles
from hashell.stack.crmd.scheduler_client.passes import PASSES, DcDraft, Phase, prepare_input
from hashell.stack.effects import AskCib
from hashell.why.resources import CauseTracer

REMOTE = 'class="ocf" provider="pacemaker" type="remote"'
DUMMY = 'class="ocf" provider="pacemaker" type="Dummy"'
ADDRESS = 'class="ocf" provider="heartbeat" type="IPaddr2"'
ONLINE = 'in_ccm="5" crmd="5" join="member" expected="member"'
LOST = 'in_ccm="0" crmd="0" join="down" expected="member"'
NO_CONTROLLER = 'in_ccm="5" crmd="0" join="down" expected="member"'
STOPPED = '<meta_attributes id="m"><nvpair id="m-role" name="target-role" value="Stopped"/></meta_attributes>'


def entry(id: str, task: str, call: int = 1, rc: int = 0, status: int = 0, more: str = "") -> str:
    key = f"{call}:1:0:{'a' * 36}"
    return (
        f'<lrm_rsc_op id="{id}" operation="{task}" interval="0" call-id="{call}" rc-code="{rc}" op-status="{status}" '
        f'transition-key="{key}" transition-magic="{status}:{rc};{key}" {more}/>'
    )


def history(id: str, agent: str, entries: str = "") -> str:
    """Return an `<lrm_resource>`, by default of a started resource."""
    return f'<lrm_resource id="{id}" {agent}>{entries or entry(f"{id}_last_0", "start")}</lrm_resource>'


def build_cib(
    resources: str = "",
    *,
    n1: str = "",
    n2: str = "",
    r1: str = "",
    n2_state: str = ONLINE,
    attribute: str = "",
    has_fencing: bool = True,
) -> etree._Element:
    """Return a CIB with the histories of the DC n1, of n2 and of a remote node r1. `attribute` is set on n1."""
    pair = f'<nvpair id="a" name="{attribute}" value="1"/>' if attribute else ""
    attributes = f'<transient_attributes id="1"><instance_attributes id="i">{pair}</instance_attributes>'
    attributes += "</transient_attributes>"
    nodes = [("1", "n1", ONLINE, n1), ("2", "n2", n2_state, n2)]
    if r1:
        nodes.append(("r1", "r1", 'remote_node="true" in_ccm="true"', r1))
    states = "".join(
        f'<node_state id="{id}" uname="{name}" {state}><lrm id="{id}"><lrm_resources>{histories}</lrm_resources></lrm>'
        f"{attributes if name == 'n1' else ''}</node_state>"
        for id, name, state, histories in nodes
    )
    return parse(
        '<cib validate-with="pacemaker-3.9" admin_epoch="0" epoch="1" dc-uuid="1" have-quorum="true"><configuration>'
        f'<crm_config><cluster_property_set id="o"><nvpair id="o-f" name="stonith-enabled" value="{has_fencing}"/>'
        '</cluster_property_set></crm_config><nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>'
        f"<resources>{resources}</resources><constraints/></configuration><status>{states}</status></cib>"
    )


CONNECTION, SERVICE = f'<primitive id="r1" {REMOTE}/>', f'<primitive id="d" {DUMMY}/>'
UNANSWERED = entry("d_last_0", "monitor", rc=1, status=int(ExecStatus.NOT_CONNECTED))
DEPARTURE = entry("r1_last_0", "migrate_to", more='migrate_source="n1" migrate_target="n2"')
RESTARTING = entry("d_last_failure_0", "monitor", rc=1) + entry("d_last_0", "start", call=-1, rc=193, status=-1)

#: For each pass that needs only the CIB, a CIB that it changes.
CASES = {
    shared.drop_false_remotes: build_cib(n1=history("n2", REMOTE)),
    shared.hide_removed_remotes: build_cib(n2=history("gone", REMOTE), n2_state=LOST),
    shared.hide_unanswered_probes: build_cib(
        CONNECTION + SERVICE, n1=history("r1", REMOTE) + history("d", DUMMY), r1=history("d", DUMMY, UNANSWERED)
    ),
    shared.end_abandoned_migrations: build_cib(CONNECTION, n1=history("r1", REMOTE, DEPARTURE), n2_state=LOST),
    shared.postpone_disconnections: build_cib(
        f'<primitive id="r1" {REMOTE}>{STOPPED}</primitive>{SERVICE}',
        n2=history("r1", REMOTE),
        r1=history("d", DUMMY),
        n2_state=LOST,
    ),
    shared.drop_orphan_failures: build_cib(attribute="fail-count-gone#start_0"),
    shared.mark_lost_controllers: build_cib(n2_state=NO_CONTROLLER, has_fencing=False),
    shared.hide_recovered_failures: build_cib(SERVICE, n1=history("d", DUMMY, RESTARTING)),
    shared.apply_lease_policy: build_cib(
        f'<primitive id="ip" {ADDRESS}/>', n1=history("ip", ADDRESS), n2=history("ip", ADDRESS), n2_state=LOST
    ),
}
each_shared_pass = pytest.mark.parametrize(
    "correct", [*shared.STALE_STATUS_PASSES, *shared.RECOVERY_PASSES], ids=lambda correct: correct.__name__
)


def build_draft(cib: etree._Element) -> DcDraft:
    """Return the draft of the DC n1 for a copy of `cib`, when its membership is the one that `cib` records."""
    dc = Controller(1, "n1", lambda: (0, 0), lambda: "a" * 36)
    dc.ctx.have_quorum = True
    dc.ctx.options = Options(stonith_enabled=cib.find(".//nvpair[@id='o-f']").get("value") == "True")
    for state in cib.iterfind("status/node_state"):
        if state.get("remote_node"):
            dc.ctx.remotes.heard(state.get("uname"), 0.0, here=True)
        else:
            peer = dc.ctx.peers.ensure(state.get("uname"), int(state.get("id")))
            peer.member, peer.online = state.get("in_ccm") != "0", state.get("crmd") != "0"
    dc.ctx.out.clear()
    return DcDraft(deepcopy(cib), dc.te, dc.fencing, dc.standing.expected, Bundles())


@each_shared_pass
def test_preview_and_dc_prepare_the_same_input(correct) -> None:
    draft, preview = build_draft(CASES[correct]), deepcopy(CASES[correct])
    prepare_input(draft)
    assert shared.prepare_preview(preview).membership == draft.membership
    assert etree.tostring(preview) == etree.tostring(draft.cib)


@each_shared_pass
def test_input_differs_without_the_pass(correct, monkeypatch: pytest.MonkeyPatch) -> None:
    complete, partial = build_draft(CASES[correct]), build_draft(CASES[correct])
    prepare_input(complete)
    monkeypatch.setitem(PASSES, Phase.CORRECT, tuple(run for run in PASSES[Phase.CORRECT] if run is not correct))
    prepare_input(partial)
    assert etree.tostring(complete.cib) != etree.tostring(partial.cib)


@each_shared_pass
def test_corrections_emit_nothing_and_reads_change_nothing(correct) -> None:
    draft = build_draft(CASES[correct])
    for run in PASSES[Phase.CORRECT]:
        run(draft)
    assert not draft.ctx.out
    for run in PASSES[Phase.WRITE]:
        run(draft)
    finished = etree.tostring(draft.cib)
    for run in PASSES[Phase.READ]:
        run(draft)
    assert etree.tostring(draft.cib) == finished


def test_writes_wait_for_their_phase_and_follow_the_order_of_the_corrections() -> None:
    never_joined = 'in_ccm="0" crmd="0" join="down"'
    cib = build_cib(n1=history("n2", REMOTE), n2_state=never_joined, attribute="fail-count-gone#start_0")
    etree.SubElement(cib.find(".//instance_attributes"), "nvpair", id="s", name="shutdown", value="9")
    draft = build_draft(cib)
    for run in PASSES[Phase.CORRECT]:
        run(draft)
    assert not draft.ctx.out
    for run in PASSES[Phase.WRITE]:
        run(draft)
    writes = [each for each in draft.ctx.out if isinstance(each, AskCib | AttrdClearFailures | AttrdUpdate)]
    kinds = [each.op if isinstance(each, AskCib) else type(each) for each in writes]
    assert kinds == ["cib_delete", AttrdClearFailures, AttrdUpdate, "cib_modify"]


def simulate_live_cluster(cib: etree._Element):
    simulation = Simulation(cib, Request(schedule=True, quiet=True, silent=()), from_epoch(0), lambda _: None)
    simulation.status()
    return simulation.decide().working_set


@pytest.mark.parametrize(
    "preview",
    [lambda cib: schedule_cib(cib).working_set, lambda cib: CauseTracer(cib).ws, simulate_live_cluster],
    ids=["plan", "why", "simulate"],
)
def test_preview_sees_no_second_instance_behind_an_unanswered_probe(preview) -> None:
    cib = CASES[shared.hide_unanswered_probes]
    assert "multiple" in {message.kind for message in schedule_cib(cib, None).messages}
    assert "multiple" not in {message.kind for message in preview(deepcopy(cib)).messages}
