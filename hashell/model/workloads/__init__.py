"""The profiles of the workloads. Other code asks `profile_of`, and names none of their agents."""

from typing import Protocol

from hashell.model.workloads import drbd, galera, libvirt, mariadb, nfs, postgresql, redis
from hashell.model.workloads.profile import Profile

_WORKLOADS = (drbd, galera, libvirt, mariadb, nfs, postgresql, redis)
#: The profiles by the type of their OCF agent.
PROFILES: dict[str, Profile] = {name: profile for each in _WORKLOADS for name, profile in each.PROFILES.items()}
#: needrestart spares these on every host of a cluster, so `cluster health` reports their replaced libraries.
SPARED_UNITS = sorted({unit for profile in PROFILES.values() for unit in profile.units})
_NEUTRAL = Profile()
_SERVICES = {
    name: Profile(each.workload, grants_delegations=each.grants_delegations)
    for each in PROFILES.values()
    for name in each.services
}


class _Agent(Protocol):
    @property
    def klass(self) -> str: ...
    @property
    def type(self) -> str: ...


def profile_of(agent: _Agent) -> Profile:
    """Return the profile of an `Agent` or `AgentId`, whatever its provider, or a neutral one for an unknown agent.

    A service such as `systemd:redis` or `systemd:postgresql-16` gets the facts about its server, but none of the agent.
    """
    if agent.klass in ("systemd", "service", "lsb"):
        return _SERVICES.get(agent.type.removesuffix(".service").partition("@")[0].rstrip("-.0123456789"), _NEUTRAL)
    return PROFILES.get(agent.type, _NEUTRAL) if agent.klass.lower() == "ocf" else _NEUTRAL
