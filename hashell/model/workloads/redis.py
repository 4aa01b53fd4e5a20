"""The profile of Redis."""

from hashell.model.workloads.profile import Profile

_SERVICES = ("redis", "redis-server", "valkey", "valkey-server")
PROFILES = {"redis": Profile("redis", _SERVICES, port="6379", programs=("redis-server", "redis"))}
