"""The format for streaming cluster status between hosts: NUL-terminated XML frames.

A frame is a CIB, a fencing history as printed by `stonith_admin --history='*' --output-as=xml`, or an empty keepalive.
hashell sends the daemons' state as JSON in place of that history. XML cannot contain NUL, so a shell loop around
Pacemaker's tools can also write frames.
"""

from __future__ import annotations

import datetime
import json
import time
from collections.abc import Iterator

from lxml import etree

from hashell.client.diagnostics import Refused
from hashell.client.fencing.history import FencingEvent
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError
from hashell.model.faults import ActiveFault
from hashell.model.hints import Advice, Remedy
from hashell.model.quorum.survivor_record import SurvivorState
from hashell.model.replica_state import Replica
from hashell.model.text.typed_json import from_json, to_json
from hashell.model.text.xml_format import parse
from hashell.model.wait_reasons import Wait
from hashell.stack.wire.cib.storage_report import StorageReport
from hashell.status.dashboard.daemon_state import DaemonState
from hashell.status.dashboard.problem import Problem
from hashell.status.dashboard.snapshot import Snapshot
from hashell.status.membership.lease_view import LeaseView
from hashell.status.membership.node_lists import NodeLists
from hashell.status.membership.ring_status import RingView

# Maximum frame size.
MAX_FRAME_BYTES = 64 * 1024 * 1024
KEEPALIVE_FRAME = b"\0"
# The types that the state's classes import only for type checking.
_DEFERRED_TYPES = (ActiveFault, LeaseView, NodeLists, Problem, Replica, RingView, StorageReport, SurvivorState, Wait)


def _encode(state: DaemonState) -> str:
    """Return the state as JSON. A problem has its remedy, and its advice as a suffix with {} for that remedy."""
    data = to_json(state)
    for fields, problem in zip(data["failed_checks"], state.failed_checks):
        fields |= {"remedy": problem.remedy, "advice": problem.advice.after("").replace(f"`{problem.remedy}`", "{}", 1)}
    return json.dumps(data)


def _decode(text: str) -> DaemonState:
    data = json.loads(text)
    for fields in data.get("failed_checks", ()):
        fields["advice"] = Advice(fields["advice"].removeprefix("; "), Remedy(fields["remedy"]))
    return from_json(DaemonState, data, _DEFERRED_TYPES)


def cib_frame(cib: etree._Element) -> bytes:
    return etree.tostring(cib) + b"\0"


def state_frame(shot: Snapshot) -> bytes:
    """Encode the daemons' state in a snapshot as a frame."""
    root = etree.Element("fence_history")  # the tag that release 1.5 expects
    etree.SubElement(root, "daemons", clock=str(time.monotonic())).text = _encode(shot.daemons)
    return etree.tostring(root) + b"\0"


def decode_state(root: etree._Element) -> DaemonState | None:
    """Return the daemons' state in a frame, or None if the sending release is incompatible."""
    element = root.find("daemons")
    if element is None:
        return None
    try:
        state = _decode(element.text or "")
        offset = time.monotonic() - float(element.get("clock", ""))
    except (ValueError, RecursionError, AttributeError, KeyError, TypeError):
        return None
    if state.membership.survivor is None:
        return state
    node, survivor = state.membership.survivor  # its time is on the sender's monotonic clock
    survivor = survivor._replace(began=survivor.began + offset)
    return replace(state, membership=replace(state.membership, survivor=(node, survivor)))


def fencing_of(root: etree._Element) -> tuple[FencingEvent, ...]:
    """Decode the fencing events from an XML frame of the status stream, in order. Invalid timestamps become 0."""
    return tuple(_event(element) for element in root.iter("fence_event"))


def _event(element: etree._Element) -> FencingEvent:
    when, micro = _moment(element.get("completed", ""))
    return FencingEvent(
        target=element.get("target", ""),
        action=element.get("action", ""),
        state=element.get("status", ""),
        delegate=element.get("delegate", ""),
        origin=element.get("origin", ""),
        client=element.get("client", ""),
        when=when,
        reason=element.get("exit-reason", ""),
        microseconds=micro,
    )


def _moment(text: str) -> tuple[int, int]:
    try:
        moment = datetime.datetime.fromisoformat(text.replace(" +", "+").replace(" -", "-"))
    except ValueError:
        return 0, 0
    if moment.tzinfo is None:
        moment = moment.replace(tzinfo=datetime.UTC)
    return int(moment.timestamp()), moment.microsecond


class Frames:
    """Splits the output of `hashell monitor --stream` into its NUL-terminated XML documents and parses them."""

    def __init__(self, sender: str) -> None:
        self._sender = sender
        self._rest = bytearray()

    def feed(self, data: bytes) -> Iterator[etree._Element | None]:
        """Yield the XML of each completed frame, or None for a keepalive. Raises HashellError for invalid data."""
        self._rest += data
        while (end := self._rest.find(0)) >= 0:
            text = bytes(self._rest[:end])
            del self._rest[: end + 1]
            yield self._read(text) if text.strip() else None
        if len(self._rest) > MAX_FRAME_BYTES:
            raise self._invalid_data("a frame exceeds 64 MiB")

    def _read(self, text: bytes) -> etree._Element:
        try:
            return parse(text)
        except etree.XMLSyntaxError:
            raise self._invalid_data(text[:120].decode("utf-8", "replace").strip()) from None

    def _invalid_data(self, what: str) -> HashellError:
        return HashellError(Refused(what=f"data from {self._sender}", reason=f"not a valid cluster status: {what}"))
