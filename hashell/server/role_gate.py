"""Decides whether this node may claim a role, given recent observations of the cluster. No I/O.

docs/internals/role-checks.md explains why two nodes cannot claim the promoted role at once.
"""

from __future__ import annotations

from dataclasses import dataclass

from hashell.status.local_roles import PROMOTED, LocalRoles

#: The hold-off before a promotion is reported, relative to `max_age`. The excess allows for different clock rates.
HOLD_OFF_FACTOR = 1.1


@dataclass(frozen=True)
class Observation:
    """The state of this node. It includes every CIB update that its partition made before `started`."""

    started: float
    local: LocalRoles
    is_quorate: bool = True
    has_majority: bool = True
    is_blocked: bool = False

    def find_obstacle(self) -> str:
        """Return why this node must not claim any role, or ""."""
        if not self.is_quorate:
            return "no-quorum"
        if self.local.unfenced and not self.has_majority:  # with two_node, both sides of a split have quorum
            return "peer-not-fenced"
        return "lease-expired" if self.is_blocked else ""


class RoleGate:
    """Answers role checks from the latest observation, for at most `max_age` seconds after it was started."""

    def __init__(self, max_age: float) -> None:
        self.max_age = max_age
        self._local = LocalRoles({}, {})
        self._obstacle = "not-connected"
        self._expires = 0.0
        self._held_until: dict[tuple[str, str], float] = {}

    def record(self, observation: Observation, now: float) -> None:
        """Adopt a completed observation. After any interruption, each promotion is held off again."""
        earlier = {} if self.check_node(now) else self._held_until
        end = now + self.max_age * HOLD_OFF_FACTOR
        self._held_until = {each: earlier.get(each, end) for each in observation.local.promotions.items()}
        self._local, self._obstacle = observation.local, observation.find_obstacle()
        self._expires = observation.started + self.max_age

    def record_disconnect(self) -> None:
        """Refuse all roles until the next observation."""
        self._obstacle = "not-connected"

    def check_node(self, now: float) -> str:
        """Return why this node cannot vouch for the cluster's state, or ""."""
        return self._obstacle or ("stale" if now >= self._expires else "")

    def check_role(self, resource: str, role: str, now: float) -> str:
        """Return why this node does not serve `resource` in `role`, or "" if it does."""
        if obstacle := self.check_node(now):
            return obstacle
        roles = self._local.roles.get(resource)
        if roles is None:
            return "not-found"
        if role not in roles:
            return f"not-{role}"
        if role == PROMOTED and now < self._held_until[resource, self._local.promotions[resource]]:
            return "hold-off"
        return ""
