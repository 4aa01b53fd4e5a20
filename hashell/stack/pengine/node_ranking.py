"""Node availability, capacity and ranking for resource placement.

See docs/protocols/scheduler-actions.md 0.3, 0.4, 6.3.
"""

from __future__ import annotations

import re
import struct
from collections.abc import Iterable
from typing import TYPE_CHECKING

from hashell.model.values.scalars import INT_MAX, integer
from hashell.stack.pengine.data_model import ScoredNode
from hashell.stack.pengine.enums import INF
from hashell.stack.pengine.merge_sort import merge_sort

if TYPE_CHECKING:
    from hashell.stack.pengine.data_model import Node
    from hashell.stack.pengine.working_set import WorkingSet

_DIGITS = re.compile(r"(\d+)")
_FLOAT = struct.Struct("f")
_INTEGER = re.compile(r"\s*[+-]?\d+")


def to_single_precision(value: float) -> float:
    """Round to single precision, which Pacemaker uses for colocation factors."""
    return float(_FLOAT.unpack(_FLOAT.pack(value))[0])


def is_node_available(node: Node, guest: bool = False) -> bool:
    """Return whether a node can run resources.

    With `guest`, a guest node qualifies only if its container or virtual machine has been assigned to a host.
    """
    if not node.online or node.shutdown or node.unclean or node.standby or node.maintenance:
        return False
    if guest and (launcher := node.guest_launcher()) is not None:
        return launcher.assigned_node is not None
    return True


def is_usable(entry: ScoredNode | None) -> bool:
    """Return whether a candidate node can run resources and has a non-negative score."""
    return entry is not None and entry.score >= 0 and is_node_available(entry.node)


def any_usable(table: dict[str, ScoredNode]) -> bool:
    return any(entry.score >= 0 and is_node_available(entry.node) for entry in table.values())


def copy_table(table: dict[str, ScoredNode]) -> dict[str, ScoredNode]:
    """Copy a node score table and its entries. This is a hot path: colocation chains copy hundreds of thousands."""
    return {key: ScoredNode(old.node, old.score, old.probe_mode, old.count) for key, old in table.items()}


def name_key(name: str) -> list[tuple[int, int, int]]:
    """Return a sort key that orders names case-insensitively and compares embedded numbers by value.

    For example, node2 sorts before node10. If two numbers are equal, the one with fewer leading zeros comes first.
    """
    key: list[tuple[int, int, int]] = []
    for index, part in enumerate(_DIGITS.split(name)):
        if index % 2:
            key.append((48, integer(part), len(part)))
        else:
            key.extend((ord(char), 0, 0) for char in part.lower())
    return key


def sorted_by_name(nodes: Iterable[Node]) -> list[Node]:
    return sorted(nodes, key=lambda node: name_key(node.name))


def utilization_value(table: dict[str, str], name: str) -> int:
    """Return a utilization value as an integer: 0 if unset, and the lowest 32-bit integer if not numeric."""
    text = table.get(name)
    if text is None:
        return 0
    match = _INTEGER.match(text)
    return max(-INT_MAX - 1, min(INT_MAX, integer(match.group()))) if match else -INT_MAX - 1


def compare_capacity(one: Node, two: Node) -> int:
    """Compare two nodes' free capacity, and return a negative number if the first has more.

    The node that is ahead in more utilization attributes counts as having more.
    """
    result = 0
    for name in one.utilization:
        a, b = utilization_value(one.utilization, name), utilization_value(two.utilization, name)
        result += (a < b) - (a > b)
    for name in two.utilization:
        if name not in one.utilization:
            b = utilization_value(two.utilization, name)
            result += (b > 0) - (b < 0)
    return result


def _compare_balanced(one: ScoredNode, two: ScoredNode, active: Node | None) -> int:
    """Compare two nodes by the balanced placement strategy. The result is negative if the first is preferred.

    See docs/protocols/scheduler-actions.md 6.3.
    """
    a = one.score if is_node_available(one.node) else -INF
    b = two.score if is_node_available(two.node) else -INF
    if a != b:
        return -1 if a > b else 1
    capacity = compare_capacity(one.node, two.node)
    if capacity:
        return capacity
    if one.node.num_resources != two.node.num_resources:
        return -1 if one.node.num_resources < two.node.num_resources else 1
    if active is not None and one.node is not two.node:
        if active is one.node:
            return -1
        if active is two.node:
            return 1
    x, y = one.node.name.encode(), two.node.name.encode()
    return (x > y) - (x < y)


def best_entry(ws: WorkingSet, entries: Iterable[ScoredNode], active: Node | None = None) -> ScoredNode | None:
    """Return the best node for placement, or None if there is none. For speed, only the top scorers are sorted."""
    highest = 0
    best: list[ScoredNode] = []
    for entry in entries:
        score = entry.score if is_node_available(entry.node) else -INF
        if not best or score > highest:
            highest, best = score, [entry]
        elif score == highest:
            best.append(entry)
    return sort_entries(ws, best, active)[0] if best else None


def sort_entries(ws: WorkingSet, entries: Iterable[ScoredNode], active: Node | None = None) -> list[ScoredNode]:
    """Return the nodes sorted for placement, best first.

    The balanced strategy cannot use a sort key because its comparison is not transitive.
    """
    if ws.placement_strategy == "balanced":
        return merge_sort(list(entries), lambda one, two: _compare_balanced(one, two, active))
    minimal = ws.placement_strategy == "minimal"

    def key(entry: ScoredNode) -> tuple[int, int, bool, bytes]:
        node = entry.node
        load = 0 if minimal else node.num_resources
        other = not minimal and node is not active
        return (-(entry.score if is_node_available(node) else -INF), load, other, node.name.encode())

    return sorted(entries, key=key)
