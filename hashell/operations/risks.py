"""The risks of a change, which every front end shows before it makes the change."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from contextlib import closing, suppress
from copy import deepcopy
from typing import TYPE_CHECKING

from lxml import etree

from hashell.authoring.deletion_checks import deleted_resources
from hashell.authoring.diagnostics import RecordOverridden
from hashell.authoring.record_keeping import describe_outdated_promotion
from hashell.client.cib_commands import is_acl_filtered
from hashell.client.connection import Connection
from hashell.client.diagnostics import Warned
from hashell.client.sources import LiveSource, Source
from hashell.deploy.corosync.stale_start import DECLINE, WAIT_FOR_ALL, describe_stale_start, find_exposed_replicas
from hashell.grammar.editable_cib import Cib
from hashell.model.cib.hidden_parts import Hidden, read_hidden
from hashell.model.cib.node_kinds import NodeKind, RemoteNode, has_remote_node_in_maintenance, remote_nodes
from hashell.model.data_records import list_outdated
from hashell.model.diagnostics import HashellError
from hashell.model.fencing_lease_policy.unclean_nodes import is_member
from hashell.model.hazards import Hazard
from hashell.model.hints import Advice, Remedy
from hashell.model.operation.history import was_active
from hashell.model.query import CibQuery
from hashell.model.quorum.start_alone import read_policy
from hashell.model.quorum.survivor_record import Mode
from hashell.model.text.xml_format import xpath_literal
from hashell.model.values.durations import interval_ms
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import is_true
from hashell.model.values.scores import INFINITY, score
from hashell.model.workloads import profile_of
from hashell.operations.configuration_risks import find_configuration_risks
from hashell.operations.deletions import build_stopping_cib, plan_stops
from hashell.operations.goals import Goal, explain_unmet_goal, find_unmet_goals
from hashell.operations.harm import Harm, Risk
from hashell.operations.node_loss import request_shutdown
from hashell.operations.switchover import find_unready_successors
from hashell.operations.timing import find_timing_risks
from hashell.prediction.cleanup import members, plan_after_cleanup
from hashell.prediction.impact import format_name_list
from hashell.prediction.outages import (
    describe_disconnect_risk,
    describe_partition_risk,
    find_unmanaged_on,
    predict_maintenance_end,
    predict_outage,
    predict_standby_outage,
)
from hashell.prediction.plan import plan_of
from hashell.status.membership.absent_nodes import Membership

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.grammar.agent_metadata import AgentDirectory

# The options that make the cluster, a node or a resource unmanaged, with the value that does so.
_UNMANAGED_WHEN = {"maintenance-mode": True, "maintenance": True, "is-managed": False}
# The scheduled changes that interrupt a resource without moving it.
_STOP_VERBS = {"Stop": "stops", "Restart": "restarts"}
_UNIT_CLASSES = ("systemd", "service", "lsb")
_NODE_MODES = ("standby", "maintenance")
#: Seconds for the tests on a host, as in `cluster health`.
_HOST_SECONDS = 15.0


def find_risks(
    before: _Element,
    after: _Element,
    source: Source | None,
    *,
    named: Collection[str] = (),
    outage: bool = False,
    is_recovery: bool = False,
    with_hosts: bool = True,
) -> list[Risk]:
    """Return the risks of changing the CIB of the cluster `source` from `before` to `after`.

    `named` lists the resources that the user asked to stop, which need no announcement. With `outage`, it is also a
    risk that a running resource is left without a node.
    """
    risks = find_commit_risks(before, after, source, is_recovery=is_recovery, with_hosts=with_hosts)
    try:
        if outage and (words := predict_outage(before, after).words()):
            risks.append(Risk(Harm.OUTAGE, words, question=f"{words[:1].upper()}{words[1:]}"))
        is_visible = not is_acl_filtered(before) and read_hidden(before) is not Hidden.STATE
        if is_visible and not any(risk.harm is Harm.DEFERRED for risk in risks):
            risks += _find_stops(before, after, named)
    except HashellError as error:  # the change may be the one that repairs the configuration
        risks.append(_describe_failed_prediction(error))
    return list(dict.fromkeys(risks))


def find_commit_risks(
    before: _Element,
    after: _Element,
    source: Source | None,
    agents: AgentDirectory | None = None,
    *,
    may_log_in: bool = False,
    is_recovery: bool = False,
    with_hosts: bool = True,
) -> list[Risk]:
    """Return the risks that every commit announces: those that its plan of actions does not show.

    `agents` is as for `find_hazards`, and `may_log_in` as for `find_host_risks`. A change that `is_recovery`, such
    as a fencing, does not wait for the replicas' answers. The hosts' settings count only `with_hosts`.
    """
    risks = [*find_configuration_risks(before, after, agents), *find_address_risks(before, after, source)]
    risks += _find_stale_starts(before, after, source)
    risks += find_timing_risks(before, after, source, with_hosts=with_hosts)
    try:
        risks += find_maintenance_risks(before, after)
        risks += _find_deletion_effects(before, after)
        if not any(isinstance(risk.warning, RecordOverridden) for risk in risks):
            risks += _find_outdated_promotions(before, after)
        if not is_acl_filtered(before):
            risks += find_host_risks(before, after, source, may_log_in=may_log_in) if with_hosts else ()
            risks += find_unfit_targets(before, after, source)
            risks += () if is_recovery else find_unready_successors(before, after, source)
    except HashellError as error:  # the change may be the one that repairs the configuration
        risks.append(_describe_failed_prediction(error))
    return risks


def _find_stale_starts(before: _Element, after: _Element, source: Source | None) -> Iterator[Risk]:
    """Yield the announcement that a commit is going to set wait_for_all."""
    if isinstance(source, LiveSource) and (found := find_exposed_replicas(before, after, source)):
        resources, conf = found
        if not conf.get(WAIT_FOR_ALL):
            message = f"this change sets wait_for_all, because otherwise {describe_stale_start(resources)}; {DECLINE}"
            yield Risk(Harm.STALE_START, message)


def _describe_failed_prediction(error: HashellError) -> Risk:
    return Risk(Harm.STOP, f"cannot predict which resources will stop: {error.diagnostics[0].text()}")


def _find_deletion_effects(before: _Element, after: _Element) -> Iterator[Risk]:
    """Yield the resources that stop along with the deleted ones, and the deleted ones that cannot be stopped first."""
    stops = plan_stops(before, after)
    if stops.stoppable:
        yield from _find_stops(before, build_stopping_cib(before, stops.stoppable), deleted_resources(before, after))
    if stops.stuck:
        yield Risk(
            Harm.DEFERRED,
            f"{format_name_list(stops.stuck)} cannot be stopped before the deletion (unmanaged or blocked), "
            "and may keep running, or be stopped in the wrong order",
            Advice("see `why {}`", stops.stuck[0]),
        )


def _find_outdated_promotions(before: _Element, after: _Element) -> Iterator[Risk]:
    """Yield a risk for each replica that a change gets promoted, although its agent has recorded that it is outdated.

    A constraint for the promoted role can outweigh a negative promotion score.
    """
    from hashell.prediction.resulting_cib import cib_after_transition
    from hashell.status.dashboard.board_builder import build_board

    # The scheduler need not run for the nodes that no score can promote.
    outdated = list_outdated(after)
    barred = {(each.resource, each.key.node) for each in outdated if score(each.value) == -INFINITY}
    records = {
        (each.resource, each.key.node): each for each in outdated if (each.resource, each.key.node) not in barred
    }
    if not records or before.find("status/node_state/lrm") is None or is_acl_filtered(before):
        return

    def list_promoted(cib: _Element) -> set[tuple[str, str]]:
        views = build_board(cib_after_transition(cib)).resources
        promoted = (view for view in views if view.kind == "primitive" and view.role == "Promoted")
        return {(base_name(view.id), node) for view in promoted for node in view.nodes} & records.keys()

    if promoted := list_promoted(after):
        for place in sorted(promoted - list_promoted(before)):
            yield Risk.of_data_loss(describe_outdated_promotion(before, records[place]))


def find_host_risks(before: _Element, after: _Element, source: Source | None, *, may_log_in: bool) -> Iterator[Risk]:
    """Yield a hazard for each unsafe host setting that a change makes relevant. Raises HashellError.

    These are a start at boot, and NFS or Samba settings that lose data. A host that cannot be inspected within five
    seconds gives only a warning. So does each other host without `may_log_in`. Embedded nodes are not checked, because
    they share one host.
    """
    if not isinstance(source, LiveSource) or source.settings.embedded:
        return
    if not (summary := _summarize_host_needs(after)) or summary == _summarize_host_needs(before):
        return
    from hashell.health.readiness import inspect_new_hazards

    for check in inspect_new_hazards(before, after, source.settings, may_log_in=may_log_in):
        warning = Warned(message=check.message, hint=check.advice)
        harm = Harm.DATA_LOSS if check.hazard else Harm.STOP
        yield Risk(harm, check.message, check.advice, warning=warning, hazard=check.hazard)


def _summarize_host_needs(cib: _Element) -> list[object]:
    """Return all that decides which hosts need which test, so that most commits need not run the scheduler."""
    query = CibQuery(cib)
    found: list[object] = []
    for primitive in query.primitives():
        agent = query.agent(primitive)
        if agent.klass in _UNIT_CLASSES or agent.type == "Filesystem" or profile_of(agent).grants_delegations:
            top = Cib.top_of(primitive)
            is_managed = query.meta(primitive).flag("is-managed", default=True)
            directories = query.parameters(primitive).possible("directory")
            found.append((agent, directories, is_managed, top.get("id"), top.tag, query.is_promotable(top)))
    if not found:
        return []
    rules = (*cib.iterfind("configuration/constraints/*"), *cib.iterfind("configuration/tags/*"))
    lasting = (each for each in rules if not each.get("id", "").startswith("cli-"))
    pairs = (pair for pair in cib.iterfind("configuration/nodes//nvpair") if pair.get("name") not in _NODE_MODES)
    attributes = [(pair.get("name"), pair.get("value")) for pair in pairs]
    constraints = [etree.tostring(each, with_tail=False) for each in lasting]
    return [found, constraints, attributes, Cib(cib).node_names(), query.is_enabled("symmetric-cluster")]


def find_unfit_targets(before: _Element, after: _Element, source: Source | None) -> Iterator[Risk]:
    """Yield a hazard for each thing that a guest lacks on the node to which a change moves it. Raises HashellError.

    A failed migration reboots the guest. A node that cannot be inspected, as without root, gives only a note.
    """
    if not isinstance(source, LiveSource) or not (moves := _list_guest_moves(after)):
        return
    if not (moves := moves - _list_guest_moves(before)):
        return
    from hashell.health.context import Context, Scope
    from hashell.health.host_checks import inspect_hosts
    from hashell.health.results import State

    with closing(Connection(place=lambda: source)) as connection:
        context = Context(connection, Scope(peers=False))
        access = context.connect(sorted({node for _, node in moves}), _HOST_SECONDS)
        checks = inspect_hosts(context, access, {guest for guest, _ in moves})
    for check in checks:
        if check.excludes_node and (check.resource, check.node) in moves:
            message = f"{check.message}, so its move will fail, and {check.resource} will be shut down or rebooted"
            yield Risk(Harm.DATA_LOSS, message, Advice("before the move, ") + check.advice, hazard=Hazard.UNFIT_TARGET)
        elif check.state is State.UNKNOWN:
            yield Risk(Harm.STOP, f"the target of a guest's move is unchecked: {check.message}")


def _list_guest_moves(cib: _Element) -> set[tuple[str, str]]:
    """Return each running guest that the scheduler would move, with its target node."""
    query = CibQuery(cib)
    guests = {each.get("id") for each in query.primitives() if profile_of(query.agent(each)).guest_parameter}
    changes = plan_of(cib).possible if guests else []
    moves = ((base_name(each.id), each.target) for each in changes if each.kind in ("Migrate", "Move"))
    return {(guest, node) for guest, node in moves if guest in guests}


def find_fencing_risks(verb: str, node: str, before: _Element, after: _Element) -> Iterator[Risk]:
    """Yield the risks of the action `fence` or `confirm`: the loss of quorum or services, or a second start."""
    if verb == "confirm":
        if unknown := describe_partition_risk(before, [node], "its services may run twice"):
            yield Risk(Harm.DUPLICATE, unknown)
    elif Cib(before).member_names() == [node]:
        yield Risk(Harm.OUTAGE, "no node is left for any service")
    else:
        with suppress(HashellError):  # `find_risks` reports a CIB that the scheduler rejects
            if words := describe_partition_risk(before, [node]) or predict_outage(before, after, [node]).words():
                yield Risk(Harm.OUTAGE, words)


def _find_stops(before: _Element, after: _Element, named: Collection[str]) -> Iterator[Risk]:
    if before.find("status/node_state/lrm/lrm_resources/lrm_resource") is None:  # nothing can be running
        return
    expected = {member for name in named for member in members(before, name)}

    def list_stops(cib: _Element) -> list[tuple[str, str]]:
        changes = (each for each in plan_after_cleanup(cib).possible if base_name(each.id) not in expected)
        return [(each.kind, f"{base_name(each.id)} on {each.origin}") for each in changes if each.kind in _STOP_VERBS]

    if stops := list_stops(after):
        anyway = set(list_stops(before))
        for kind, verb in _STOP_VERBS.items():
            if caused := [stop[1] for stop in stops if stop[0] == kind and stop not in anyway]:
                yield Risk(Harm.STOP, f"this change {verb} {format_name_list(caused)}")


def find_missed_goals(action: str, after: _Element, goals: Collection[Goal]) -> Iterator[Risk]:
    """Yield a risk if the scheduler's plan for the changed CIB `after` does not reach the goals of an action."""
    from hashell.prediction.resulting_cib import cib_after_transition
    from hashell.status.dashboard.board_builder import build_board

    if not goals or is_acl_filtered(after) or read_hidden(after) >= Hidden.SETTINGS:
        return
    with suppress(HashellError):  # `find_risks` reports a CIB that the scheduler rejects
        result = cib_after_transition(after)
        unmet = find_unmet_goals(Cib(result), build_board(result), goals)
        if missed := next((each for each in unmet if not each.is_pending), None):
            message = f"{action} is predicted to fail; after it, {explain_unmet_goal(Cib(result), missed)}"
            yield Risk(Harm.FUTILE, f"the {message}", question=f"The {message}")


def find_maintenance_risks(before: _Element, after: _Element) -> Iterator[Risk]:
    """Yield the risks of a change that ends maintenance, which may be all that holds back a stop or a fencing.

    Stopping a remote node's connection resource counts as such a change, because it ends that node's maintenance.
    """
    if harm := describe_disconnect_risk(before, after):
        yield Risk(
            Harm.DUPLICATE,
            harm,
            "end the remote node's maintenance first, with `node ready NODE`",
            hazard=Hazard.DOUBLE_START,
        )
    is_quorate = before.get("have-quorum") != "0"
    states = before.iterfind("status/node_state")
    is_whole = is_quorate and all(is_member(state) and state.get("crmd") != "0" for state in states)
    is_whole = is_whole and not has_remote_node_in_maintenance(before)
    if is_whole and not _find_unmanaging(before):
        return
    freed, later = predict_maintenance_end(before, after), "" if is_quorate else " once there is quorum"
    if {name for name, _ in _find_unmanaging(before) - _find_unmanaging(after)} == {"is-managed"}:
        cause, when, during = "resuming management", "they are managed again", "while they were unmanaged"
    else:
        cause, when, during = "the end of maintenance", "their maintenance ends", "during maintenance"
    if freed.stopped and not is_quorate:
        harm = f"services would stop when {when}"
        yield Risk(Harm.OUTAGE, f"there is no quorum: {harm}", question=f"There is no quorum: {harm}")
    elif freed.stopped:
        yield Risk(Harm.DEFERRED, f"{cause} stops {format_name_list(list(freed.stopped))}")
    if freed.fenced and is_whole:
        yield Risk(Harm.DEFERRED, f"{cause} gets {' '.join(freed.fenced)} fenced")
    elif freed.fenced:
        level = "cluster" if Cib(before).remote_node(freed.fenced[0]) is None else "resource"
        yield Risk(
            Harm.OUTAGE,
            f"{' '.join(freed.fenced)} would be fenced{later}, as services were left running there {during}; "
            f"run `{Remedy(f'{level} start', freed.fenced[0])}` first to avoid the fencing",
        )
    if freed.doubled:
        yield Risk(
            Harm.DUPLICATE,
            f"{' '.join(freed.doubled)} would be started{later}, and may still run on an absent node that has not "
            "been fenced; two running copies can corrupt data",
            "start the absent node first, or make sure that it is off and run `node clearstate NODE`",
            hazard=Hazard.DOUBLE_START,
        )


def _find_unmanaging(cib: _Element) -> set[tuple[str, str]]:
    """Return (name, id) of each option that makes a part of the cluster unmanaged, without running the scheduler."""
    pairs = ((pair.get("name", ""), pair) for pair in cib.iter("nvpair"))
    return {
        (name, pair.get("id", "")) for name, pair in pairs if is_true(pair.get("value")) is _UNMANAGED_WHEN.get(name)
    }


def find_address_risks(before: _Element, after: _Element, source: Source | None) -> Iterator[Risk]:
    """Yield a risk for each remote node whose resources would run twice because its address changes.

    This depends on the cluster node that is connected to it. hashell stops the resources before it connects to the new
    address. Pacemaker connects at once, and leaves them running unmonitored on the old host.
    """
    for node, host in find_readdressed_remotes(before, after):
        if not _runs_hashell(source, host):
            message = (
                f"the resources on {node.name} would keep running at {node.address} and be started a second time: "
                f"{host} is connected to it and runs Pacemaker, which does not stop them first"
            )
            advice = Advice("before the change: `node standby {}`; after it: `node online {}`", node.name, node.name)
            yield Risk(Harm.DUPLICATE, message, advice, hazard=Hazard.DOUBLE_START)


def _runs_hashell(source: Source | None, node: str) -> bool:
    if not isinstance(source, LiveSource):
        return True
    with closing(Connection(place=lambda: source)) as connection:
        return connection.run(connection.cluster().is_ours(node))


def find_readdressed_remotes(before: _Element, after: _Element) -> Iterator[tuple[RemoteNode, str]]:
    """Yield each remote node with active resources whose address or port changes, and the node connected to it.

    The remote nodes are taken from `before`, which must include the status section.
    """
    then = {node.name: node for node in _list_remote_nodes(after)}
    for node in _list_remote_nodes(before):
        new = then.get(node.name)
        if new is None or (new.address, new.port) == (node.address, node.port):
            continue
        state = before.find(f"status/node_state[@uname={xpath_literal(node.name)}]")
        if state is None or not any(map(was_active, state.iterfind("lrm/lrm_resources/lrm_resource"))):
            continue
        path = f"status/node_state/lrm/lrm_resources/lrm_resource[@id={xpath_literal(node.name)}]"
        for found in filter(was_active, before.iterfind(path)):
            yield node, next(found.iterancestors("node_state")).get("uname", "")


def _list_remote_nodes(cib: _Element) -> list[RemoteNode]:
    configuration = cib.find("configuration")
    found = remote_nodes(configuration) if configuration is not None else ()
    return [node for node in found if node.kind is NodeKind.REMOTE]


def find_blocked_shutdown(cib: _Element, nodes: Collection[str]) -> Iterator[Warned]:
    """Yield a warning if unmanaged resources would block the shutdown of `nodes`, by default of all nodes."""
    if not _find_unmanaging(cib):
        return
    after, everywhere = deepcopy(cib), Cib(cib).node_names()
    nodes = nodes or everywhere
    request_shutdown(after, nodes)
    stuck = [base_name(each.id) for each in plan_of(after).changes if each.blocked and each.origin in nodes]
    if stuck and (unmanaged := find_unmanaged_on(cib, everywhere)):
        yield Warned(
            message=f"the shutdown will hang: {format_name_list(stuck)} cannot stop while the cluster does not "
            f"manage {format_name_list(unmanaged)}",
            hint=f"`resource manage {base_name(unmanaged[0])}` lets the shutdown continue",
        )


def find_shutdown_locks(cib: _Element, nodes: Collection[str]) -> Iterator[Warned]:
    """Yield a warning if `shutdown-lock` would keep resources of the stopping `nodes` from moving to other nodes."""
    if not nodes or not CibQuery(cib).is_enabled("shutdown-lock"):
        return
    after = deepcopy(cib)
    request_shutdown(after, nodes)
    anyway = predict_standby_outage(cib, list(nodes)).services
    if locked := [name for name in predict_outage(cib, after).services if name not in anyway]:
        limit = CibQuery(cib).option("shutdown-lock-limit")
        until = f"until the node is back, or for {limit}" if interval_ms(limit) else "until the node is back"
        yield Warned(
            message=f"because of shutdown-lock, {format_name_list(locked)} will stay down {until}",
            hint=Advice("to move the resources instead, first run {}", Remedy("node standby", *nodes)),
        )


def find_start_alone_resets(cib: _Element, membership: Membership, nodes: Collection[str]) -> Iterator[Warned]:
    """Yield a warning if the one node that is being stopped may be reset when its only peer restarts.

    The node that ran last is not at risk, because its peer then has no survivor record.
    """
    if membership.survivor is None or len(nodes) != 1:
        return
    (node,), (local, state), policy = nodes, membership.survivor, read_policy(cib)
    config = Cib(cib)
    if node not in config.node_names() or config.remote_node(node) is not None:
        return
    if policy.mode is not Mode.NEVER and not policy.obstacle and not (node == local and state.record.ran_last):
        yield Warned(
            message=f"if the other node restarts while {node} is stopped, it may fence {node} and start alone",
            hint=f"before you service {node}, run `configure property start-alone=never`",
        )
