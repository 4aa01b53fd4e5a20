"""A daemon's link to its peers: CPG group, peer cache and quorum (docs/protocols/daemons.md 1)."""

from __future__ import annotations

import asyncio
import contextlib
import errno
import functools
import itertools
import logging
import os
from collections.abc import Awaitable, Callable

from lxml import etree

from hashell.model.cib.limits import MESSAGE_LEVELS, is_too_deep
from hashell.model.faults import RECURRING, Fault, FaultId
from hashell.model.text.untrusted_xml import PRIVILEGED_XML_LIMITS, UntrustedXmlError, parse_untrusted
from hashell.model.text.xml_format import compact
from hashell.settings import NodeSettings
from hashell.stack.internal_errors import internal_error, is_refused
from hashell.stack.wire.corosync import cpg, quorum
from hashell.stack.wire.corosync.binary_codec import CodecError
from hashell.stack.wire.corosync.ipc_clients import CorosyncError, CpgClient, QuorumClient
from hashell.stack.wire.ipc.client import IpcError
from hashell.stack.wire.peers import frame as cpgframe
from hashell.stack.wire.peers.nodelist import ConfiguredNodes, NodeList
from hashell.stack.wire.peers.peer_cache import Peer, PeerCache

_RETRY_SECONDS = 0.5
_RETRIES_PER_WARNING = 10
_BEAT_SECONDS = 1.0
_PAUSE_SECONDS = 3.0

log = logging.getLogger(__name__)


class ClusterLink:
    """A daemon's connection to its peers on other nodes, through the CPG group `group`, such as `cib`.

    `on_message(sender, element)` receives every message for this node, including its own broadcasts, with `src` set to
    the sender's name. `on_peers(members, joined, left)` reports each group change, starting with this node's join.
    Empty `joined` and `left` mean that node names changed.

    `on_quorum(quorate, ring_id, member ids)` reports the cluster membership. `on_lost()` is called once if the
    membership daemon disconnects or this node is evicted from the group. `before_joining()` runs once the local node
    name is known, before the group is joined.

    With `auto_reap`, departed nodes are removed from the list of known peers (docs/protocols/daemons.md 1.5). With
    `peers_follow_quorum`, quorum notifications update that list as well as CPG notifications.
    """

    def __init__(
        self,
        settings: NodeSettings,
        group: str,
        *,
        on_message: Callable[[Peer, etree._Element], None],
        on_peers: Callable[[list[Peer], list[Peer], list[Peer]], None],
        on_quorum: Callable[[bool, int, list[int]], None] | None = None,
        on_lost: Callable[[], None] | None = None,
        auto_reap: bool = True,
        peers_follow_quorum: bool = True,
        before_joining: Callable[[], Awaitable[None]] | None = None,
    ) -> None:
        self.group = group
        self.nodeid = 0
        self.name = ""
        self.cluster_name = ""
        self.quorate = False
        self.ring_id = 0
        self.fallen: frozenset[int] = frozenset()  # node ids that left in the last change because their node went down
        self.nodes: dict[int, str] = {}  #: names of the node list by node id, '' where it has none
        self.voters: frozenset[int] = frozenset()  # hidden from the resource manager's membership
        self._settings = settings
        self._auto_reap, self._before_joining = auto_reap, before_joining
        self._peers_follow_quorum = peers_follow_quorum
        self._cache: PeerCache | None = None
        self._on_message, self._on_peers = on_message, on_peers
        self._on_quorum, self._on_lost = on_quorum, on_lost
        self._misnamed: set[int] = set()  # nodes already logged for sending a wrong name
        self._idents = itertools.count(1)
        self._list: NodeList | None = None
        self._cpg: CpgClient | None = None
        self._quorum: QuorumClient | None = None
        self._up = False
        self._joined = False
        self._asked_to_join = False
        self._beaten = 0.0  #: when this process was last seen to run
        self._next_beat: asyncio.TimerHandle | None = None

    @property
    def peers(self) -> PeerCache:
        """Known peers; available once `connect` has returned."""
        assert self._cache is not None, "not connected"
        return self._cache

    @property
    def names(self) -> dict[int, str]:
        """A mapping from node id to node name, according to Corosync's nodelist.

        Nodes that have no name in the nodelist are omitted. Their names are learned from the messages that they send.
        """
        return {nodeid: name for nodeid, name in self.nodes.items() if name}

    @property
    def connected(self) -> bool:
        return self._up

    # -- connecting ---------------------------------------------------------------------------------------

    async def connect(self, unless: asyncio.Event | None = None) -> bool:
        """Identify the local node, subscribe to quorum if requested, and join the CPG group, with retries.

        Returns False if the cancellation event `unless` is set first. Raises HashellError if the nodelist is invalid.
        """
        if unless is None:
            await self._connect_with_retries()
            return True
        connecting = asyncio.ensure_future(self._connect_with_retries())
        stopping = asyncio.ensure_future(unless.wait())
        await asyncio.wait([connecting, stopping], return_when=asyncio.FIRST_COMPLETED)
        stopping.cancel()
        if not connecting.done():
            connecting.cancel()
            await asyncio.gather(connecting, return_exceptions=True)
            await self._disconnect()
            return False
        await connecting
        return True

    async def _connect_with_retries(self) -> None:
        for attempt in itertools.count():
            try:
                await self._connect_once()
                return
            except (IpcError, CorosyncError, CodecError, TimeoutError) as error:
                await self._disconnect()
                if attempt == 0:
                    log.info("waiting for the membership daemon: %s", error)
                elif attempt % _RETRIES_PER_WARNING == 0:
                    log.warning("still waiting for the membership daemon: %s", error)
            await asyncio.sleep(_RETRY_SECONDS)

    async def _connect_once(self) -> None:
        self._list = NodeList(self._settings, self._apply_nodelist)
        listed, self.cluster_name = await self._list.connect()
        self.nodes, self.voters = listed.names, listed.voters
        link = CpgClient(self._settings, on_deliver=self._deliver, on_confchg=self._confchg, on_lost=self._lost)
        self._cpg = link
        await link.connect()
        self.nodeid = await link.local_nodeid()
        self.name = self.nodes.get(self.nodeid) or self._settings.name or os.uname().nodename
        self.nodes[self.nodeid] = self.name
        self._cache = PeerCache(self.nodeid, self.name, listed=self.names, auto_reap=self._auto_reap)
        self._up = True
        self._beaten = asyncio.get_running_loop().time()
        self._beat()
        if self._on_quorum:
            self._quorum = QuorumClient(self._settings, on_event=self._quorum_changed, on_lost=self._lost)
            await self._quorum.connect()
            if await self._quorum.type() != quorum.TYPE_SET:
                log.warning(
                    "corosync.conf has no quorum provider: the cluster is always quorate",
                    extra=Fault(FaultId.NO_QUORUM_PROVIDER, "quorum").extra,
                )
            await self._quorum.track()
        if self._before_joining is not None:
            await self._before_joining()
        await link.join(cpg.group_name(self.group))
        if not self._up:
            raise IpcError(errno.ENOTCONN, "lost the connection to the membership daemon")
        self._asked_to_join = True

    async def close(self) -> None:
        """Leave the group and disconnect; `on_lost` is not called."""
        if self._up and self._cpg and self._cpg.connected:
            self._up = False
            with contextlib.suppress(IpcError, CorosyncError, CodecError, TimeoutError):
                await self._cpg.leave()
        await self._disconnect()

    async def _disconnect(self) -> None:
        self._up = self._joined = self._asked_to_join = False
        if self._next_beat:
            self._next_beat.cancel()
        for client in (self._list, self._cpg, self._quorum):
            if client:
                await client.close()
        self._list = self._cpg = self._quorum = None

    def _lost(self) -> None:
        if not self._up:
            return
        self._up = False
        # Before the join, the connection attempt fails and is retried instead.
        if self._joined or self._asked_to_join:
            self._joined = self._asked_to_join = False
            if self._on_lost:
                self._on_lost()

    # -- sending ------------------------------------------------------------------------------------------

    def send(self, element: etree._Element, *, to: str | None = None, to_daemon: str | None = None) -> None:
        """Send an XML message in total order to the node `to`, or else to the whole CPG group including this node.

        The message is dropped if the connection to the membership daemon is down. The `on_lost` callback has already
        reported that loss.
        """
        if not self._up or self._cpg is None:
            log.debug("cannot send a CPG message without a connection to the membership daemon: %s", element.tag)
            return
        if to and len(to.encode()) > cpgframe.NAME_LIMIT:  # clients can pass arbitrary node names
            log.warning(
                "cannot send a CPG message, as the recipient's node name (%d bytes) is too long: %s",
                len(to.encode()),
                element.tag,
            )
            return
        target = self.peers.by_name(to) if to else None
        message = cpgframe.ClusterMessage(
            text=compact(element).encode(),
            sender_nodeid=0,
            sender_name=self.name,
            sender_pid=os.getpid(),
            sender_type=cpgframe.daemon_type(self.group),
            ident=next(self._idents),
            to_nodeid=target.nodeid if target else 0,
            to_name=to or "",
            to_type=cpgframe.daemon_type(to_daemon or self.group),
        )
        with contextlib.suppress(IpcError):
            long = len(message.text) >= cpgframe.COMPRESS_FROM
            # Compressing a whole CIB takes seconds, in which clients and peers would wait for us.
            self._cpg.mcast(functools.partial(cpgframe.encode, message) if long else cpgframe.encode(message))

    # -- receiving ----------------------------------------------------------------------------------------

    def _deliver(self, _group: bytes, nodeid: int, _pid: int, data: bytes) -> None:
        if not self._up:
            return
        try:
            message = cpgframe.decode(data, nodeid, self.nodeid, self.name)
            element = parse_untrusted(message.text, PRIVILEGED_XML_LIMITS)
        except cpgframe.Dropped as reason:
            if not reason.silent:
                log.warning("dropped a CPG message from node %d: %s", nodeid, reason)
            return
        except (UntrustedXmlError, etree.XMLSyntaxError) as error:
            log.warning("dropped a CPG message from node %d with invalid XML: %s", nodeid, error, extra=RECURRING.extra)
            return
        if is_refused(self._settings, element):
            log.warning(
                "refused a CPG message from node %d because the same message crashed this daemon before: %s",
                nodeid,
                element.tag,
                extra=RECURRING.extra,
            )
            return
        if is_too_deep(element, MESSAGE_LEVELS):  # other nodes cannot parse it, so accepting it would diverge from them
            log.warning(
                "dropped a CPG message from node %d with XML nested over %d levels deep",
                nodeid,
                MESSAGE_LEVELS,
                extra=RECURRING.extra,
            )
            return
        sender = self.peers.get(nodeid)
        before = sender.name
        if not self.peers.learn_name(nodeid, message.sender_name) and nodeid not in self._misnamed:
            self._misnamed.add(nodeid)
            log.warning(
                "node %d is named %s, but sent a CPG message under the name %r; ignoring that name",
                nodeid,
                sender.name,
                message.sender_name,
            )
        if sender.online and sender.name != before:
            self._on_peers(self.peers.online(), [], [])
        element.set("src", sender.name)
        try:
            self._on_message(sender, element)
        except Exception as error:
            internal_error(error, f"cannot handle a CPG message from {sender.name}: {element.tag}", element)

    def _beat(self) -> None:
        self._notice_pause()
        self._next_beat = asyncio.get_running_loop().call_later(_BEAT_SECONDS, self._beat)

    def _notice_pause(self) -> None:
        now = asyncio.get_running_loop().time()
        if now - self._beaten > _PAUSE_SECONDS:
            self.peers.paused()
        self._beaten = now

    def _confchg(self, event: cpg.Confchg) -> None:
        if not self._up:
            return
        self._notice_pause()
        self.fallen = frozenset(member.nodeid for member in event.left if member.reason == cpg.Reason.NODEDOWN)
        change = self.peers.confchg(
            [(member.nodeid, member.pid) for member in event.members],
            [(member.nodeid, member.pid) for member in event.left],
            asyncio.get_running_loop().time(),
        )
        self._joined = self._joined or not change.evicted
        self._on_peers(change.members, change.joined, change.left)
        if change.evicted and self._joined:
            log.error("node %s has left the process group %s", self.name, self.group)
            self._lost()

    def _apply_nodelist(self, listed: ConfiguredNodes) -> None:
        """Apply a changed nodelist, and notify the daemon if any node or name changed."""
        if not self._up:
            return
        self.voters = listed.voters
        before, self.nodes = self.nodes, {**listed.names, self.nodeid: self.name}
        if self.peers.apply_nodelist(self.names) or self.nodes != before:
            self._on_peers(self.peers.online(), [], [])

    def _quorum_changed(self, event: quorum.Notification) -> None:
        if not self._up:
            return
        self.quorate, self.ring_id = bool(event.quorate), event.ring_seq
        members = [nodeid for nodeid in event.nodes if nodeid not in self.voters]
        if self._peers_follow_quorum:
            self.peers.apply_quorum_view(members, asyncio.get_running_loop().time())
        if self._on_quorum:
            self._on_quorum(self.quorate, event.ring_seq, members)
