"""The profile of Redis, and the query for a server's state and settings."""

from collections.abc import Generator, Mapping

from hashell.model.replica_state import Answer, Command, State
from hashell.model.workloads.profile import Profile

_READ_PASSWORD = r"""file=$1
test -n "$file" || for file in /etc/redis.conf /etc/redis/redis.conf; do test -f $file && break; done
test ! -r "$file" || exec sed -n 's/^\s*requirepass\s*//p' "$file"
"""
_SHARED = ("port", "appendonly", "maxmemory-policy", "databases")
_SETTINGS = [*_SHARED, "save", "bind", "min-replicas-to-write", "stop-writes-on-bgsave-error", "replica-read-only"]
_SETTINGS += ["requirepass", "masterauth", "masteruser"]
_REQUESTS = "INFO replication\nINFO persistence\n" + "".join(f"CONFIG GET {name}\n" for name in _SETTINGS)


def query_redis(params: Mapping[str, str], node: str) -> Generator[Command, str, Answer]:
    passwords = yield Command(("sh", "-c", _READ_PASSWORD, "sh", params.get("config", "")))
    password = passwords.removesuffix("\n").rpartition("\n")[2]
    socket = f"{params.get('rundir') or '/var/run/redis'}/{params.get('socket_name') or 'redis.sock'}"
    argv = (params.get("client_bin") or "/usr/bin/redis-cli", "-s", socket)
    lines = (yield Command(argv, env={"REDISCLI_AUTH": password} if password else {}, stdin=_REQUESTS)).splitlines()
    info = dict(line.partition(":")[::2] for line in lines)
    if "role" not in info:  # redis-cli exits with 0 after errors
        is_refused = any(line.startswith("NOAUTH") for line in lines)
        raise ValueError("Redis refuses the configured password" if is_refused else f"no answer to INFO on {socket}")
    config = {name: value for name, value in zip(lines, lines[1:]) if name in _SETTINGS}  # empty if CONFIG is disabled
    is_primary = info["role"] == "master"
    state, cause = State.CURRENT, ""
    if info["loading"] == "1" or info.get("master_sync_in_progress") == "1":
        state, cause = State.BLOCKED if is_primary else State.BEHIND, "it is loading a full copy of the data"
    elif not is_primary and info["master_link_status"] != "up":
        state, cause = State.DISCONNECTED, "its link to the primary is down"
    elif is_primary and (cause := _explain_refusal(info, config)):
        state = State.BLOCKED
    defects = []
    if config.get("appendonly") == "no" and config.get("save") == "":
        defects.append("appendonly is no and save is empty, so a restarted primary erases its replicas")
    if config.get("replica-read-only") == "no":
        defects.append("replica-read-only is no, so a replica accepts writes that it will lose")
    addresses = set(config.get("bind", "").replace("-", "").split())
    if addresses and addresses <= {"127.0.0.1", "::1"} and not params.get("tunnel_port_map"):
        defects.append(f"bind is '{config['bind']}', so no other node can connect")
    if config.get("requirepass") not in (None, "", config.get("masterauth")) and not config.get("masteruser"):
        defects.append("masterauth differs from requirepass, so it cannot follow a primary with the same password")
    shared = {name: config[name] for name in _SHARED if name in config}
    position, history = int(info["master_repl_offset"]), info["master_replid"]
    return Answer(state, cause, is_primary, position, history=history, defects=tuple(defects), shared=shared)


def _explain_refusal(info: Mapping[str, str], config: Mapping[str, str]) -> str:
    """Return why a primary refuses writes, or "". Without CONFIG, only INFO's certain signs count."""
    if int(info.get("min_slaves_good_slaves", 1 << 31)) < int(config.get("min-replicas-to-write", 1)):
        return "it has fewer replicas than min-replicas-to-write"
    if info["aof_enabled"] == "1" and info["aof_last_write_status"] != "ok":
        return "it cannot write its append-only file"
    is_strict = config.get("save") and config.get("stop-writes-on-bgsave-error") == "yes"
    return "it cannot save its snapshot" if is_strict and info["rdb_last_bgsave_status"] != "ok" else ""


_SERVICES = ("redis", "redis-server", "valkey", "valkey-server")
PROFILES = {
    "redis": Profile(
        "redis", _SERVICES, port="6379", programs=("redis-server", "redis"), query=query_redis, final_query=query_redis
    )
}
