"""This node's lease as its ring tells it: may services start elsewhere before the node was fenced?"""

from __future__ import annotations

import asyncio
from collections.abc import Collection
from typing import TYPE_CHECKING

from hashell.client.source import LiveSource, Source
from hashell.lightclass import dataclass, replace
from hashell.model.coverage.nodes import is_member
from hashell.model.coverage.use import left_alone, option_against
from hashell.model.query import CibQuery
from hashell.model.query.fencing import has_fencing_method
from hashell.model.values import integer_of
from hashell.settings import NodeSettings
from hashell.stack.wire.corosync.clients import CorosyncError
from hashell.stack.wire.ipc.client import IpcError
from hashell.status.ring.services import PATIENCE, quorum, read_map

if TYPE_CHECKING:
    from lxml.etree import _Element

_KEYS = "runtime.lease."
_STATE, _REASON, _LENGTH = f"{_KEYS}state", f"{_KEYS}reason", f"{_KEYS}ms"
_SILENT, _DOUBLES = f"{_KEYS}silent.", f"{_KEYS}doubles."
_FAILURES = (IpcError, CorosyncError, TimeoutError, OSError)

#: What the ring says where no lease is wanted: it does not know why.
_UNWANTED = "an option is against it"
#: What it says on a node that is cut off.
_OUTVOTED = "silent until there is a majority"
#: Values with which a cluster has leases, of the options that can be against them.
_IN_FAVOUR = {"fencing-lease": "auto", "stonith-enabled": "true", "fencing-enabled": "true", "no-quorum-policy": "stop"}
#: These are not switched on before there is a fencing device.
_FENCING = ("stonith-enabled", "fencing-enabled")


@dataclass(frozen=True)
class LeaseView:
    """`state` is held, muted or none; `reason` why it is not held, or of no use at present."""

    state: str
    reason: str = ""
    command: str = ""  #: of the shell, that ends the reason
    seconds: float = 0.0  #: how long after its last token the node is heard at floating addresses
    silent: frozenset[int] = frozenset()  #: the ids of lost nodes whose leases are over
    spare: bool = True  #: the others have quorum when one more node is lost, or need none
    doubles: tuple[tuple[int, str], ...] = ()  #: node ids, each with an address there that another node has, too
    stale: tuple[str, ...] = ()  #: addresses on this node's cards that are silent until they are started anew

    @property
    def held(self) -> bool:
        return self.state == "held" and not self.reason

    def under(self, cib: _Element) -> LeaseView:
        """As it is, or will soon be, with this CIB; where that is against a lease, it says what."""
        against, command = _against(cib)
        if against and self.state != "muted":
            spare = self.spare or against == "no-quorum-policy=ignore"
            return replace(self, state="none", reason=against, command=command, spare=spare)
        return replace(self, state="held", reason="") if self.state == "none" and _UNWANTED in self.reason else self

    def silent_nodes(self, cib: _Element, lost: Collection[str]) -> set[str]:
        """The names of the nodes that are silent once these are lost, too."""
        states = cib.iterfind("status/node_state")
        before = {state.get("uname", "") for state in states if integer_of(state, "id") in self.silent}
        return before | set(lost if self.held else ())

    def remedy(self) -> str:
        """The command of the shell that ends a state without lease; "" when it is not one command."""
        if self.state == "muted":
            return "cluster health" if self.stale else "cluster restart"
        return self.command if self.state == "none" else ""

    def advice(self) -> str:
        """What the remedy does, with {} for it."""
        return "{} tells what helps" if self.state == "muted" and self.stale else "{} changes that"

    def text(self) -> str:
        """In a sentence of its own."""
        why = f": {self.reason}" if self.reason else ""
        if self.state == "muted":
            return f"this node is mute at {' '.join(self.stale) or 'its floating addresses'}{why}"
        if self.state == "held" and self.reason == _OUTVOTED:
            return f"this node's lease has run out: its floating addresses are {self.reason}"
        if self.reason == "maintenance-mode=true":
            return f"this node has no lease, and nothing is started elsewhere if it is lost{why}"
        if not self.held:
            return f"this node has no lease, so all its services wait until it is fenced{why}"
        if not self.spare:
            return "this node has a lease, but one more loss ends the quorum: then all services stop"
        return "this node has a lease: services that keep no data start elsewhere before it is fenced"


def uses_dlm(query: CibQuery) -> bool:
    """Return whether resources rely on the distributed lock manager, and so on no-quorum-policy=freeze."""
    return any(
        query.agent(each).type.removesuffix(".service") in ("controld", "dlm", "lvmlockd", "clvm")
        or {"gfs2", "ocfs2"}.intersection(query.parameters(each).possible("fstype"))
        for each in query.primitives()
    )


def _against(cib: _Element) -> tuple[str, str]:
    """What in a CIB keeps nodes from having a lease, and the command that ends it if it is one; "" for nothing."""
    if option := option_against(cib.find("configuration/crm_config")):
        name = option.partition("=")[0]
        if name == "maintenance-mode":
            return option, "maintenance off"
        refused = name in _FENCING and not has_fencing_method(CibQuery(cib))
        refused |= name == "no-quorum-policy" and uses_dlm(CibQuery(cib))
        return option, "" if refused else f"configure property {name}={_IN_FAVOUR[name]}"
    left = left_alone(cib)
    if left is None:
        return "", ""
    above = (each for each in left.iterancestors() if each.get("id") and not each.tag.endswith("attributes"))
    owner = next(above, None)
    if owner is not None and owner.get("uname"):
        return f"node {owner.get('uname')} is in maintenance", f"node ready {owner.get('uname')}"
    if owner is not None and owner.tag == "template":
        query = CibQuery(cib)
        owner = next((each for each in query.primitives() if left in query.meta(each).sources()), owner)
    maintained = left.get("name") == "maintenance"
    state = "in maintenance" if maintained else "not managed"
    if owner is None:
        return f"all that is configured is {state}", ""
    id = owner.get("id")
    return f"{id} is {state}", f"resource maintenance {id} off" if maintained else f"resource manage {id}"


async def read_lease(settings: NodeSettings) -> LeaseView | None:
    """None where the ring knows no leases, as Corosync, or does not answer."""
    try:
        async with asyncio.timeout(PATIENCE):
            found = await read_map(settings, prefix=_KEYS)
    except _FAILURES:
        return None
    if not found.get(_STATE):
        return None
    length = found.get(_LENGTH)
    seconds = length / 1000 if isinstance(length, int) else 0.0
    silent = frozenset(int(key.removeprefix(_SILENT)) for key, value in found.items() if _SILENT in key and value == 1)
    doubles = [
        (int(key.removeprefix(_DOUBLES)), address)
        for key, value in found.items()
        if _DOUBLES in key
        for address in str(value).split()
    ]
    reason = str(found.get(_REASON) or "")
    stale = tuple(str(found.get(f"{_KEYS}stale") or "").split())
    return LeaseView(str(found[_STATE]), reason, seconds=seconds, silent=silent, doubles=tuple(doubles), stale=stale)


async def lease_of(source: Source | None) -> LeaseView | None:
    """None for a file, an embedded cluster, and where the ring knows no leases."""
    if not isinstance(source, LiveSource) or source.settings.embedded:
        return None
    return await read_lease(source.settings)


async def expected_lease(source: Source | None) -> LeaseView | None:
    """With all that a prediction needs; else as `lease_of`."""
    lease = await lease_of(source)
    if lease is None or not isinstance(source, LiveSource):
        return None
    try:
        async with asyncio.timeout(PATIENCE):
            return replace(lease, spare=(await quorum(source.settings)).bears_a_loss)
    except _FAILURES:
        return lease


async def silent_now(source: Source | None, cib: _Element) -> frozenset[int]:
    """The ids of the nodes that are lost in a CIB and known to be silent."""
    if all(map(is_member, cib.iterfind("status/node_state"))):
        return frozenset()
    lease = await lease_of(source)
    return lease.silent if lease is not None else frozenset()
