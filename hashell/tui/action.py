"""What the monitor can ask of a cluster, and the change of the configuration that each such action is."""

from __future__ import annotations

from collections.abc import Callable, Collection
from copy import deepcopy
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from hashell.client.diagnostics import Refused
from hashell.client.undo.change import Change, put_back
from hashell.grammar.cib import Cib
from hashell.grammar.edit import nodes, placement, roles, values
from hashell.model.diagnostics import HashellError

if TYPE_CHECKING:
    from lxml.etree import _Element


@dataclass(frozen=True)
class Action:
    """One action: `verb` of the command table, what it is about, and its argument (a node, 'on', 'off')."""

    verb: str
    subject: str
    argument: str = ""
    asked: float | None = field(default=None, compare=False, kw_only=True)  #: when the question was put, epoch seconds

    def __str__(self) -> str:
        return " ".join(filter(None, (self.verb, self.subject or "cluster", self.argument)))


def edit_of(action: Action) -> Callable[[Cib], object] | None:
    """The change of the configuration that an action is; None when the daemons have to do it."""
    subject, argument = action.subject, action.argument
    table: dict[str, Callable[[Cib], object]] = {
        "move": lambda cib: placement.prefer(cib, subject, argument),
        "ban": lambda cib: placement.ban(cib, subject, argument),
        "clear": lambda cib: placement.clear(cib, subject),
        "start": lambda cib: roles.set_target_role(cib, subject, "Started", follow=False),
        "stop": lambda cib: roles.set_target_role(cib, subject, "Stopped"),
        "promote": lambda cib: roles.set_promotion(cib, subject, "Promoted"),
        "demote": lambda cib: roles.set_promotion(cib, subject, "Unpromoted"),
        "standby": lambda cib: _node(cib, subject, "standby", argument == "on"),
        "maintenance": lambda cib: _maintenance(cib, subject, argument == "on"),
    }
    return table.get(action.verb)


def check_possible(action: Action, cib: _Element) -> None:
    """Raises HashellError for what the configuration does not allow, such as to promote what cannot be promoted."""
    if edit := edit_of(action):
        edit(Cib(deepcopy(cib)))


def command_of(action: Action, nodes: Collection[str]) -> str:
    """The command of the shell that does the same. nodes: the names of those that there are."""
    verb, subject, argument = action.verb, action.subject, action.argument
    match verb:
        case "ticket":
            return f"site ticket {argument} {subject}"
        case "standby":
            return f"node {'standby' if argument == 'on' else 'online'} {subject}"
        case "maintenance" if not subject:
            return f"maintenance {argument}"
        case "maintenance" if subject in nodes:
            return f"node {'maintenance' if argument == 'on' else 'ready'} {subject}"
        case "fence" | "confirm":
            return f"node {'fence' if verb == 'fence' else 'clearstate'} {subject}"
    return " ".join(filter(None, ("resource", verb, subject, argument)))


def _maintenance(cib: Cib, subject: str, on: bool) -> None:
    """A node, a resource, or with '' the whole cluster."""
    value = "true" if on else "false"
    if not subject:
        values.set_option(cib, "maintenance-mode", value)
    elif subject in cib.node_names():
        _node(cib, subject, "maintenance", on)
    else:
        roles.set_meta(cib, subject, "maintenance", value)


def _node(cib: Cib, name: str, attribute: str, on: bool) -> None:
    if on:
        nodes.begin_node_attribute(cib, name, attribute)
    else:
        nodes.end_node_attribute(cib, name, attribute)


def without_change(change: Change) -> Callable[[Cib], None]:
    """The change that takes another one back, and leaves alone what others did since."""

    def edit(cib: Cib) -> None:
        if not change.is_of(cib.root):
            raise HashellError(
                Refused(what=f"taking back {change.command}", reason="the configuration began anew since")
            )
        cib.root = put_back([change], cib.root)

    return edit
