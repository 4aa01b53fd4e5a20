"""An address is blocked on every kind of interface, whatever lies between the interface and the link."""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from uuid import uuid4

import pytest

from tests.stack.fencing_lease.frames import MARK, Wire, missing, wire

REPO = Path(__file__).resolve().parents[3]

PART_OF_A_BRIDGE = """link add low type bridge; link set low up
    link set wire0 down; link set wire0 name top; link set top master low"""
#: How the card `top` is made above `wire0`, for those of its kind that this kernel knows.
KINDS = {
    "vlan": "link add link wire0 name top type vlan id 100",
    "vlan in a vlan": """link add link wire0 name low type vlan id 100 protocol 802.1ad; link set low up
        link add link low name top type vlan id 200""",
    "bond": "link add top type bond mode active-backup; link set wire0 down; link set wire0 master top",
    "vlan on a bond": """link add low type bond mode active-backup; link set wire0 down; link set wire0 master low
        link set low up; link add link low name top type vlan id 100""",
    "bridge": "link add top type bridge; link set wire0 master top",
    "bridge on a bond": """link add low type bond mode active-backup; link set wire0 down; link set wire0 master low
        link set low up; link add top type bridge; link set low master top""",
    "vlan on a bridge": """link add low type bridge; link set wire0 master low; link set low up
        link add link low name top type vlan id 100""",
    "bridge on a vlan": """link add link wire0 name low type vlan id 100; link set low up
        link add top type bridge; link set low master top""",
    "part of a bridge": PART_OF_A_BRIDGE,
    "macvlan": "link add link wire0 name top type macvlan mode bridge",
    "ipvlan": "link add link wire0 name top type ipvlan mode l2",
    "vrf": """link add low type vrf table 10; link set low up
        link set wire0 down; link set wire0 name top; link set top master low""",
    "vxlan": "link add top type vxlan id 5 dstport 4789 local 10.9.9.1 remote 10.9.9.78 dev wire0",
    "tunnel": "link add top type ipip local 10.9.9.1 remote 10.9.9.78 dev wire0",
    "ethernet tunnel": "link add top type gretap local 10.9.9.1 remote 10.9.9.78 dev wire0",
}

pytestmark = pytest.mark.skipif(bool(missing()), reason=missing() or "-")


@pytest.fixture
def node() -> Iterator[Wire]:
    with wire(f"lk{uuid4().hex[:8]}") as found:
        yield found


def heard(node: Wire, interfaces: str, *words: str) -> list[bytes]:
    """Return the frames that a node with these interfaces sends."""
    for line in interfaces.replace("\n", ";").split(";"):
        made = subprocess.run([*node.inside, "ip", *line.split()], capture_output=True, text=True, check=False)
        if made.returncode:
            pytest.skip(f"cannot create the interface: {made.stderr.strip()}")
    command = [*node.inside, sys.executable, "-m", "tests.stack.fencing_lease.kinds", *words]
    result = subprocess.run(command, cwd=REPO, capture_output=True, text=True, check=False)
    if "Operation not permitted" in result.stderr:
        pytest.skip("this kernel lets nobody load a BPF program here")
    assert result.returncode == 0, result.stderr
    return list(node.heard())


@pytest.mark.parametrize("kind", KINDS)
def test_address_without_a_lease_is_blocked(node: Wire, kind: str) -> None:
    words = (b"with a lease", b"without one")
    assert {word for frame in heard(node, KINDS[kind]) for word in words if word in frame} == {words[0]}


def test_bridge_forwards_another_hosts_frames_from_the_address(node: Wire) -> None:
    frames = heard(node, PART_OF_A_BRIDGE, "guest")
    assert MARK in {frame[6:12] for frame in frames}
    assert not any(b"without one" in frame for frame in frames)
