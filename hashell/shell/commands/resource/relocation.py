"""Handlers of `resource move`, `ban` and `restart`.

On a live cluster, `move` waits for the resource and then removes its constraint, unless --keep or a lifetime was given
or the resource would move back. After an interrupt, the move continues and the constraint stays. A `ban` stays until
`clear` or until its lifetime expires. `restart` restores the previous target roles.
"""

from __future__ import annotations

from collections.abc import Callable

from hashell.client.diagnostics import failed
from hashell.deploy.transaction import all_or_nothing, uninterrupted
from hashell.grammar.cib import Cib, unknown_node_error
from hashell.grammar.edit import placement, roles, values
from hashell.grammar.tree import RESOURCES
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.text.node_names import unknown_node_hint
from hashell.shell.commandoptions import Arguments
from hashell.shell.commands.confirmations.outages import confirm_outage
from hashell.shell.commands.resource.control import active_nodes, apply_edit, expand_tags
from hashell.shell.goals import Goal, State
from hashell.shell.session import Session
from hashell.shell.waiting import take_baseline, wait_for_transition
from hashell.status.resource_move import SECONDS, Move


class MoveArguments:
    """The optional arguments of `move` and `ban`: NODE, LIFETIME, force and --keep."""

    def __init__(self, words: Arguments, nodes: list[str]) -> None:
        self.node, self.force = "", False
        self.lifetime, self.keep = words.get("--lifetime"), words.has("--keep")
        if words.has("--lifetime") and not self.lifetime:
            raise failed("--lifetime needs a duration", "PT10M is ten minutes", reason="missing-argument")
        for word in words[1:]:
            if word == "force":
                self.force = True
            elif word in nodes:
                self.node = word
            elif word[:1] in "Pp" and any(c.isdigit() for c in word):
                self.lifetime = word
            else:
                raise unknown_node_error(word, f"a lifetime looks like PT10M; {unknown_node_hint(word, nodes)}")

    @property
    def stays(self) -> bool:
        return self.keep or bool(self.lifetime)


def move(session: Session, words: Arguments) -> None:
    cib = session.cib()
    cib.resource(words[0])
    target = MoveArguments(words, cib.node_names())
    current, is_led = _origins(session, words[0]) if cib.root.find("status/node_state") is not None else ([], False)
    if not target.node and not current:
        raise failed(
            f"{words[0]} is not running, so there is nowhere to move it from",
            f"name a node: move {words[0]} NODE",
            reason="resource-not-running",
        )
    if current == [target.node] or (is_led and target.node in current):
        if not target.force and not target.stays:
            raise failed(
                f"{words[0]} is already {'promoted' if is_led else 'running'} on {target.node}",
                f"to keep it there: move {words[0]} {target.node} --keep",
                reason="resource-already-there",
            )
        apply_edit(session, lambda cib: placement.prefer(cib, words[0], target.node, target.lifetime))
        return
    if is_led and len(current) > 1 and (target.force or not target.node):
        raise failed(
            f"{words[0]} is promoted on several nodes ({' '.join(current)}), and all of them would be demoted",
            f"name the node to promote, without force: move {words[0]} NODE",
            reason="ambiguous-target",
        )

    def work(cib: Cib) -> None:
        if target.node:
            placement.prefer(cib, words[0], target.node, target.lifetime)
        if not target.node or target.force:
            for name in current:
                if name != target.node:
                    placement.ban(cib, words[0], name, target.lifetime, as_primary=is_led)

    confirm_outage(session, work, agreed=target.force)
    if current and target.node:
        session.goals.append(Goal(words[0], State.ON_NODE, target.node))
    elif len(current) == 1 and not is_led:
        session.goals.append(Goal(words[0], State.OFF_NODE, current[0]))
    if session.is_file or target.stays or not current:
        apply_edit(session, work)
        if not session.is_file and not target.stays:
            session.note(f"there is nothing to wait for, so the constraint stays until `resource clear {words[0]}`")
        return
    session.connection.approve_change()
    _move_and_wait(session, words[0], Move(session.cluster(), words[0], work, target.node, current))


def _origins(session: Session, name: str) -> tuple[list[str], bool]:
    """Return the nodes that a resource would move from, and whether only its promoted role moves."""
    board = session.board()
    primaries = board.primaries(name)
    return primaries or list(board.places(name)), bool(primaries)


def _move_and_wait(session: Session, name: str, move: Move) -> None:
    """Move a running resource and wait for it. An error reverts the constraint; an interrupt only ends the wait."""
    baseline = take_baseline(session)
    try:
        session.run(move.begin())
        session.note(f"moving {name} {move.goal}")
        code = wait_for_transition(session, baseline, SECONDS)
        told = session.run(move.end(settled=code is ExitCode.OK))
    except HashellError:
        with uninterrupted():
            session.run(move.take_back())
        raise
    except KeyboardInterrupt:
        session.tell(*session.run(move.leave()))
        raise
    session.tell(*told)


def ban(session: Session, words: Arguments) -> None:
    """Keep a resource off a node. The constraint stays, or the resource might go back."""
    cib = session.cib()
    cib.resource(words[0])
    target = MoveArguments(words, cib.node_names())
    current = active_nodes(session, words[0]) if cib.root.find("status/node_state") is not None else []
    if not target.node:
        if len(current) != 1:
            raise failed(
                f"{words[0]} runs on {len(current)} nodes",
                f"name the node: ban {words[0]} NODE",
                reason="ambiguous-target",
            )
        target.node = current[0]

    def work(cib: Cib) -> None:
        placement.ban(cib, words[0], target.node, target.lifetime)

    confirm_outage(session, work, agreed=target.force)
    apply_edit(session, work)
    session.goals.append(Goal(words[0], State.OFF_NODE, target.node))


def _change_quietly(session: Session, work: Callable[[Cib], object]) -> Cib:
    """Apply a temporary change without printing its notes, which assume that it is permanent."""
    return apply_edit(session, work, quietly=True)


# -- restart -----------------------------------------------------------------------------------------------------


def restart(session: Session, words: list[str]) -> ExitCode | None:
    """Stop and start resources, waiting for each step, and restore their target roles even after a failure.

    Resources that are not running are only started.
    """
    words = expand_tags(session, words)
    if session.is_file:
        apply_edit(session, lambda cib: _start(cib, words))
        return None
    cib = session.cib()
    places = {name: active_nodes(session, name) for name in words}
    before = {name: _target_roles(cib, name) for name in words if places[name]}
    idle = [name for name in words if name not in before]
    for name in idle:
        session.note(f"{name} is not running")
    if before:
        _stop_and_wait(session, before, places)
    for name in words:
        session.note(f"ordering {name} to start")

    def work(cib: Cib) -> None:
        _restore(cib, before)
        _start(cib, idle)

    baseline = take_baseline(session)
    with uninterrupted():
        _change_quietly(session, work)
    code = wait_for_transition(session, baseline, SECONDS)
    session.goals += [Goal(name, State.STARTED) for name in words]
    report_moved(session, places)
    return code


def report_moved(session: Session, places: dict[str, list[str]]) -> None:
    """Report the resources that changed nodes, which happens because a stopped resource has no stickiness."""
    for name, before in places.items():
        now = active_nodes(session, name)
        if before and now and {*now} != {*before}:
            session.note(f"{name} ran on {' '.join(before)}, and runs on {' '.join(now)} now")


def _stop_and_wait(session: Session, before: dict[str, dict[str, str]], places: dict[str, list[str]]) -> None:
    """Stop the resources and wait. On failure, restore their target roles and raise HashellError."""
    for name in before:
        stops = ", and with it all services on that node" if session.cib().remote_node(name) else ""
        session.note(f"ordering {name} to stop{stops}")
    baseline = take_baseline(session)
    with all_or_nothing(session.tell, lambda: _change_quietly(session, lambda cib: _restore(cib, before))):
        _change_quietly(session, lambda cib: _stop(cib, list(before)))
        code = wait_for_transition(session, baseline, SECONDS)
        left = [
            f"{name} on {' '.join(nodes)}"
            for name in before
            if (nodes := _still_active_on(session, name, places[name]))
        ]
    if code is not ExitCode.OK or left:
        _change_quietly(session, lambda cib: _restore(cib, before))
        raise failed(
            f"not everything stopped: {', '.join(left) or ' '.join(before)}",
            "`status` shows failed actions",
            reason="resource-not-stopped",
        )


def _still_active_on(session: Session, name: str, before: list[str]) -> list[str]:
    """Return the nodes where a resource is still active. Lost nodes count only if it ran nowhere else."""
    board = session.board()
    others = board.lost() if set(before) - board.lost() else set()
    return [node for node in board.places(name) if node not in others]


def _stop(cib: Cib, names: list[str]) -> None:
    for name in names:
        roles.set_target_role(cib, name, "Stopped")


def _start(cib: Cib, names: list[str]) -> None:
    """Set target-role=Started, leaving members stopped that were stopped individually."""
    for name in names:
        roles.set_target_role(cib, name, "Started", follow=False)


def _target_roles(cib: Cib, name: str) -> dict[str, str]:
    """Return the explicit target-role of the resource (or its enclosing clone) and of its members, by id."""
    found = {}
    for element in roles.enclosing_clone(cib.resource(name)).iter(*RESOURCES):
        pair = values.find_pair(element, "meta_attributes", "target-role")
        if pair is not None:
            found[element.get("id", "")] = pair.get("value", "")
    return found


def _restore(cib: Cib, before: dict[str, dict[str, str]]) -> None:
    for name, kept in before.items():
        for ident in _target_roles(cib, name):
            if ident not in kept:
                values.delete_parameter(cib, ident, "target-role", tag="meta_attributes", keep=False)
        for ident, role in kept.items():
            values.set_parameter(cib, ident, "target-role", role, tag="meta_attributes")
