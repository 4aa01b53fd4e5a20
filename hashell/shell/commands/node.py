"""Handlers that show and change the state and attributes of nodes."""

from __future__ import annotations

import os
import shlex
import time
from contextlib import suppress

from hashell.client.diagnostics import Warned, failed
from hashell.client.resource_history import check_nothing_left
from hashell.grammar.edit import nodes as edit_nodes
from hashell.grammar.edit.node_references import (
    delete_node_references,
    find_exclusive_references,
    find_shared_references,
)
from hashell.grammar.edit.nvpairs import refuse_mask
from hashell.grammar.editable_cib import Cib, unknown_node_error
from hashell.model.cib.hidden_parts import level_of_value, require_visible
from hashell.model.cib.node_kinds import NodeKind, RemoteNode
from hashell.model.diagnostics import HashellError
from hashell.model.secrets import redact_value
from hashell.model.text.node_names import unknown_node_hint
from hashell.model.values.scalars import boolean, is_true
from hashell.operations.actions import Action
from hashell.operations.commit import commit_edit
from hashell.operations.harm import Harm
from hashell.operations.runner import Runner
from hashell.shell.command_options import Arguments
from hashell.shell.commands.actions import apply_edit, confirm_edit, run_actions
from hashell.shell.diagnostics import usage_error
from hashell.shell.session import Session


def _target_nodes(session: Session, words: Arguments) -> list[str]:
    """Return the nodes that a command applies to, by default the local node."""
    if words:
        return words
    cib = session.cib()
    known = cib.node_names()
    if words.has("--all"):  # guest and bundle nodes follow their hosts, unless they have a node entry
        inside = (NodeKind.GUEST, NodeKind.BUNDLE)
        return [name for name in known if cib.find_node(name) is not None or cib.node_kind(name) not in inside]
    if name := find_local_node(session, known):
        return [name]
    raise failed(
        "missing node name: this host is not a cluster node", f"nodes: {' '.join(known)}", reason="missing-argument"
    )


def find_local_node(session: Session, known: list[str]) -> str:
    """Return which of the known nodes this host is, or ""."""
    here = session.options.node or os.uname().nodename
    for name in (here, here.split(".")[0]):
        if name in known:
            return name
    if not session.options.node:
        from hashell.client.host import read_local_node_name

        if (name := read_local_node_name()) in known:
            return name
    return ""


def show(session: Session, words: list[str]) -> None:
    cib = Cib(session.connection.read_cib())
    names = words or cib.node_names()
    states = {}
    if session.connection.opened is not None and not session.is_file:
        states = {n.name: n.state for n in session.board().nodes}
    nodes: list[dict[str, object]] = []
    session.output.fields["nodes"] = nodes
    for name in names:
        node = cib.node(name)
        state = f", {states[name]}" if name in states else ""
        remote = cib.remote_node(name)
        kind = remote.words if remote is not None else node.get("type", "member")
        session.out(f"{node.get('uname')}({node.get('id')}): {kind}{state}")
        values = cib.query.attributes(node, "instance_attributes").items()
        attributes = {key: redact_value(key, value, session.obscure_patterns()) for key, value in values}
        utilization = dict(cib.query.attributes(node, "utilization").items())
        identity = {"name": node.get("uname"), "id": node.get("id"), "state": states.get(name)}
        nodes.append({**identity, "attributes": attributes, "utilization": utilization})
        if pairs := [*attributes.items(), *utilization.items()]:
            session.out("\t" + "\n\t".join(f"{k}={v}" for k, v in pairs))
    if "unknown" in (states.get(name) for name in names):
        require_visible(cib.root, "the state of some nodes")


def _run(session: Session, verb: str, words: Arguments, note: str) -> list[str]:
    """Run an action on the named nodes, print `note` for each, and return their names."""
    if names := _target_nodes(session, words):
        run_actions(session, *(Action(verb, name) for name in names))
    for name in names:
        session.report_result(note.format(name))
    return names


def standby(session: Session, words: Arguments) -> None:
    nodes = Arguments((word for word in words if word not in ("reboot", "forever")), words.options)
    if "reboot" in words and words[-1] != "forever":
        _run(session, "standby-until-reboot", nodes, "put {} in standby until it restarts")
    else:
        _run(session, "standby", nodes, "put {} in standby")


def online(session: Session, words: Arguments) -> None:
    _warn_if_unavailable(session, _run(session, "online", words, "set {} online"))


def _warn_if_unavailable(session: Session, names: list[str]) -> None:
    """Warn about nodes that remain offline, or in standby because of a resource failure."""
    if session.is_file:
        return
    board = session.board()
    for node in board.nodes:
        if node.name in names and (failed_one := board.find_standby_cause(node.name)):
            message = f"{node.name} is still in standby because {failed_one} failed"
            session.tell(Warned(message=message, hint=f"`resource cleanup {failed_one}` clears the failure"))
        if node.name in names and node.state == "offline":
            way = ": `{}` brings it back" if node.can_start else "; it reconnects when its host is up, `{}` retries now"
            back = way.format(command) if (command := node.start_command()) else ""
            session.tell(Warned(message=f"{node.name} is still offline{back}"))


def maintenance(session: Session, words: Arguments) -> None:
    _run(session, "node-maintenance", words, "{0} is in maintenance; `node ready {0}` ends it")


def ready(session: Session, words: Arguments) -> None:
    _warn_if_unavailable(session, _run(session, "node-ready", words, "{} is no longer in maintenance"))


def _list_fencing_risks(session: Session, runner: Runner) -> list[str]:
    """Return the risks of a fencing or its confirmation for the prompt, and warn a user who will not be asked."""
    try:
        risks = [risk.message for risk in runner.find_risks() if risk.harm is not Harm.STOP]
    except HashellError as error:  # a failed prediction must not prevent a fencing
        risks = [f"the effects cannot be predicted: {error.diagnostics[0].text()}"]
    if session.has_agreed:
        session.tell(*(Warned(message=risk) for risk in risks))
    return risks


def fence(session: Session, words: list[str]) -> None:
    from hashell.operations.node_loss import check_fence_target

    cib = session.cib()
    name = cib.node(words[0]).get("uname", words[0])
    check_fence_target(cib, name, needs_device=not session.has_agreed and not session.is_file)
    asked = None if session.has_agreed else time.time()  # without a prompt, no earlier fencing can satisfy the request
    runner = Runner(session, Action("fence", name, asked=asked))
    if not session.is_file:
        effects = [f"Fencing {name} reboots, powers off or isolates the node", *_list_fencing_risks(session, runner)]
        session.confirm(f"{', and '.join(effects)}. Continue")
    runner.run(0)
    session.note(f"{name} was fenced")


def clearstate(session: Session, words: Arguments) -> None:
    from hashell.operations.node_loss import check_fence_target

    name = _target_nodes(session, words)[0]
    check_fence_target(session.cib(), name, needs_device=False)
    runner = Runner(session, Action("confirm", name))
    if not session.is_file:
        question = f"Confirm only if {name} is really down: its resources are started elsewhere. Is it down"
        session.confirm(". ".join([*_list_fencing_risks(session, runner), question]))
    runner.run(0)
    session.note(f"{name} is confirmed as down")
    with suppress(HashellError):
        if any(event.state == "pending" for event in session.run(session.cluster().fencing_history(name))):
            message = f"an earlier fencing request is still pending: the device may yet power-cycle {name}"
            hint = (
                "leave it off until `status` shows no pending fencing; each node tries in turn, which may take minutes"
            )
            session.tell(Warned(message=message, hint=hint))


def delete(session: Session, words: Arguments) -> None:
    """Delete a node from the CIB and, with --all, the objects that concern only that node."""
    name = words[0]
    if name not in session.cib().member_names():
        _refuse_resource_node(session.cib().remote_node(name))
    if not session.is_file:
        state = next((n.state for n in session.board().nodes if n.name == name), "")
        if state == "UNCLEAN":
            raise failed(
                f"node {name} is UNCLEAN: resources may still run there",
                f"make sure that it is off, then: node clearstate {name}",
                reason="node-unclean",
            )
        if state not in ("", "offline"):
            raise failed(f"node {name} is {state}", "stop the cluster on it first", reason="node-active")
        check_nothing_left(session.cib().root, name)
    gone: list[str] = []

    def edit(cib: Cib) -> None:
        gone[:] = delete_node_references(cib, name) if words.has("--all") else []
        edit_nodes.delete_node(cib, name)

    confirm_edit(session, edit)
    if not session.is_file:  # first, because Pacemaker's DC restores a deleted node from its peer cache
        session.run(session.cluster().forget_node(name))
    cib = commit_edit(session, edit)
    session.note(f"node {name} deleted" + (f", and with it {' '.join(gone)}" if gone else ""))
    for left in [*find_exclusive_references(cib, name), *find_shared_references(cib, name)]:
        session.tell(
            Warned(
                message=f"{left} still refers to {name}, the deleted node",
                hint=f"remove the reference: configure edit {left}",
            )
        )


def _refuse_resource_node(remote: RemoteNode | None) -> None:
    """Raise HashellError on an attempt to delete a remote, guest or bundle node.

    Such a node is defined by a resource, so it would reappear immediately.
    """
    if remote is None:
        return
    ways = {
        NodeKind.REMOTE: f"cluster remove-remote {remote.name}",
        NodeKind.GUEST: f"resource meta {remote.resource} delete remote-node",
    }
    raise failed(
        f"node {remote.name} is defined by resource {remote.resource}, so `node delete` cannot remove the node",
        ways.get(remote.kind, f"configure delete {remote.resource}"),
        reason="wrong-node-type",
    )


def server(session: Session, words: list[str]) -> None:
    """Print node addresses: from cmap for members, and from the CIB for remote and guest nodes."""
    from hashell.shell.commands.corosync import ring_addresses

    cib = session.cib()
    known = cib.node_names()
    for name in words:
        if name not in known:
            raise unknown_node_error(name, unknown_node_hint(name, known))
    addresses = ring_addresses(session)
    for name in words or known:
        remote = cib.remote_node(name)
        if remote is not None:
            session.out(f"{name}: {remote.address or 'inside'} ({remote.words}, port {remote.port})")
        else:
            session.out(f"{name}: {' '.join(addresses.get(name, [])) or 'not in the Corosync node list'}")


def _attribute(session: Session, words: list[str], tag: str, label: str) -> None:
    name, verb, attribute = words[0], words[1], words[2]
    if (verb, len(words)) in (("set", 4), ("delete", 3)):
        value = words[3] if verb == "set" else None

        def work(cib: Cib) -> None:
            edit_nodes.set_node_attribute(cib, name, attribute, value, tag=tag)

        cib = apply_edit(session, work, outage=True)
        if tag == "instance_attributes" and value is not None:
            _warn_if_ineffective(session, cib, name, attribute, value)
    elif verb == "show" and len(words) == 3:
        cib = Cib(session.connection.read_cib())
        value = edit_nodes.node_attribute(cib, name, attribute, tag=tag)
        if value is None:
            require_visible(cib.root, f"{label} '{attribute}' of {name}", level_of_value(attribute))
            raise failed(f"{label} '{attribute}' of {name} is not set", reason="value-not-set")
        session.out(f"scope=nodes name={attribute} value={session.output.redact_on_terminal(attribute, value)}")
    else:
        raise usage_error("node", f"{label} NODE set NAME VALUE | show NAME | delete NAME", given=len(words))


def _warn_if_ineffective(session: Session, cib: Cib, name: str, attribute: str, value: str) -> None:
    """Warn if a permanent attribute has no effect, because a transient one overrides it."""
    other = next((pair.get("value", "") for pair in edit_nodes.find_transient_pairs(cib.root, name, attribute)), value)
    if other != value and (boolean(value) is None or boolean(other) != boolean(value)):
        message = (
            f"the new value has no effect yet: "
            f"the status attribute {attribute}={redact_value(attribute, other)} overrides it until {name} restarts"
        )
        command = shlex.join(("node", "status-attr", name, "delete", attribute))
        session.tell(Warned(message=message, hint=f"`{command}` removes the overriding status attribute"))


def attribute(session: Session, words: list[str]) -> None:
    _attribute(session, words, "instance_attributes", "attribute")


def utilization(session: Session, words: list[str]) -> None:
    _attribute(session, words, "utilization", "utilization")


def status_attr(session: Session, words: list[str]) -> None:
    from hashell.grammar.checks.exact_values import require_exact_pair

    name, verb, attribute = words[0], words[1], words[2]
    if verb == "show":
        values = session.run(session.cluster().attributes(attribute))
        value = next((text for node, text in values.items() if node.lower() == name.lower()), None)
        if value is None:
            raise failed(f"status attribute '{attribute}' of {name} is not set", reason="value-not-set")
        session.out(f"scope=status name={attribute} value={session.output.redact_on_terminal(attribute, value)}")
        return
    if (verb == "set" and len(words) == 4) or verb == "delete":
        value = words[3] if verb == "set" else None
        refuse_mask(attribute, value or "")
        if value is not None:
            attribute, value, notes = require_exact_pair("nodes", "instance_attributes", attribute, value)
            session.tell(*notes)
        # The attribute manager would store a value even for a nonexistent node.
        known = session.cib().node_names() if value is not None else [name]
        if name.lower() not in map(str.lower, known):
            raise unknown_node_error(name, unknown_node_hint(name, known))
        if attribute == "standby" and is_true(value):
            session.confirm_risks(Runner(session, Action("standby", name)).find_risks(), in_scripts=True)
        else:

            def edit(cib: Cib) -> None:
                edit_nodes.set_transient(cib.root, name, attribute, value)

            confirm_edit(session, edit, transient=True)
        session.run(session.cluster().set_attribute(name, attribute, value))
    else:
        raise usage_error("node", "status-attr NODE set NAME VALUE | show NAME | delete NAME", given=len(words))
