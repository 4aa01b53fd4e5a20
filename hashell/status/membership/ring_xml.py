"""The membership and its votes as XML, for passing them to another process."""

from __future__ import annotations

from lxml import etree

from hashell.model.values.scalars import integer_of
from hashell.model.votes import Votes
from hashell.status.membership.ring_status import RingView

_TIMES = ("token", "configured_token", "coefficient")  # Totem timings, sent in milliseconds


def add_ring(root: etree._Element, ring: RingView | None) -> None:
    """Append the cluster members and their quorum votes, if known, to an XML frame of the status stream."""
    if ring is None or (votes := ring.votes) is None:
        return
    counts = {"expected": votes.expected, "total": votes.total, "quorum": votes.quorum}
    counts |= {name: round(1000 * getattr(ring, name)) for name in _TIMES}
    element = etree.Element("ring", {name: str(count) for name, count in counts.items()}, transport=ring.transport)
    element.set("tie_breaker", votes.tie_breaker)
    for number, name in ring.names.items():
        flags = {"member": number in ring.members, "voter": name in ring.voters}
        node = etree.SubElement(element, "node", id=str(number), name=name, votes=str(votes.of.get(number, 0)))
        node.attrib.update({flag: "1" for flag, given in flags.items() if given})
    root.append(element)


def decode_ring(root: etree._Element) -> RingView | None:
    """Decode the cluster members and quorum votes from an XML frame of the status stream, or return None.

    Link states are not included.
    """
    ring = root.find("ring")
    if ring is None:
        return None
    nodes = {integer_of(node, "id"): node for node in ring.iterchildren("node")}
    token, configured, coefficient = (integer_of(ring, name) / 1000 for name in _TIMES)
    of = {number: integer_of(node, "votes") for number, node in nodes.items()}
    expected, total, quorum = (integer_of(ring, name) for name in ("expected", "total", "quorum"))
    return RingView(
        here=0,  # the reader is on another host
        names={number: node.get("name", "") for number, node in nodes.items()},
        transport=ring.get("transport", ""),
        token=token,
        configured_token=configured,
        coefficient=coefficient,
        members=tuple(number for number, node in nodes.items() if node.get("member")),
        votes=Votes(expected, total, quorum, of, ring.get("tie_breaker", "")),
        voters={node.get("name", ""): bool(node.get("member")) for node in nodes.values() if node.get("voter")},
    )
