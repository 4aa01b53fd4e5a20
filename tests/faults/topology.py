"""The layout, timing, fencing, workload and options of a cluster, what they promise, and how a seed draws them."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from random import Random

from hashell.stack.corosyncconf.timing import FAST_TOKEN_MS, SAFE_TOKEN_MS, TOLERANT_TOKEN_MS
from tests.support.combinations import TOKENS, draw_options, label_options, leave_some_out, list_option_labels

#: The host numbers of the remote node, the guest node and the quorum server. Members and voters count from 1.
REMOTE, GUEST, QNETD = 7, 8, 9
#: The member that may run another stack, and the choices for it.
PEER, OLD_RELEASE, PACEMAKER = 2, "6e127522", "pacemaker"

#: The members and the third vote of each layout.
_LAYOUTS = {
    "pair": (2, ""),
    "voter": (2, "voter"),
    "qdevice": (2, "qdevice"),
    "three": (3, ""),
    "four": (4, ""),
    "five": (5, ""),
}
_FENCING = ("device", "levels", "supplies", "fabric", "watchdog")
_DEVICE_TRAITS = ("delayed", "slow", "failing", "stateless")
_ADDRESSES = ("free-ip", "tied-ip")
_WORKLOAD = (*_ADDRESSES, "promotable", "notifications", "migration", "ticket", "slow", "replicas")
_HOLD_SECONDS = 6  # the default of `dropout-tolerance`


@dataclass(frozen=True)
class Topology:
    """A cluster. Besides its `workload`, it always has the group `g` and the anonymous clone `webs`."""

    name: str
    token: int
    workload: tuple[str, ...]
    transport: str = "knet"
    members: tuple[int, ...] = (1, 2, 3)
    third_vote: str = ""  #: "voter" or "qdevice"
    remotes: tuple[int, ...] = ()  #: `REMOTE` and `GUEST`
    spare: int = 0  #: a host that is ready to join
    peer: str = ""  #: what `PEER` runs instead of this checkout
    fencing: str = "device"
    device: tuple[str, ...] = ()  #: traits of the fence devices
    options: Mapping[str, str] = field(default_factory=dict)

    @property
    def voters(self) -> tuple[int, ...]:
        return (3,) if self.third_vote == "voter" else ()

    @property
    def ring(self) -> tuple[int, ...]:
        """The hosts that corosync.conf lists."""
        return (*self.members, *self.voters)

    @property
    def nodes(self) -> tuple[int, ...]:
        """The hosts that run resources."""
        return (*self.members, *self.remotes)

    @property
    def addresses(self) -> tuple[str, ...]:
        """The ids of the virtual IPs."""
        return tuple(name for name in _ADDRESSES if name in self.workload)

    @property
    def absence(self) -> float:
        """The seconds for which a node can be silent before it is fenced."""
        tolerance = float(self.options.get("dropout-tolerance", str(_HOLD_SECONDS)).removesuffix("s"))
        return max(2.2 * self.token / 1000, tolerance)

    def runs_pacemaker(self, node: int) -> bool:
        return (node, self.peer) == (PEER, PACEMAKER)

    @property
    def has_lease(self) -> bool:
        """Whether the manual's requirements for fast failover hold."""
        return (
            "free-ip" in self.workload
            and len(self.ring) >= 3
            and self.third_vote != "qdevice"
            and self.peer != PACEMAKER
            and self.options.get("no-quorum-policy") not in ("ignore", "freeze")
            and self.options.get("fencing-lease") != "no"
        )

    @property
    def tolerates_stall(self) -> bool:
        """Whether a node survives a stall of two seconds, within the token timeout or through the fencing hold."""
        if self.token >= TOLERANT_TOKEN_MS and "totem.hashell_token" not in self.options:
            return True
        return (
            len(self.ring) + (self.third_vote == "qdevice") >= 3
            and self.peer != PACEMAKER
            and self.options.get("dropout-tolerance") != "0"
            and self.options.get("no-quorum-policy") not in ("ignore", "fence")
        )

    def list_labels(self) -> list[str]:
        (layout,) = (name for name, shape in _LAYOUTS.items() if shape == (len(self.members), self.third_vote))
        return [
            f"layout={layout}",
            *(f"node:{'remote' if node == REMOTE else 'guest'}" for node in self.remotes),
            *([f"peer={self.peer}"] if self.peer else []),
            f"token={self.token}",
            f"fencing={self.fencing}",
            *(f"device:{trait}" for trait in self.device),
            *(f"workload:{name}" for name in self.workload),
            *label_options(self.options),
        ]


_SCRIPTED = ("promotable", "migration")
#: The clusters of the scripted rounds.
TOPOLOGIES = {
    topology.name: topology
    for topology in (
        Topology("udpu", 5650, _SCRIPTED, "udpu"),
        Topology("lease", FAST_TOKEN_MS, ("free-ip", *_SCRIPTED)),
        Topology("remote", TOLERANT_TOKEN_MS, ("free-ip", *_SCRIPTED), remotes=(REMOTE,)),
    )
}


def list_topology_labels() -> list[str]:
    return [
        *(f"layout={name}" for name in _LAYOUTS),
        *("node:remote", "node:guest", f"peer={OLD_RELEASE}", f"peer={PACEMAKER}"),
        *(f"token={token}" for token in TOKENS),
        *(f"fencing={name}" for name in _FENCING),
        *(f"device:{trait}" for trait in _DEVICE_TRAITS),
        *(f"workload:{name}" for name in _WORKLOAD),
        *list_option_labels(),
    ]


def draw_topology(dice: Random) -> Topology:
    """Draw a cluster that the manual supports. Long tokens are rare, because their rounds take minutes."""
    (layout,) = dice.choices(list(_LAYOUTS), (2, 2, 2, 3, 3, 1))
    size, third_vote = _LAYOUTS[layout]
    weights = [{FAST_TOKEN_MS: 10, SAFE_TOKEN_MS: 8, TOLERANT_TOKEN_MS: 4}.get(token, 0.5) for token in TOKENS]
    (token,) = dice.choices(TOKENS, weights)
    remotes = tuple(node for node in (REMOTE, GUEST) if dice.random() < 0.2)
    # A voter needs hashell on all nodes, and the lab runs no corosync-qdevice.
    (peer,) = dice.choices(("", OLD_RELEASE, "" if third_vote else PACEMAKER), (4, 1, 1))
    options = draw_options(dice)
    # Watchdog fencing needs three votes, nodes that respect quorum, and sbd beside Pacemaker. It omits remote nodes.
    is_unguarded = layout == "pair" or remotes or peer == PACEMAKER or options.get("no-quorum-policy") == "ignore"
    (fencing,) = dice.choices(_FENCING, (2, 2, 2, 1, 0 if is_unguarded else 3))
    device = () if fencing == "watchdog" else tuple(leave_some_out(dice, _DEVICE_TRAITS, least=0))
    workload = {dice.choice(_ADDRESSES), dice.choice(("promotable", "migration")), *leave_some_out(dice, _WORKLOAD)}
    if workload & {"tied-ip", "notifications"} or options.get("op.on-fail") == "demote":
        workload.add("promotable")
    if "promotable" in workload and options.get("start-alone") == "any-node":  # `commit` refuses this combination
        workload = workload - {"promotable", "tied-ip", "notifications"} | {"free-ip"}
        options = {name: value for name, value in options.items() if value != "demote" or name != "op.on-fail"}
    if "free-ip" not in workload:
        options.pop("meta.fencing-lease", None)
    members, used = tuple(range(1, size + 1)), tuple(name for name in _WORKLOAD if name in workload)
    return Topology(layout, token, used, "knet", members, third_vote, remotes, 0, peer, fencing, device, options)
