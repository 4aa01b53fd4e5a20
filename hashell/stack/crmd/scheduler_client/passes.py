"""The table of passes that turn the DC's copy of the CIB into the scheduler input.

The passes that need only the CIB are in `hashell/model/scheduler_passes.py`, so that previews run them too.
"""

from __future__ import annotations

from collections.abc import Callable
from enum import Enum, auto
from functools import partial

from lxml import etree

from hashell.model.cib.document import CallOption
from hashell.model.events import EventId
from hashell.model.fencing_lease_policy.unclean_nodes import is_member
from hashell.model.operation.duplicates import Duplicate, find_duplicates, read_duplicates
from hashell.model.query import CibQuery
from hashell.model.scheduler_passes import RECOVERY_PASSES, STALE_STATUS_PASSES, Draft, Membership
from hashell.model.text.xml_format import xpath_literal
from hashell.model.values.ids import base_name
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.effects import AttrdClearFailures, AttrdUpdate
from hashell.stack.crmd.failover.presumed_starts import PresumedStarts
from hashell.stack.crmd.fencing.requests import Fencing
from hashell.stack.crmd.scheduler_client.failed_probes import FailedProbes
from hashell.stack.crmd.scheduler_client.orphan_bundles import Bundles
from hashell.stack.crmd.transition.engine import TransitionEngine
from hashell.stack.wire.access.permission_rules import SHUTDOWN


class Phase(Enum):
    """What a pass may do. The phases run in this order."""

    CORRECT = auto()  #: edit the copy, and note what to write, but emit no effect
    WRITE = auto()  #: update the live CIB and the attributes, and put new records into the copy too
    READ = auto()  #: take facts for the transition from the finished input, without changing it


class DcDraft(Draft):
    """The DC's draft, with the parts of the controller that its passes consult and update."""

    def __init__(
        self, cib: etree._Element, te: TransitionEngine, fencing: Fencing, presumed: PresumedStarts, bundles: Bundles
    ) -> None:
        self.ctx = ctx = te.ctx
        super().__init__(cib, ctx.input_preparer, has_fencing=ctx.options.stonith_enabled)
        self.te, self.fencing, self.presumed, self.bundles = te, fencing, presumed, bundles
        self.duplicates: list[Duplicate] = []
        self.failed_probes = FailedProbes()
        self.deferred: list[Callable[[], object]] = []

    def defer(self, write: Callable[..., object], *arguments: object) -> None:
        """Have the write phase call `write`, after the calls that were deferred earlier."""
        self.deferred.append(partial(write, *arguments))


def prepare_input(draft: DcDraft) -> None:
    """Run all passes, which turn `draft.cib` into the scheduler input in place."""
    for phase in Phase:
        for run in PASSES[phase]:
            run(draft)


def add_quorum(draft: DcDraft) -> None:
    """Add the DC's id and its view of the quorum."""
    ctx, cib = draft.ctx, draft.cib
    cib.set("dc-uuid", str(ctx.node_id))
    cib.set("have-quorum", "true" if ctx.have_quorum else "false")
    if ctx.had_quorum and not ctx.have_quorum:
        cib.set("no-quorum-panic", "1")


def note_membership(draft: DcDraft) -> None:
    """Give the later passes the DC's own view of the nodes, which can be newer than the CIB."""
    ctx = draft.ctx
    ctx.remotes.read(draft.cib)
    states = draft.cib.findall("status/node_state")
    ids = (state.get("id", "") for state in states)
    names = (state.get("uname", "").lower() for state in states)
    draft.membership = Membership(
        cluster_nodes={peer.name.lower() for peer in ctx.peers.all()},
        active={name.lower() for name in ctx.peers.active_names()},
        inactive_ids={id for id in ids if (peer := ctx.peers.by_id(id)) is not None and not peer.active},
        connected={name for name in names if (remote := ctx.remote(name)) is not None and remote.here},
    )
    draft.silent, draft.returning = ctx.expired_lease_node_ids, ctx.peers.list_returning()


def drop_unrequested_shutdowns(draft: DcDraft) -> None:
    """Clear the `shutdown` attribute of each active node whose controller has not requested a shutdown.

    Such a value is stale or was set manually. It would make the DC stop the node's controller, and the node's
    supervisor would then just restart that controller.
    """
    ctx, cib = draft.ctx, draft.cib
    for pair in cib.iterfind(f"status/node_state/transient_attributes/*/nvpair[@name='{SHUTDOWN}']"):
        state = next(pair.iterancestors("node_state"))
        peer = ctx.peers.get(state.get("uname", ""))
        if peer is None or not peer.active or peer.leaving or pair.get("value") == "0":
            continue
        pair.set("value", "0")
        draft.defer(_clear_shutdown, ctx, peer.name)


def _clear_shutdown(ctx: Context, node: str) -> None:
    ctx.log("warning", f"clearing the shutdown attribute of {node}: the node did not request shutdown")
    ctx.emit(AttrdUpdate(node, ((SHUTDOWN, None),)))


def correct_unproven_departures(draft: DcDraft) -> None:
    """Keep the scheduler from taking an absent node for cleanly stopped unless it is recorded as down.

    The scheduler does so if the node has the `shutdown` attribute, which is only a request. It also does so if the
    `<node_state>` lacks `expected`, because the node has never completed a join. Both the input and the live CIB are
    corrected.
    """
    ctx, cib = draft.ctx, draft.cib
    for state in cib.findall("status/node_state"):
        peer = ctx.peers.by_id(state.get("id", ""))
        if peer is None or peer.online or state.get("expected") == "down":
            continue
        path = f"/cib/status/node_state[@id='{peer.node_id}']"
        request = f"transient_attributes/*/nvpair[@name='{SHUTDOWN}']"
        for pair in state.iterfind(request):
            if pair.get("value") != "0":
                pair.set("value", "0")
                draft.defer(ctx.cib, "cib_delete", f"{path}/{request}", None, CallOption.XPATH | CallOption.MULTIPLE)
        # The scheduler fences a node without `in_ccm`, whose entry only an attribute manager has written.
        if peer.member or state.get("expected") is not None or state.get("in_ccm") is None:
            continue
        if state.find("lrm") is not None:
            state.set("expected", "member")
            update = etree.Element("node_state", id=str(peer.node_id), expected="member")
            draft.defer(ctx.cib, "cib_modify", f"{path}[not(@expected)]", update, CallOption.XPATH)
        elif (status := state.getparent()) is not None:
            status.remove(state)  # the node is unseen again, so `startup-fencing` decides
            draft.defer(ctx.cib, "cib_delete", f"{path}[not(@expected)][not(lrm)]", None, CallOption.XPATH)


def apply_membership(draft: DcDraft) -> None:
    """Mark nodes outside the DC's current membership as offline in the scheduler input.

    The CIB manager may merge with another partition before the controller learns of it. The scheduler would then plan
    actions for nodes that have not joined, such as stopping the majority's resources for lack of quorum.
    """
    ctx, cib = draft.ctx, draft.cib
    for state in filter(is_member, cib.iterfind("status/node_state")):
        peer = ctx.peers.by_id(state.get("id", ""))
        if peer is not None and not peer.member:
            state.attrib.update({"in_ccm": "0", "crmd": "0"})


def add_membership_times(draft: DcDraft) -> None:
    """Tell the scheduler since when a node without a controller is a member, which `node-pending-timeout` needs.

    Under an older feature set, the CIB has only a flag. A node whose controller has left has the time 1, and no limit.
    """
    ctx, cib = draft.ctx, draft.cib
    if not (ctx.options.node_pending_timeout and ctx.options.stonith_enabled):
        return
    for state in cib.iterfind("status/node_state[@in_ccm='true']"):
        peer = ctx.peers.by_id(state.get("id", ""))
        if peer is not None and not peer.online and peer.when_member > 1:
            state.set("in_ccm", str(peer.when_member))


def limit_connection_attempts(draft: DcDraft) -> None:
    """Add the bans of the connection rounds, and a `<node_state>` for each new remote node."""
    for state in draft.te.connection_rounds.prepare_input(draft.cib):
        draft.defer(draft.ctx.cib, "cib_modify", "status", state, CallOption.CAN_CREATE)


def list_duplicates(ctx: Context, cib: etree._Element) -> list[Duplicate]:
    """Return the resources that several nodes report as active in a scheduler input."""
    names = (state.get("uname", "") for state in cib.iterfind("status/node_state"))
    disconnected = [name for name in names if (remote := ctx.remote(name)) is not None and not remote.here]
    return list(find_duplicates(cib, int(ctx.epoch), disconnected))


def record_duplicates(ctx: Context, cib: etree._Element, duplicates: list[Duplicate]) -> None:
    """Log and record those of the `duplicates` that are new to the CIB, and delete the records of deleted resources.

    The record is needed because the resource's recovery erases the evidence.
    """
    known = {record.resource: record for record in read_duplicates(cib)}
    for found in duplicates:
        if found.resource in known and set(found.evidence) <= set(known[found.resource].evidence):
            continue
        nodes = " ".join(found.nodes)
        event = EventId.ACTIVE_TWICE.create(resource=found.resource, nodes=nodes)
        ctx.log("error", f"{found.resource} is active on several nodes, which may damage its data: {nodes}", event)
        ctx.cib("cib_modify", "status", found.build_status(), CallOption.CAN_CREATE)
    configured = {each.get("id") for each in CibQuery(cib).primitives()} if known else set()
    for record in known.values():
        if base_name(record.resource) not in configured:
            ctx.cib("cib_delete", record.path, None, CallOption.XPATH)


def note_reports(draft: DcDraft) -> None:
    """Note the duplicates and failed probes that the nodes report, before the remaining passes hide histories."""
    ctx = draft.ctx
    draft.duplicates = list_duplicates(ctx, draft.cib)
    if not ctx.have_quorum:
        draft.failed_probes = FailedProbes.of(draft.cib, is_frozen=ctx.options.no_quorum_policy == "freeze")


def release_elections(draft: DcDraft) -> None:
    """Let the clones that elect their primary fail over from the nodes whose lease and fencing hold have ended."""
    draft.preparer.release(draft.cib, draft.te.fencing_hold.list_overdue())


def delete_false_remotes(draft: DcDraft) -> None:
    for name in draft.false_remotes:
        path = f"//lrm_resource[@id={xpath_literal(name)} and @type='remote']"
        draft.ctx.cib("cib_delete", path, None, CallOption.XPATH | CallOption.MULTIPLE)


def clear_orphan_failures(draft: DcDraft) -> None:
    ctx = draft.ctx
    for node, resource in draft.orphan_failures:
        ctx.log("notice", f"clearing the failures of deleted resource {resource} on {node}")
        ctx.emit(AttrdClearFailures(node, resource, remote=ctx.remote(node) is not None))


def write_deferred(draft: DcDraft) -> None:
    for write in draft.deferred:
        write()


def record_takeovers(draft: DcDraft) -> None:
    """In a cluster with Pacemaker nodes, delete a lost node's history of resources that already failed over.

    hashell may recover a resource before fencing, once the lost node's fencing lease has expired. A later Pacemaker DC
    would not know that, and would move the resource because of the stale history.
    """
    for node, resource in draft.taken_over if not draft.ctx.peers.all_support_plans() else ():
        path = f"//node_state[@id={xpath_literal(node)}]/lrm/lrm_resources/lrm_resource[@id={xpath_literal(resource)}]"
        draft.ctx.cib("cib_delete", path, None, CallOption.XPATH)


def read_maintenance(draft: DcDraft) -> None:
    """Tell the fencing which nodes have a maintenance attribute of any value."""
    places = ("configuration/nodes/node", "status/node_state/transient_attributes")
    query = CibQuery(draft.cib)
    owners = (owner for place in places for owner in draft.cib.iterfind(place))
    marked = (owner for owner in owners if "maintenance" in query.attributes(owner, "instance_attributes"))
    draft.fencing.resting = {next(owner.iterancestors("node_state"), owner).get("uname", "") for owner in marked}


def read_holds(draft: DcDraft) -> None:
    for rule in draft.te.holds:
        rule.read(draft.cib)


#: Every pass, in the order in which it runs. Each sees the edits of those above it.
PASSES: dict[Phase, tuple[Callable[[DcDraft], object], ...]] = {
    Phase.CORRECT: (
        add_quorum,
        note_membership,
        lambda draft: draft.bundles.keep(draft.cib),
        lambda draft: draft.te.slow_remotes.hide(draft.cib),
        *STALE_STATUS_PASSES,
        drop_unrequested_shutdowns,
        correct_unproven_departures,
        apply_membership,
        add_membership_times,
        limit_connection_attempts,
        note_reports,
        lambda draft: draft.presumed.mark(draft.cib),
        *RECOVERY_PASSES,
        release_elections,
    ),
    Phase.WRITE: (
        delete_false_remotes,
        clear_orphan_failures,
        write_deferred,
        lambda draft: draft.te.replicas.prepare_input(draft.cib),
        lambda draft: record_duplicates(draft.ctx, draft.cib, draft.duplicates),
        record_takeovers,
        lambda draft: draft.te.unreported.read(draft.cib),
    ),
    Phase.READ: (read_maintenance, lambda draft: draft.te.counts.record_existing(draft.cib), read_holds),
}
