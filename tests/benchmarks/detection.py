"""How long a hashell ring takes to detect a power loss, in virtual time."""

from __future__ import annotations

from hashell.stack.membership.state_machine import RingConfig
from hashell.stack.membership.votequorum.calculation import VoteConfig
from tests.simulation.network import RingNetwork, converged
from tests.support.ring_config import derive_totem

_LAN = (0.00005, 0.0003)  #: seconds for a packet, at least and at most
_LIMIT = 120.0
_SIZES, _TOKENS = (3, 8, 16, 32), (150, 300)


def main() -> int:
    """Print the table and return 0."""
    print("seconds from a power loss to the new membership, in virtual time")
    print(f"{'nodes':<14}" + "".join(f"{nodes:>7}" for nodes in _SIZES))
    for token in _TOKENS:
        print(f"{f'token {token} ms':<14}" + "".join(f"{measure(nodes, token):7.2f}" for nodes in _SIZES))
    return 0


def measure(nodes: int, token: int) -> float:
    """Return the seconds from the loss of one node until the others have formed a new ring."""
    members = tuple(range(1, nodes + 1))

    def config(number: int) -> RingConfig:
        return RingConfig(derive_totem(number, members, token, 0), VoteConfig(number, expected=nodes, node_count=nodes))

    net = RingNetwork(1, members, config)
    net.check, net.delay = False, _LAN
    for number in members:
        net.start(number)
    if not net.run_until(lambda: converged(net), _LIMIT):
        raise TimeoutError(f"{nodes} nodes form no ring")
    net.run(1.0)
    net.crash(nodes // 2)
    lost = net.now
    if not net.run_until(lambda: converged(net), _LIMIT):
        raise TimeoutError(f"{nodes - 1} nodes form no ring")
    return net.now - lost
