"""The udpu transport: Totem packets sent by unicast UDP to each configured node (docs/protocols/totem.md 3).

One socket, bound to the ring address, sends and receives everything. Packets for the local node go through the event
loop instead of the network. Its own data frames are not looped back, because Totem has already stored them.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import socket
from collections.abc import Callable, Mapping

from hashell.stack.membership.totem.packets import MCAST
from hashell.stack.membership.transport.link_status import LinkReport
from hashell.stack.membership.transport.sockets import (
    SendErrorLog,
    bind_udp_socket,
    drain,
    enable_error_queue,
    read_datagrams,
    read_unreachable_addresses,
)

_MAGIC = b"\x70\xc0"
_MCAST_BYTE = bytes((MCAST,))
_SENDER = slice(5, 9)
_CONFIRM_DELAY = 0.02  # seconds before an unreachable port is retried, in case a firewall was just changing its rules
_ERROR_MAX_AGE = 1.0  # seconds after which a port-unreachable error is stale
_NO_NODE_ID = bytes(4)  # a leave message carries node id 0

log = logging.getLogger(__name__)


class UdpuTransport:
    """Sends and receives Totem packets over unicast UDP.

    `deliver(data, address)` receives the datagrams of configured nodes. `garbage(kind, address, text)` reports the
    rest: unlisted addresses, and unknown or duplicate node ids. `refused(node)` is called when a node's host answers
    twice with ICMP port unreachable.
    """

    def __init__(
        self,
        local: int,
        addresses: Mapping[int, str],
        port: int,
        deliver: Callable[[bytes, str], None],
        garbage: Callable[[str, str, str], None],
        refused: Callable[[int], None],
        block_unlisted: bool = True,
    ) -> None:
        self.local = local
        self.port = port
        self._deliver = deliver
        self._garbage = garbage
        self._refused = refused
        self._block = block_unlisted
        self._complaints = SendErrorLog()
        self._socket: socket.socket | None = None
        self._loop: asyncio.AbstractEventLoop | None = None
        self._own = addresses[local]
        self._targets: dict[int, tuple[str, int]] = {}
        self._others: list[tuple[str, int]] = []
        self._owners: dict[str, frozenset[bytes]] = {}
        self._last: dict[tuple[str, int], bytes] = {}  # the last packet sent to each address
        self._refusing: dict[str, float] = {}  # time of the first port-unreachable error, by address
        self.update(addresses)

    def update(self, addresses: Mapping[int, str]) -> None:
        """Replace the transport's list of cluster nodes. `addresses` maps each node id to its IP address."""
        self._targets = {n: (a, self.port) for n, a in addresses.items()}
        self._others = [t for n, t in self._targets.items() if n != self.local]
        owners: dict[str, list[bytes]] = {}
        for node, address in addresses.items():
            owners.setdefault(address, [_NO_NODE_ID]).append(node.to_bytes(4, "little"))
        self._owners = {address: frozenset(nodes) for address, nodes in owners.items()}

    def open(self) -> None:
        """Bind and listen on the running loop. Raises HashellError(PortInUse)."""
        sock = bind_udp_socket(self._own, self.port)
        try:
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_PRIORITY, 6)
        except OSError:
            log.debug("cannot set SO_PRIORITY on the ring socket")
        enable_error_queue(sock)
        self._socket = sock
        self._loop = asyncio.get_running_loop()
        self._loop.add_reader(sock, self._readable)

    def close(self) -> None:
        if self._socket is not None:
            if self._loop is not None:
                self._loop.remove_reader(self._socket)
            self._socket.close()
            self._socket = None

    def send(self, dest: int, data: bytes) -> None:
        """Send to node `dest`, or to every configured node if it is 0. Failures count as loss."""
        if self._socket is None or self._loop is None:
            return
        if dest == 0:
            for target in self._others:
                self._send_to(target, data)
            if data[3] != MCAST:
                self._loop.call_soon(self._loopback, data)
        elif dest == self.local:
            self._loop.call_soon(self._loopback, data)
        else:
            target_of = self._targets.get(dest)
            if target_of is not None:
                self._send_to(target_of, data)

    def flush(self) -> int:
        """Discard all pending datagrams and return their number."""
        return drain(self._socket) if self._socket else 0

    def links(self, node: int) -> list[LinkReport]:
        """Return the single link to a node. udpu does not know whether the link is up."""
        target = self._targets.get(node)
        if target is None:
            return []
        return [LinkReport(0, "", target[0], None, 0)]

    def _send_to(self, target: tuple[str, int], data: bytes) -> None:
        assert self._socket is not None
        self._last[target] = data
        with contextlib.suppress(OSError):
            self._socket.sendto(data, target)
            return
        # The error may belong to an earlier packet, possibly to another node. This one was not sent, so retry.
        try:
            self._socket.sendto(data, target)
        except OSError as error:
            self._complaints.log_once(target, error)

    def _loopback(self, data: bytes) -> None:
        if self._socket is not None:
            self._deliver(data, self._own)

    def _readable(self) -> None:
        assert self._socket is not None
        # Read errors first: packets from a node that has just started are newer than its last error.
        for address in dict.fromkeys(read_unreachable_addresses(self._socket)):
            self._handle_unreachable(address)
        for data, (address, _) in read_datagrams(self._socket):
            if self._refusing:
                self._refusing.pop(address, None)
            if self.accepts_source(data, address):
                self._deliver(data, address)

    def _handle_unreachable(self, address: str) -> None:
        """Handle an ICMP port-unreachable error, and report the peer as down if a second error confirms it.

        The check resends the last packet, which is safe because receivers ignore duplicates.
        """
        assert self._loop is not None
        now = self._loop.time()
        since = self._refusing.get(address)
        if since is None or now - since > _ERROR_MAX_AGE:
            self._refusing[address] = now
            self._loop.call_later(_CONFIRM_DELAY, self._resend_last, (address, self.port))
        elif now - since >= _CONFIRM_DELAY:
            del self._refusing[address]
            for node, target in self._targets.items():
                if target[0] == address:
                    self._refused(node)

    def _resend_last(self, target: tuple[str, int]) -> None:
        if self._socket is not None and target[0] in self._refusing and target in self._last:
            self._send_to(target, self._last[target])

    def accepts_source(self, data: bytes, address: str) -> bool:
        """Return whether a datagram passes the check of its source address and node id against the nodelist.

        Rejections are reported through the `garbage` callback.
        """
        if not self._block:
            return True
        nodes = self._owners.get(address)
        if nodes is None:
            self._garbage("source", address, "the address is not in the nodelist")
            return False
        # Any node may retransmit a data frame; all other packets carry the id of their actual sender.
        if data[3:4] != _MCAST_BYTE and data[:2] == _MAGIC and data[_SENDER] not in nodes:
            self._report_wrong_node_id(data, address)
            return False
        return True

    def _report_wrong_node_id(self, data: bytes, address: str) -> None:
        node = int.from_bytes(data[_SENDER], "little")
        if node in self._targets:
            text = f"it claims to be node {node}, whose address is {self._targets[node][0]}: is a node id used twice?"
            self._garbage("duplicate-id", address, text)
        else:
            self._garbage("unknown-node", address, f"it claims to be node {node}, which is not in the nodelist")
