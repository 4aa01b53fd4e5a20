"""Fencing levels: which devices, in which order, fence a node (docs/protocols/daemons.md 5.3). Pure."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from lxml import etree

from hashell.model.values import regular_expressions
from hashell.model.values.scalars import integer_of
from hashell.stack.stonithd.device import Device

MAX_LEVEL = 9


@dataclass(frozen=True)
class LevelKey:
    """The target of a fencing level.

    `kind` is `target` (a node name), `pattern` (an extended regular expression) or `attribute` (`name=value`).
    """

    kind: str
    value: str

    def matches(self, node: str, attributes: Mapping[str, str]) -> bool:
        if self.kind == "target":
            return self.value.lower() == node.lower()
        if self.kind == "pattern":
            try:
                return regular_expressions.compile_posix(self.value).search(node) is not None
            except regular_expressions.PatternError:
                return False
        name, _, value = self.value.partition("=")
        return attributes.get(name) == value


class Topology:
    """The fencing topology. `attributes` holds node attributes, by lower-case node name, for matching targets."""

    def __init__(self) -> None:
        self._levels: dict[LevelKey, dict[int, list[str]]] = {}
        self._configured: list[tuple[LevelKey, int, list[str]]] = []
        self.attributes: dict[str, Mapping[str, str]] = {}

    def add(self, key: LevelKey, index: int, devices: list[str]) -> bool:
        """Append fence devices to a target's fencing level (1 to 9), and return False if the level is invalid."""
        if not 1 <= index <= MAX_LEVEL or not key.value or not devices:
            return False
        level = self._levels.setdefault(key, {}).setdefault(index, [])
        level += [device for device in dict.fromkeys(devices) if device not in level]
        return True

    def remove(self, key: LevelKey, index: int) -> None:
        """Remove one fencing level of a target, or all its levels if the index is 0."""
        levels = self._levels.get(key, {})
        for number in [n for n in levels if index in (0, n)]:
            del levels[number]
        if not levels:
            self._levels.pop(key, None)

    def replace_cib(self, wanted: list[tuple[LevelKey, int, list[str]]]) -> None:
        """Load the fencing levels from the CIB if they have changed, discarding any levels added by clients."""
        if wanted != self._configured:
            self._configured = wanted
            self._levels.clear()
            for key, index, devices in wanted:
                self.add(key, index, devices)

    def levels_for(self, node: str) -> dict[int, list[str]]:
        """Return a node's levels in ascending order, matching by name first, then by pattern, then by attribute.

        Names are case-insensitive, but an exact match is preferred.
        """
        attributes = self.attributes.get(node.lower(), {})
        if exact := self._levels.get(LevelKey("target", node)):
            return {number: list(exact[number]) for number in sorted(exact)}
        for kind in ("target", "pattern", "attribute"):
            for key, levels in self._levels.items():
                if key.kind == kind and levels and key.matches(node, attributes):
                    return {number: list(levels[number]) for number in sorted(levels)}
        return {}


@dataclass(frozen=True)
class PowerLevel:
    """The devices of one fencing level that report a node's power state."""

    devices: list[Device]
    is_proof: bool  #: their unanimous "off" shows that the node has lost its state; otherwise only an "on" counts


def list_power_levels(levels: Mapping[int, list[str]], devices: Mapping[str, Device], target: str) -> list[PowerLevel]:
    """Return the levels that can report a node's power state, in their order.

    `levels` is the node's topology, and `devices` are those that the asking node may use. A level is no proof if one of
    its devices is unavailable, or may switch power without proving its loss. Without a topology, any device suffices to
    fence the node, so each is a level of its own.
    """
    found = []
    for ids in levels.values() or [[ident] for ident in devices]:
        available = [devices[ident] for ident in ids if ident in devices]
        switches = [device for device in available if device.kind.may_switch_power]
        is_proof = len(available) == len(ids) and all(device.may_prove_power_loss(target) for device in switches)
        if reporting := [device for device in switches if device.may_report_power(target)]:
            found.append(PowerLevel(reporting, is_proof))
    return found


def read_level(element: etree._Element) -> tuple[LevelKey, int, list[str]] | None:
    """Parse a `<fencing-level>` into (target, index, device ids), or return None if it has no target.

    The target is a node name, a name pattern or a node attribute with its value.
    """
    get = element.get
    if target := get("target"):
        key = LevelKey("target", target)
    elif pattern := get("target-pattern"):
        key = LevelKey("pattern", pattern)
    elif (attribute := get("target-attribute")) and get("target-value") is not None:
        key = LevelKey("attribute", f"{attribute}={get('target-value')}")
    else:
        return None
    devices = [name.strip() for name in (get("devices") or "").split(",") if name.strip()]
    return key, integer_of(element, "index"), devices
