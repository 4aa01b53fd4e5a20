"""Entries of the fencing history."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.lightclass import dataclass
from hashell.stack.wire.crmd.client_names import CONTROLLER_NAMES

if TYPE_CHECKING:
    from hashell.stack.wire.stonithd.operation import FenceOp

_STATES = {0: "pending", 1: "pending", 2: "success", 3: "pending", 4: "failed"}


@dataclass(frozen=True)
class FencingEvent:
    """One fencing action. Times are epoch seconds."""

    target: str
    action: str
    state: str  #: pending, success, failed
    delegate: str
    origin: str
    client: str
    when: int
    reason: str = ""
    microseconds: int = 0  #: of `when`

    @property
    def moment(self) -> float:
        """The completion time in epoch seconds, including microseconds."""
        return self.when + self.microseconds / 1e6

    @property
    def by_hand(self) -> bool:
        """Whether a user manually confirmed that the node was down, instead of a device fencing it.

        A false confirmation lets the node's resources run twice.
        """
        from hashell.stack.wire.stonithd.operation import A_HUMAN

        return self.delegate == A_HUMAN

    @property
    def by_cluster(self) -> bool:
        """Whether the controller requested the fencing, rather than a user."""
        return self.client.partition(".")[0] in CONTROLLER_NAMES

    @property
    def by_start_alone(self) -> bool:
        """Whether a node of two requested the fencing by itself, in order to start without its peer."""
        from hashell.model.quorum.survivor_record import START_ALONE_CLIENT

        return self.client.partition(".")[0] == START_ALONE_CLIENT

    @property
    def done(self) -> str:
        """The wording for this fencing action's success: "was fenced" or "was confirmed by hand to be down"."""
        return "was confirmed by hand to be down" if self.by_hand else "was fenced"

    @classmethod
    def of(cls, op: FenceOp) -> FencingEvent:
        return cls(
            target=op.target,
            action=op.action,
            state=_STATES.get(op.state, "failed"),
            delegate=op.delegate,
            origin=op.origin,
            client=op.client_name,
            when=int(op.completed),
            reason=op.outcome.reason if op.outcome else "",
            microseconds=round(op.completed % 1 * 1e6) % 1_000_000,
        )
