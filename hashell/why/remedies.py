"""The commands that explanations suggest: how harmful each is, and what it does to the CIB."""

from __future__ import annotations

from collections.abc import Callable
from enum import IntEnum
from typing import NamedTuple

from lxml import etree

from hashell.client.tickets import put_ticket, ticket_attributes
from hashell.grammar.edit import relocation
from hashell.grammar.edit.meta_attributes import set_meta, set_promotion, set_target_role
from hashell.grammar.edit.nodes import clear_node_attribute, set_node_attribute, set_transient
from hashell.grammar.edit.nvpairs import set_option
from hashell.grammar.edit.objects import delete
from hashell.grammar.editable_cib import Cib
from hashell.grammar.syntax_tree import detach
from hashell.model.hints import Remedy
from hashell.model.values.ids import base_name
from hashell.prediction.cleanup import members, without_failures
from hashell.prediction.recorder import as_if_up


class Harm(IntEnum):
    """How much a remedy changes, from least to most."""

    REPAIR, CLEANUP, PLACEMENT, LAST_RESORT = range(4)


class Effect(NamedTuple):
    """What the remedies with one action do.

    `edit` takes a CIB and the command's arguments, and either edits the CIB or returns a new one. It is None if the
    command's result depends on more than the CIB. `cost` says what a last resort gives up, with the arguments as `{0}`.
    """

    edit: Callable[..., etree._Element | None] | None = None
    harm: Harm = Harm.REPAIR
    cost: str = ""


def _forget(cib: Cib, name: str = "", node: str = "") -> etree._Element:
    return _erase_history(without_failures(cib.root, name, node), name, node)


def _erase_history(root: etree._Element, name: str, node: str = "") -> etree._Element:
    names = members(root, name)
    for state in (each for each in root.iterfind("status/node_state") if node in ("", each.get("uname"))):
        for history in [each for each in state.iter("lrm_resource") if base_name(each.get("id", "")) in names]:
            detach(history)
    return root


def _move(cib: Cib, name: str, node: str) -> None:
    relocation.prefer(cib, name, node, as_primary=cib.query.is_promotable(cib.resource(name)))


def _allow(cib: Cib, id: str, name: str, *words: str) -> None:
    options = dict(word.split("=") for word in words[:-2])
    etree.SubElement(cib.section("constraints"), "rsc_location", options, id=id, rsc=name, node=words[-1], score="0")


def _colocate(cib: Cib, id: str, _: str, name: str, primary: str) -> None:
    attributes = {"id": id, "rsc": name, "with-rsc": primary, "score": "INFINITY"}
    etree.SubElement(cib.section("constraints"), "rsc_colocation", attributes)


#: By the first two words of the command.
_EFFECTS = {
    "resource start": Effect(lambda cib, name: set_target_role(cib, name, "Started")),
    "resource promote": Effect(lambda cib, name: set_promotion(cib, name, "Promoted")),
    "resource manage": Effect(lambda cib, name: set_meta(cib, name, "is-managed", "true")),
    "resource maintenance": Effect(lambda cib, name, _: set_meta(cib, name, "maintenance", "false")),
    "maintenance off": Effect(lambda cib: set_option(cib, "maintenance-mode", "false")),
    "configure property": Effect(lambda cib, pair: set_option(cib, *pair.split("="))),
    "cluster start": Effect(lambda cib, node: as_if_up(cib.root, [node])[0]),
    "node online": Effect(lambda cib, node: clear_node_attribute(cib, node, "standby")),
    "node ready": Effect(lambda cib, node: clear_node_attribute(cib, node, "maintenance")),
    "node attribute": Effect(lambda cib, node, _, name, value=None: set_node_attribute(cib, node, name, value)),
    "node status-attr": Effect(lambda cib, node, _, name: set_transient(cib.root, node, name, None)),
    "resource cleanup": Effect(_forget, Harm.CLEANUP),
    "resource refresh": Effect(_forget, Harm.CLEANUP),
    "resource rebuild": Effect(_forget, Harm.CLEANUP),
    "resource restart": Effect(lambda cib, name: _erase_history(cib.root, name), Harm.CLEANUP),
    "resource clear": Effect(relocation.clear, Harm.CLEANUP),
    "resource move": Effect(_move, Harm.PLACEMENT),
    "resource meta": Effect(lambda cib, name, _, key, value: set_meta(cib, name, key, value), Harm.PLACEMENT),
    "configure location": Effect(_allow, Harm.PLACEMENT),
    "configure colocation": Effect(_colocate, Harm.PLACEMENT),
    "site ticket": Effect(lambda cib, verb, id: put_ticket(cib.root, id, ticket_attributes(verb, 0)), Harm.PLACEMENT),
    "node utilization": Effect(
        lambda cib, node, _, name, value: set_node_attribute(cib, node, name, value, tag="utilization"),
        Harm.LAST_RESORT,
        "overcommits {0}, unless it really has {2}={3}",
    ),
    "configure delete": Effect(lambda cib, id: delete(cib, [id]), Harm.LAST_RESORT, "gives up the constraint {0}"),
    "resource force-promote": Effect(None, Harm.LAST_RESORT, "loses any write that the replica on {1} lacks"),
    "node fence": Effect(None, Harm.LAST_RESORT, "ends everything that still runs on {0}"),
    "node clearstate": Effect(None, Harm.LAST_RESORT, "risks data corruption, unless {0} is really off"),
}


def find_effect(remedy: str) -> tuple[Effect, tuple[str, ...]]:
    """Return the effect of a remedy, and its arguments. One that only shows something is harmless."""
    words = Remedy(remedy).words
    return _EFFECTS.get(" ".join(words[:2]), Effect()), words[2:]


def apply_remedy(root: etree._Element, command: str) -> etree._Element:
    """Return the CIB after a suggested command, which may be `root` itself, edited. Raises HashellError."""
    effect, arguments = find_effect(command)
    result = effect.edit(Cib(root), *arguments) if effect.edit is not None else None
    return root if result is None else result
