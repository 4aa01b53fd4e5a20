"""The handler of `history failover`, which shows the timeline of a node loss and its recovery."""

from __future__ import annotations

from hashell.analysis.failover import Failover, read_failovers
from hashell.analysis.failover_text import render_timeline
from hashell.client.diagnostics import failed
from hashell.history.history_files import Records, read_input
from hashell.history.membership_changes import NOTIFY_SECONDS, name_requester, read_fenced
from hashell.history.names import Names
from hashell.model.cib.node_kinds import remote_nodes
from hashell.model.values.dates import format_local_time
from hashell.shell.commands.history_logs import describe_period, resolve_log_names, session_records
from hashell.shell.session import Session

_RELATED_LOSS_SECONDS = 300.0  #: seconds


def failover(session: Session, words: list[str]) -> None:
    """Print the timeline of the latest node loss, optionally the latest that affected the named node or resource."""
    wanted, form = words, session.options.form
    found = session_records(session)
    inputs = found.inputs()
    last = read_input(inputs[-1].path) if inputs else None
    names = resolve_log_names(session, found)
    configuration = last.find("configuration") if last is not None else None
    name = wanted[0] if wanted else ""
    if configuration is not None and name in {node.name for node in remote_nodes(configuration)}:
        raise failed(
            f"{name} is a Pacemaker Remote node, not a cluster member, and failover timelines cover only members",
            f"to see the node's events: history node {name}",
            reason="wrong-node-type",
        )
    loss, resources = _find_loss(found, names, name)
    if (as_it_was := _names_at(loss, found, names)) != names:
        loss, resources = _find_loss(found, as_it_was, name)
    session.out(render_timeline(loss, form, resources))
    if form == "text" and not name and (later := _describe_later_fencing(found, loss)):
        session.out(f"\n{later}")
    if form == "text" and not loss.taken_over() and (moved := _find_earlier_failover(loss, found, names)):
        session.out(f"\n{moved} moved in an earlier failover shortly before: see `history failover {moved}`")


def _describe_later_fencing(found: Records, loss: Failover | None) -> str:
    """Describe the last fencing that a user requested after a failover, or return "".

    No timeline covers it if the node was already absent, as when `cluster unblock` ends the outage of a whole cluster.
    """
    end = loss.when + loss.steps[-1].after + NOTIFY_SECONDS if loss else 0.0
    for line in reversed(found.lines()):
        if line.when > end and (node := read_fenced(line)) and line.event and name_requester(line.event["client"]):
            return (
                f"{node} was fenced or confirmed down on request on {format_local_time(line.when)}, outside any "
                "failover; `history events` shows what was down then"
            )
    return ""


def _names_at(loss: Failover, found: Records, names: Names) -> Names:
    """Return `names` plus the names of the nodes and resources that existed at the time of a node loss.

    They are needed to parse the failover's logs, which may mention nodes and resources that have since been deleted.
    """
    then = next((one for one in found.inputs() if one.when >= loss.when), None)
    return names.merge_earlier(Names.of(read_input(then.path))) if then else names


def _find_earlier_failover(loss: Failover, found: Records, names: Names) -> str:
    """Return a resource that failed over when the same node was lost shortly before `loss`, or "".

    A slow fence device can power off a node that has already rejoined. The logs then show two node losses, but the
    resources moved during the first one.
    """
    for other in read_failovers(found, names):
        if other.when < loss.when - _RELATED_LOSS_SECONDS:
            break
        if other.when < loss.when and set(other.nodes) & set(loss.nodes) and other.taken_over():
            as_it_was = read_failovers(found, _names_at(other, found, names))
            up = next((one.taken_over() for one in as_it_was if one.when == other.when), [])
            if moved := [each.resource for each in up if each.node not in other.nodes]:
                return moved[0]
    return ""


def _find_loss(found: Records, names: Names, name: str) -> tuple[Failover, frozenset[str]]:
    """Search the logs for the latest node loss that affected the named node or resource.

    Returns the loss and a set of ids. If `name` is a resource, the set has the ids of its primitives; otherwise it is
    empty. Raises HashellError if there is no such loss.
    """
    known = read_failovers(found, names)
    resources: frozenset[str] = frozenset()
    if not name:
        loss, missing = next(known, None), "no node was lost"
    elif name in (*names.nodes.values(), *names.voters.values(), *found.nodes()):
        loss, missing = next((loss for loss in known if name in loss.nodes), None), f"{name} was not lost"
    else:
        resources = names.resources(name)
        loss = next((loss for loss in known if loss.taken_over(resources)), None)
        missing = f"{name} did not fail over from a lost node"
    if loss is None:
        unheard = [node for node in names.nodes.values() if node not in found.nodes()]
        known_of = f", as far as is known without the logs of {', '.join(unheard)}," if unheard else ""
        hint = _describe_later_fencing(found, None) if not name else ""
        message = f"{missing}{known_of} {describe_period(found)}"
        raise failed(message, hint or found.suggest_wider_search(), reason="no-history")
    return loss, resources
