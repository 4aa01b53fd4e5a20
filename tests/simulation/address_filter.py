"""A node's virtual IPs, and the kernel filter that blocks them."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.model.timing.formulas import compute_kernel_deadline

if TYPE_CHECKING:
    from tests.simulation.node import Node


class Filter:
    """A lease's `Gate`. An address transmits until the deadline, if it was started after the node's last exclusion."""

    def __init__(self, node: Node) -> None:
        self._node = node
        self.deadline: float | None = None  #: by the node's clock; None = the filter is open
        self.addresses: dict[str, int] = {}  #: on the cards, each with the epoch in which it was started
        self._gone: dict[str, int] = {}  #: the same of those that have left their card without a stop
        self.epoch = 1  #: when the node was left out last, in nanoseconds

    def until(self, end: float | None) -> None:
        node = self._node
        self.deadline = end if not end else compute_kernel_deadline(end, node.world.net.now, node.monotonic)
        if self.addresses:
            self._node.world.judge.listen()

    def left_out(self) -> None:
        self.epoch = max(self.epoch + 1, self._node.nanoseconds)
        self._node.world.judge.record_quorum_loss(self._node)

    def put(self, address: str, ordered_at: int) -> None:
        self._gone.pop(address, None)
        self.addresses[address] = min(ordered_at, self.epoch)
        self._node.world.judge.listen()

    def drop(self, address: str) -> None:
        self.addresses.pop(address, None)
        self._gone.pop(address, None)

    def vanish(self, address: str) -> None:
        if address in self.addresses:
            self._gone[address] = self.addresses.pop(address)

    def speaks(self, address: str) -> bool:
        return self.addresses.get(address) == self.epoch and not self.late

    @property
    def mute(self) -> bool:
        """Return whether clients cannot reach this node through its virtual IPs."""
        return self.late or bool(self.stale)

    @property
    def may_transmit(self) -> bool:
        """Return whether the node has a valid lease, or transmits without one."""
        return not self.late and (self.deadline is not None or any(map(self.speaks, self.addresses)))

    @property
    def stale(self) -> list[str]:
        """Return the addresses started before this node was excluded and not stopped since."""
        return [address for address, epoch in (self.addresses | self._gone).items() if epoch != self.epoch]

    def is_silenced(self, address: str) -> bool:
        """Return whether the address is blocked until restarted, which its recurring monitor reports."""
        return self.addresses.get(address, self.epoch) != self.epoch

    @property
    def late(self) -> bool:
        """Return whether the deadline has passed, which blocks all addresses."""
        return self.deadline is not None and self._node.monotonic >= self.deadline
