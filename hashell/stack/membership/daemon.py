"""The entry point of the membership daemon, hashell's replacement for Corosync.

It loads corosync.conf, then runs the Totem protocol and Corosync's IPC services.
"""

from __future__ import annotations

import asyncio
import ctypes
import gc
import logging
import os
import resource
import socket
from dataclasses import replace
from pathlib import Path

from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.settings import NodeSettings
from hashell.stack.corosyncconf.diagnostics import ConfRule, ConfUnreadable, RingFileFault
from hashell.stack.corosyncconf.links import crypto_names, link_numbers
from hashell.stack.corosyncconf.nodes import ConfNode, find_local, read_nodes, required_nodes
from hashell.stack.corosyncconf.parser import Conf, parse_conf, printable
from hashell.stack.membership.effective_config import EffectiveConfig, build_effective_config, find_short_timeouts
from hashell.stack.membership.ipc.callers import Callers
from hashell.stack.membership.ipc.cfg import CfgService
from hashell.stack.membership.ipc.cmap import CmapService
from hashell.stack.membership.ipc.cpg import CpgService
from hashell.stack.membership.ipc.lockspace_gate import LockspaceGate
from hashell.stack.membership.ipc.quorum import QuorumService
from hashell.stack.membership.ipc.service_base import Service
from hashell.stack.membership.ipc.votequorum import VoteQuorumService
from hashell.stack.membership.latency_history import LatencyHistory
from hashell.stack.membership.lease_service import LeaseHolder
from hashell.stack.membership.name_resolver import NameResolver
from hashell.stack.membership.realtime import raise_priority
from hashell.stack.membership.ring_host import RingHost
from hashell.stack.membership.state_files import RingStorage
from hashell.stack.membership.survivor_service import SurvivorService
from hashell.stack.membership.token_tuner import TokenTuner
from hashell.stack.membership.transport.knet.config_loader import check_key, knet_config
from hashell.stack.membership.witness_service import WitnessService
from hashell.system.limited_reads import read_file, read_text

log = logging.getLogger("membership")
# mlockall() flags from asm-generic/mman.h.
_CURRENT, _FUTURE, _ONFAULT = 1, 2, 4
_CAP_IPC_LOCK = 14  # exempts a process from RLIMIT_MEMLOCK (linux/capability.h)


def read_conf(settings: NodeSettings) -> Conf:
    """Parse corosync.conf and uidgid.d. Raises HashellError if a file is unreadable or invalid."""
    path = settings.corosync_conf
    conf = _parse_file(path)
    for extra in sorted(path.parent.glob("uidgid.d/*")):
        more = _parse_file(extra)
        conf.values.update({k: v for k, v in more.values.items() if k.startswith("uidgid.")})
    return conf


def _parse_file(path: Path) -> Conf:
    try:
        content = read_text(path)
    except OSError as error:
        raise HashellError(ConfUnreadable(reason=f"{path}: {error.strerror}")) from None
    return parse_conf(content, str(path))


def resolve(conf: Conf, nodes: list[ConfNode], names: NameResolver) -> dict[int, tuple[str, ...]]:
    """Resolve the configured nodes' host names, and return their IP addresses by node id.

    Each node has one address per link, in link order. Raises HashellError if a name does not resolve.
    """
    numbers = link_numbers(conf, nodes)
    return {
        node.nodeid: tuple(_resolve(conf, node, number, name, names) for number, name in zip(numbers, node.addresses))
        for node in nodes
    }


def _resolve(conf: Conf, node: ConfNode, link: int, name: str, names: NameResolver) -> str:
    prefer = socket.AF_INET if conf.text("totem.ip_version", "ipv6-4") in ("ipv4", "ipv4-6") else socket.AF_UNSPEC
    try:
        return names.address(name, prefer)
    except (OSError, ValueError) as error:
        why = getattr(error, "strerror", None) or "invalid host name"
        raise HashellError(
            ConfRule(
                place=conf.place(f"nodelist.node.{node.pos}.ring{link}_addr"),
                problem=f"cannot resolve ring{link}_addr {printable(name)}: {why}",
                advice="give a numeric address or add the name to /etc/hosts",
            )
        ) from None


def read_key(settings: NodeSettings, conf: Conf) -> bytes:
    """Return the cluster's authkey, or b"" if packets are not authenticated. Raises HashellError."""
    if crypto_names(conf)[1] == "none":
        return b""
    inline = conf.text("totem.key")
    path = Path(conf.text("totem.keyfile")) if conf.has("totem.keyfile") else settings.authkey
    try:
        return (
            check_key(inline.encode(errors="surrogateescape"), "totem.key")
            if inline
            else check_key(read_file(path), str(path))
        )
    except OSError as error:
        problem = f"Could not open {path}: {error.strerror}"
    except ValueError as error:
        problem = str(error)
    place = conf.place("totem.key" if inline else "totem.keyfile" if conf.has("totem.keyfile") else "totem.crypto_hash")
    advice = f"copy the key file of the other nodes, or make one: head -c 256 /dev/urandom >{path}"
    raise HashellError(ConfRule(place=place, problem=problem, advice=advice))


def is_local(address: str, names: NameResolver) -> bool:
    """Return whether a socket on this host can bind to the address or host name."""
    try:
        family, kind, _, _, where = socket.getaddrinfo(names.address(address), 0, type=socket.SOCK_DGRAM)[0]
        with socket.socket(family, kind) as probe:
            probe.bind(where)
    except (OSError, ValueError):
        return False
    return True


def load(settings: NodeSettings, names: NameResolver) -> EffectiveConfig:
    """Load this node's effective configuration from corosync.conf. Raises HashellError or NameNotResolved."""
    conf = read_conf(settings)
    barriers = RingStorage(settings.ring_dir, local_node(settings, conf, names).nodeid)
    loaded = _derive(settings, conf, barriers.expected_votes(), names)
    for warning in conf.warnings:
        log.warning("%s", warning)
    return loaded


def check_conf(settings: NodeSettings) -> list[Diagnostic]:
    """Validate corosync.conf before the node starts and return its warnings. Raises HashellError."""
    conf = read_conf(settings)
    _derive(settings, conf, 0, NameResolver())
    return list(conf.warnings)


def local_node(settings: NodeSettings, conf: Conf, names: NameResolver) -> ConfNode:
    """Return the nodelist entry of this host. Raises HashellError."""
    nodes, host = required_nodes(conf), os.uname().nodename
    return find_local(conf, nodes, settings.name, host, lambda address: is_local(address, names))


def _derive(settings: NodeSettings, conf: Conf, barrier: int, names: NameResolver) -> EffectiveConfig:
    nodes = read_nodes(conf)
    wanted = local_node(settings, conf, names)
    local = next(node for node in nodes if node.nodeid == wanted.nodeid)
    facts = build_effective_config(conf, nodes, local, barrier)
    conf.warnings += find_short_timeouts(conf, nodes)
    addresses = resolve(conf, nodes, names)
    facts = replace(facts, config=replace(facts.config, addresses=addresses))
    if facts.transport == "knet":
        token_ms = round(facts.config.totem.token * 1000)
        key = read_key(settings, conf)
        facts = replace(facts, knet=knet_config(conf, nodes, local, addresses, token_ms, key))
    return facts


def ring_host(settings: NodeSettings) -> RingHost:
    """Create the membership daemon's protocol stack and services from corosync.conf, without starting them.

    Raises HashellError.
    """
    names = NameResolver()
    host = RingHost(settings, lambda: load(settings, names), names)
    host.serve(
        [LeaseHolder(host), TokenTuner(host), SurvivorService(host), WitnessService(host), *local_services(host)]
    )
    return host


async def main(settings: NodeSettings, stop: asyncio.Event) -> int:
    """Run the daemon until `stop` is set or the node shuts itself down, and return the exit code.

    Raises HashellError if it cannot start.
    """
    try:
        host = ring_host(settings)
        await host.start()
    except OSError as error:
        raise HashellError(RingFileFault(reason=str(error))) from None
    gc.collect()
    gc.freeze()
    if not settings.embedded:
        values = {key: host.node.cmap.values.get(f"system.{key}") for key in ("sched_rr", "priority")}
        chosen = {key: str(value.python()) for key, value in values.items() if value}
        real_time = chosen.get("sched_rr", "yes") == "yes"
        log.info(
            "scheduling priority of the membership daemon: %s", raise_priority(real_time, chosen.get("priority", "max"))
        )
        log.info("memory of the membership daemon: %s", lock_memory())
    # Scheduling latency during startup, before the priority was raised, is not representative.
    host.stalls.lateness = LatencyHistory()
    log.info("the membership daemon of node %d (%s) is up", host.node.node_id, host.facts.local.label)
    waiting = [asyncio.ensure_future(e.wait()) for e in (stop, host.stopping)]
    await asyncio.wait(waiting, return_when=asyncio.FIRST_COMPLETED)
    for task in waiting:
        task.cancel()
    await host.leave()
    return host.exit_code


def local_services(host: RingHost) -> list[Service]:
    """Create the IPC services with shared client authorization, without starting them."""
    callers = Callers(host.settings, host.node.cmap)
    cpg = CpgService(host, callers)
    quorum = QuorumService(host, callers, LockspaceGate(cpg))
    return [CmapService(host, callers), CfgService(host, callers), cpg, quorum, VoteQuorumService(host, callers)]


def lock_memory() -> str:
    """Lock the current and future pages of this process, and return the outcome as text for the log.

    Corosync locks its whole address space up front. hashell locks pages on first use, because this process is forked
    from an image that all daemons share, and locking all of it would copy all of it.
    """
    if not _can_lock_unlimited():
        return "not locked, it can be swapped out: RLIMIT_MEMLOCK is not unlimited"
    if ctypes.CDLL(None, use_errno=True).mlockall(_CURRENT | _FUTURE | _ONFAULT):
        return f"not locked, it can be swapped out: {os.strerror(ctypes.get_errno())}"
    return "locked"


def _can_lock_unlimited() -> bool:
    """Return whether this process may lock unlimited memory. Under a limit, later allocations could fail."""
    if resource.getrlimit(resource.RLIMIT_MEMLOCK)[0] == resource.RLIM_INFINITY:
        return True
    with open("/proc/self/status", encoding="utf-8", errors="replace") as status:
        rights = next((line.split()[1] for line in status if line.startswith("CapEff:")), "0")
    return bool(int(rights, 16) >> _CAP_IPC_LOCK & 1)
