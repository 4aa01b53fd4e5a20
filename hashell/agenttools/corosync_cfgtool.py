"""`corosync-cfgtool`: show the state of the cluster's links, and reload corosync.conf."""

from __future__ import annotations

import argparse
import asyncio

from hashell.agenttools.errors import ToolError
from hashell.agenttools.options import Options
from hashell.model.exit_codes import ExitCode
from hashell.settings import NodeSettings
from hashell.stack.wire.corosync.cfg import LinkStatus, NodeStatusReply
from hashell.stack.wire.corosync.ipc_clients import CfgClient, CmapClient, CorosyncError
from hashell.status.membership.queries import connected, node_list
from hashell.system.launcher import CIB_VARIABLES

_TIMEOUT = 60.0


def _parse(words: list[str]) -> argparse.Namespace:
    options = Options("corosync-cfgtool", "Show the state of the links, and reload corosync.conf.", pacemaker=False)
    options.command("-s", "--status", text="show the state of each link")
    options.command("-n", "--nodes", text="show each reachable node and its links")
    options.command("-a", "--address", operand="NODEID", text="show the addresses of a node")
    options.command("-R", "--reload", text="reload corosync.conf on all nodes")
    options.switch("-b", "--brief", text="with -s: show one character for each node")
    options.value("-i", "--if", text="with -s: show only the link with this number or local address", dest="link")
    options.refer("-H", "--shutdown", to="cluster stop")
    options.refer("-k", "--kill", to="node fence")
    given = options.parse(words)
    if not given.command:
        options.error("one of -s, -n, -a and -R is required")
    if given.command == "address" and not (given.operand.isdecimal() and 0 < int(given.operand) < 2**32):
        options.error("-a needs a node id, which is a positive number")
    return given


def list_ignored_variables(words: list[str]) -> tuple[str, ...]:
    """Return all CIB variables for a reload, which goes to the membership daemon."""
    return CIB_VARIABLES if _parse(words).command == "reload" else ()


async def run(settings: NodeSettings, words: list[str]) -> int:
    given = _parse(words)
    async with (
        asyncio.timeout(_TIMEOUT),
        connected(CfgClient(settings)) as cfg,
        connected(CmapClient(settings)) as cmap,
    ):
        if given.command == "reload":
            await _reload(cfg, cmap)
        elif given.command == "address":
            print(*await cfg.addresses(int(given.operand)))
        else:
            await _print_status(cfg, cmap, sorted(await node_list(settings)), given)
    return ExitCode.OK


async def _reload(cfg: CfgClient, cmap: CmapClient) -> None:
    print("Reloading corosync.conf...", flush=True)
    try:
        await cfg.reload()
    except CorosyncError as error:
        reason = await cmap.get("config.reload_error_message") or error
        raise ToolError(f"cannot reload corosync.conf: {reason!s}") from None
    print("Done")


async def _print_status(cfg: CfgClient, cmap: CmapClient, ids: list[int], given: argparse.Namespace) -> None:
    local = await cfg.local_nodeid()
    transport = str(await cmap.get("totem.transport") or "knet")
    nodes = {nodeid: await cfg.node_status(nodeid) for nodeid in ids}
    peers = [node for nodeid, node in nodes.items() if nodeid != local]
    # A node has only a loopback link to itself, so the configured links are those to a peer.
    sample = peers[0] if peers else nodes[local]
    links = {number: link for number, link in enumerate(sample.links) if link.enabled}
    protocols = dict.fromkeys(links, "")
    for number in links if transport == "knet" else ():
        protocols[number] = str(await cmap.get(f"totem.interface.{number}.knet_transport") or "udp")
    print(f"Local node ID {local}, transport {transport}")
    if given.command == "nodes":
        for peer in peers:
            if peer.reachable:
                _print_node(peer, protocols)
        return
    chosen = [number for number, link in links.items() if given.link in (None, str(number), link.source)]
    if given.link is not None and not chosen:
        raise ToolError(f"no link has the number or address {given.link}")
    for number in chosen:
        print(f"LINK ID {number} {protocols[number]}\n\taddr\t= {links[number].source}")
        _print_link({nodeid: node.links[number] for nodeid, node in nodes.items()}, local, brief=given.brief)


def _print_link(states: dict[int, LinkStatus], local: int, *, brief: bool) -> None:
    if brief:
        digits = (
            "n" if nodeid == local else str(link.enabled | link.connected << 1) for nodeid, link in states.items()
        )
        print(f"\tstatus\t= {''.join(digits)}")
        return
    print("\tstatus:")
    for nodeid, link in states.items():
        state = "connected" if link.connected else "disconnected"
        print(f"\t\tnodeid: {nodeid:10}:\t{'localhost' if nodeid == local else state}")


def _print_node(node: NodeStatusReply, protocols: dict[int, str]) -> None:
    print(f"nodeid: {node.nodeid} reachable")
    for number, protocol in protocols.items():
        link = node.links[number]
        route = f"{link.source}->{link.destination}" if protocol else f"{link.source}{link.destination}"
        flags = [flag for flag in ("enabled", "connected", "dynconnected") if getattr(link, flag)]
        print(f"   LINK: {number} {protocol} ({route})", *flags, f"mtu: {link.mtu}")
    print()
