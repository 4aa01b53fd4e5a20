"""The votequorum state of lab hosts, once it has settled."""

from __future__ import annotations

from tests.lab.harness.peerlab import wait_for
from tests.lab.harness.ring import RingHost

FIELDS = ("Quorate", "Expected votes", "Highest expected", "Total votes", "Quorum", "Flags")
State = tuple[tuple[int, tuple[str, ...], tuple[int, ...]], ...]


def state(hosts: list[RingHost]) -> State:
    shown = []
    for host in hosts:
        seen = host.see()
        if seen is None:
            return ()
        values = tuple(" ".join(seen.field(name).split()) for name in FIELDS)
        shown.append((host.number, values, seen.members))
    return tuple(shown)


def settled(hosts: list[RingHost]) -> State:
    """Wait until the state is the same for several polls, and return it."""
    seen: list[State] = []

    def steady() -> State:
        seen.append(state(hosts))
        return seen[-1] if seen[-1] and seen[-4:] == [seen[-1]] * 4 else ()

    return wait_for("a lasting state", steady, 60, step=0.5)
