"""Keeps the stops, standbys, maintenance and bans of a cluster when a file, backup or shadow CIB is loaded over it.

There is one rule: a run-time setting changes only if the input states it. A file states what it contains. A shadow CIB
states what differs from its base, the configuration from which it was copied.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from copy import deepcopy
from typing import NamedTuple, TypeAlias

from lxml import etree
from lxml.etree import _Element as Element

from hashell.authoring.declarative_config.comparison import Key, compute_signature
from hashell.authoring.declarative_config.runtime_values import (
    DAEMON_PROPERTIES,
    OPERATOR_META,
    RUNTIME_PROPERTIES,
    carry_over,
    find_matching_set,
    is_runtime_option,
    list_agent_utilization,
    list_runtime_constraints,
)
from hashell.client.diagnostics import Note
from hashell.grammar.diagnostics import CheckWarning
from hashell.grammar.edit.group_warnings import LostRestriction
from hashell.grammar.editable_cib import Cib, object_id
from hashell.grammar.id_store import IdStore
from hashell.grammar.syntax_tree import CONTAINERS, RESOURCES, attributes, detach
from hashell.model.data_records import DRBD_BAN_PREFIX
from hashell.model.diagnostics import Diagnostic
from hashell.model.query import CibQuery
from hashell.model.values.scalars import is_true

_SECTIONS = ("crm_config", "rsc_defaults")
_SETS = ("cluster_property_set", "instance_attributes", "meta_attributes", "utilization")
_OPERATOR_NODE_ATTRIBUTES = ("standby", "maintenance")
_MAX_LISTED = 10

#: An owner's nvpairs, by the tag of their set, their name, and whether the set has a rule.
_Settings: TypeAlias = dict[tuple[str, str, bool], list[Element]]


class Kept(NamedTuple):
    """A setting that stays despite the input: an nvpair of an object or, without one, a constraint or a removal."""

    owner: str
    pair: Element | None

    def __str__(self) -> str:
        name = "" if self.pair is None else self.pair.get("name", "")
        if self.pair is not None and name in (*OPERATOR_META, *_OPERATOR_NODE_ATTRIBUTES, *RUNTIME_PROPERTIES):
            name += f"={self.pair.get('value')}"  # other values may be secrets
        return f"{self.owner} {name}".strip()


def keep_state(current: Element, wanted: Cib, *, base: Element | None = None, replaces: bool = False) -> list[Kept]:
    """Give `wanted` the run-time settings of the `current` CIB that it does not state, and return those settings.

    `base` is the CIB from which `wanted` was copied, if that is known. `replaces` means that `wanted` is a complete
    configuration, so that ordinary node attributes, utilization and unknown properties are deleted if it omits them.
    """
    keeper = _Keeper(current, wanted, base, replaces=replaces)
    kept = [*keeper.keep_settings(), *keeper.keep_inherited(), *keeper.keep_constraints()]
    wanted.notes[:] = [note for note in wanted.notes if not isinstance(note, LostRestriction)]
    return kept


def describe_kept(wanted: Cib, kept: Iterable[Kept]) -> list[Diagnostic]:
    """Return the messages that tell a user which settings `keep_state` has kept."""
    kept = [each for each in kept if each.pair is None or each.pair.get("name") not in DAEMON_PROPERTIES]
    if not kept:
        return []
    more = f" and {len(kept) - _MAX_LISTED} more" if len(kept) > _MAX_LISTED else ""
    listed = ", ".join(map(str, kept[:_MAX_LISTED])) + more
    return [Note(message=f"kept the settings that were made at run time: {listed}"), *warn_of_overrides(wanted, kept)]


def warn_of_overrides(wanted: Cib, kept: Iterable[Kept]) -> Iterator[CheckWarning]:
    """Yield a warning for each kept meta attribute that overrides what the input sets for a group, clone or bundle.

    For example, an operator set target-role=Stopped on a group member. That member stays stopped even though the
    input sets Started on the group.
    """
    values = {
        (owner, pair.get("name", "")): pair.get("value", "")
        for owner, pair in kept
        if pair is not None and pair.get("name") in OPERATOR_META
    }
    owners = _index_owners(wanted.root) if values else {}
    for (owner, name), value in values.items():
        resource = owners.get(Key(owner))
        for container in resource.iterancestors(*CONTAINERS) if resource is not None else ():
            ident, pair = container.get("id", ""), container.find(f"meta_attributes/nvpair[@name='{name}']")
            if pair is None or (ident, name) in values or pair.get("value", "").lower() == value.lower():
                continue
            message = f"{name}={value} is kept, although the files set {pair.get('value')} for {ident}"
            yield CheckWarning(owner=owner, message=message, hint=f"to remove it: resource meta {owner} delete {name}")


class _Keeper:
    def __init__(self, current: Element, wanted: Cib, base: Element | None, *, replaces: bool) -> None:
        self._current, self._wanted, self._base = current, wanted, base
        self._replaces = replaces
        self._live, self._new = _index_owners(current), _index_owners(wanted.root)
        self._copied = {} if base is None else _index_owners(base)
        self._ids = IdStore.of(wanted.root)
        self._query = CibQuery(wanted.root)

    def keep_settings(self) -> Iterator[Kept]:
        """Copy the run-time settings of nodes, resources and the cluster, and yield them."""
        for key, old in self._live.items():
            new = self._new.get(key)
            if new is None and old.tag not in _SECTIONS and not self._is_omitted_member(key):
                continue
            live, given, copied = map(_read_settings, (old, new, self._copied.get(key)))
            for setting in {**copied, **live}:
                now, then, stated = (_read_values(each.get(setting, ())) for each in (live, copied, given))
                is_overridden = setting[2] and self._base is None and (*setting[:2], False) in given
                if now == then or stated != then or is_overridden:
                    continue
                pairs = live.get(setting) or copied[setting]
                if not self._is_runtime(pairs[0], old if new is None else new):
                    continue
                new = self._add_owner(old) if new is None else new
                yield from self._replace(key, new, given.get(setting, []), live.get(setting, []))

    def _is_omitted_member(self, key: Key) -> bool:
        """Return whether the input lacks a node that the cluster would add again, without its standby."""
        states = self._current.iterfind("status/node_state")
        return key.is_node and self._base is None and any(each.get("uname") == key.name for each in states)

    def _add_owner(self, old: Element) -> Element:
        if old.tag in _SECTIONS:
            return self._wanted.section(old.tag)
        return etree.SubElement(self._wanted.section("nodes"), "node", dict(attributes(old)))

    def _is_runtime(self, pair: Element, owner: Element) -> bool:
        block, name = next(pair.iterancestors()), pair.get("name", "")
        if owner.tag == "node":
            return not self._replaces or name in _OPERATOR_NODE_ATTRIBUTES
        if owner.tag == "crm_config":
            return name in RUNTIME_PROPERTIES if self._replaces else is_runtime_option(block, name)
        if block.tag == "utilization" and owner.tag == "primitive":
            return not self._replaces and name in list_agent_utilization(self._query, owner)
        return block.tag == "meta_attributes" and name in OPERATOR_META

    def _replace(self, key: Key, owner: Element, outdated: list[Element], pairs: list[Element]) -> Iterator[Kept]:
        for pair in outdated:
            block = next(pair.iterancestors())
            is_last = len(block) == 1 and find_matching_set(self._live[key], block) is None
            self._ids.discard_tree(block if is_last else pair)
            detach(block if is_last else pair)
        if outdated and not pairs:
            yield Kept(f"no {outdated[0].get('name')} in {key.name.removeprefix('/')}", None)
        for pair in pairs:
            block = next(pair.iterancestors())
            if not key.is_node and block.find("rule") is not None and find_matching_set(owner, block) is None:
                continue  # no operator command writes a rule, so this set was removed from the input
            carry_over(pair, owner, self._ids)
            yield Kept(block.get("id", "") if owner.tag in _SECTIONS else key.name, pair)

    def keep_inherited(self) -> Iterator[Kept]:
        """Keep a resource stopped or unmanaged when it leaves the group, clone or bundle that made it so."""
        for key, old in self._live.items():
            if old.tag not in RESOURCES or (new := self._new.get(key)) is None:
                continue
            lineage = [new, *new.iterancestors(*CONTAINERS)]
            for container in old.iterancestors(*CONTAINERS):
                if any(each.get("id") == container.get("id") for each in lineage):
                    continue
                stated = {pair.get("name") for each in lineage for pair in each.iterfind("meta_attributes/nvpair")}
                for pair in self._list_later_restrictions(container):
                    if pair.get("name") not in stated:
                        carry_over(pair, new, self._ids)
                        yield Kept(key.name, pair)

    def _list_later_restrictions(self, container: Element) -> Iterator[Element]:
        copied = _read_settings(self._copied.get(Key(container.get("id", ""))))
        for pair in container.iterfind("meta_attributes/nvpair"):
            name, value = pair.get("name", ""), pair.get("value", "")
            restricts = {
                "target-role": value.lower() == "stopped",
                "is-managed": not is_true(value),
                "maintenance": is_true(value),
            }
            is_later = _read_values([pair]) != _read_values(copied.get(("meta_attributes", name, False), ()))
            if restricts.get(name) and is_later and pair.find("../rule") is None:
                yield pair

    def keep_constraints(self) -> Iterator[Kept]:
        """Copy the constraints of moves and bans whose resources remain, and yield them."""
        live, given, copied = map(_index_constraints, (self._current, self._wanted.root, self._base))
        for ident in {**copied, **live}:
            now, then, stated = (ident in each and compute_signature(each[ident]) for each in (live, copied, given))
            if now == then or stated != then:
                continue
            if ident in given:
                self._ids.discard_tree(given[ident])
                detach(given[ident])
            if ident not in live:
                yield Kept(f"no {ident}", None)
            if ident in live and Key(live[ident].get("rsc", "")) in self._new and ident not in self._ids:
                position = next(live[ident].iterancestors()).index(live[ident])
                self._wanted.section("constraints").insert(position, deepcopy(live[ident]))
                yield Kept(ident, None)


def _index_owners(cib: Element) -> dict[Key, Element]:
    """Return the elements that hold run-time settings: nodes, resources, templates, and the sections of options."""
    found = {Key(object_id(node), True): node for node in cib.iterfind("configuration/nodes/node")}
    for section in cib.iterfind("configuration/*"):
        if section.tag in _SECTIONS:
            found[Key(f"/{section.tag}")] = section
        elif section.tag == "resources":
            found |= {Key(each.get("id", "")): each for each in section.iter("template", *RESOURCES)}
    return found


def _index_constraints(cib: Element | None) -> dict[str, Element]:
    """Return the run-time constraints by id, except for DRBD's ban, which is a data record."""
    found = {each.get("id", ""): each for each in list_runtime_constraints(cib)} if cib is not None else {}
    return {ident: each for ident, each in found.items() if not ident.startswith(DRBD_BAN_PREFIX)}


def _read_settings(owner: Element | None) -> _Settings:
    found: _Settings = {}
    for block in owner.iterchildren(*_SETS) if owner is not None else ():
        for pair in block.iterchildren("nvpair"):
            found.setdefault((block.tag, pair.get("name", ""), block.find("rule") is not None), []).append(pair)
    return found


def _read_values(pairs: Iterable[Element]) -> list[str | None]:
    return [pair.get("value") for pair in pairs]
