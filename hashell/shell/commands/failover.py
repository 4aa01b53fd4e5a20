"""`history failover`: what happened when a node was lost, and where the time went."""

from __future__ import annotations

from hashell.client.diagnostics import failed
from hashell.model.nodekinds import remote_nodes
from hashell.shell.commands.history import names_of, period, records
from hashell.shell.session import Session
from hashell.status.history.losses import Loss, losses
from hashell.status.history.names import Names
from hashell.status.history.records import Records, read_input
from hashell.status.history.timeline import drawn

_SHORTLY = 300.0  #: seconds


def failover(session: Session, words: list[str]) -> None:
    """The last loss, or the last one of the node, or that struck the resource, that is named."""
    wanted, form = words, session.options.form
    found = records(session)
    inputs = found.inputs()
    last = read_input(inputs[-1].path) if inputs else None
    names = names_of(session, found)
    configuration = last.find("configuration") if last is not None else None
    name = wanted[0] if wanted else ""
    if configuration is not None and name in {node.name for node in remote_nodes(configuration)}:
        raise failed(
            f"{name} is no member, and losses are told of members", f"history node {name}", reason="wrong-node-type"
        )
    loss, resources = _chosen(found, names, name)
    if (as_it_was := _names_at(loss, found, names)) != names:
        loss, resources = _chosen(found, as_it_was, name)
    session.out(drawn(loss, form, resources))
    if form == "text" and not loss.taken_over() and (moved := _moved_before(loss, found, names)):
        session.out(f"\n{moved} had moved at a loss shortly before: `history failover {moved}` shows that one")


def _names_at(loss: Loss, found: Records, names: Names) -> Names:
    """With what was configured then, and has been deleted since."""
    then = next((one for one in found.inputs() if one.when >= loss.when), None)
    return names.beside(Names.of(read_input(then.path))) if then else names


def _moved_before(loss: Loss, found: Records, names: Names) -> str:
    """A slow device switches off a node that is back. That is a second loss, and the first one had the outage."""
    for other in losses(found.lines(), names):
        if other.when < loss.when - _SHORTLY:
            break
        if other.when < loss.when and set(other.nodes) & set(loss.nodes) and other.taken_over():
            as_it_was = losses(found.lines(), _names_at(other, found, names))
            if up := next((one.taken_over() for one in as_it_was if one.when == other.when), None):
                return up[0].about
    return ""


def _chosen(found: Records, names: Names, name: str) -> tuple[Loss, frozenset[str]]:
    """The loss that is asked for, with the primitives that `name` stands for. Raises HashellError."""
    known = losses(found.lines(), names)
    resources: frozenset[str] = frozenset()
    if not name:
        loss, missing = next(known, None), "no node was lost"
    elif name in (*names.nodes.values(), *names.voters.values(), *found.nodes()):
        loss, missing = next((loss for loss in known if name in loss.nodes), None), f"{name} was not lost"
    else:
        resources = names.resources(name)
        loss = next((loss for loss in known if loss.taken_over(resources)), None)
        missing = f"{name} was not started elsewhere for a lost node"
    if loss is None:
        unheard = [node for node in names.nodes.values() if node not in found.nodes()]
        known_of = f", as far as is known without the logs of {', '.join(unheard)}," if unheard else ""
        raise failed(f"{missing}{known_of} {period(found)}", found.more(), reason="no-history")
    return loss, resources
