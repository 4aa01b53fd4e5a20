"""Receipts: messages in which a CIB manager reports which CIB it has, and whether it is on disk. No I/O.

A node asks for receipts with a broadcast. Every member receives it after the same sequence of CIB changes, so the
answers are comparable. The broadcast is a CIB ping, so Pacemaker nodes answer it too, but they report only their CIB
version.
"""

from __future__ import annotations

import hashlib
from collections import deque
from collections.abc import Iterable
from dataclasses import dataclass, replace

from lxml import etree

from hashell.model.cib.version import CibVersion, counter
from hashell.stack.effects import Effect, SendPeer
from hashell.stack.wire.cib import messages

_PREFIX = "receipt-"
TAG = "receipt"
#: Limits the memory used while a write hangs. The oldest requests have timed out by then.
_MAX_OWED = 1000


@dataclass(frozen=True, slots=True)
class Receipt:
    """A node's report of which CIB version it holds, and whether it has saved that version to disk."""

    version: CibVersion
    fingerprint: str = ""
    base_term: int = 0  #: see `Partition.base_term`
    is_stored: bool = False
    error: str = ""  #: why the copy could not be stored

    @property
    def is_pacemaker(self) -> bool:
        """Whether the node runs Pacemaker, which reports neither a digest nor its disk state."""
        return not self.fingerprint


def compute_fingerprint(cib: etree._Element) -> str:
    """Return a digest of a CIB's `admin_epoch`, `epoch`, configuration and tickets."""
    digest = hashlib.sha256(str(CibVersion.of(cib)[:2]).encode())
    for part in (*cib.iterfind("configuration"), *cib.iterfind("status/tickets/*")):
        digest.update(etree.tostring(part, method="c14n"))
    return digest.hexdigest()


def build_request(label: str, tickets: Iterable[str] = ()) -> etree._Element:
    """Build the broadcast that asks every member to report which CIB it has stored.

    It names the `tickets` whose change waits for the answers.
    """
    request = messages.ping(0)
    request.set("cib_ping_id", _PREFIX + label)
    request.extend(etree.Element("held-ticket", id=ticket) for ticket in tickets)
    return request


def read_tickets(request: etree._Element) -> list[str]:
    """Return the tickets that a request for receipts names."""
    return [each.get("id", "") for each in request.iterchildren("held-ticket")]


def read_label(message: etree._Element) -> str:
    """Return the request id from a message that asks or confirms whether a peer has stored a CIB change.

    Return "" for any other message.
    """
    response = message.find("cib_calldata/ping_response")
    ping_id = (message if response is None else response).get("cib_ping_id", "")
    return ping_id.removeprefix(_PREFIX) if ping_id.startswith(_PREFIX) else ""


def read_receipt(message: etree._Element) -> Receipt:
    """Parse a peer's report of which CIB it has stored."""
    if message.tag != TAG:
        return Receipt(CibVersion.of(next(message.iter("cib"), message)))
    return Receipt(
        CibVersion.of(message),
        message.get("fingerprint", ""),
        counter(message, "base-term"),
        message.get("stored") == "true",
        message.get("error", ""),
    )


def _send(requester: str, label: str, receipt: Receipt) -> Effect:
    message = etree.Element(TAG, t="cib", cib_op="ping", cib_ping_id=_PREFIX + label, cib_isreplyto=requester)
    message.set("fingerprint", receipt.fingerprint)
    message.set("base-term", str(receipt.base_term))
    message.set("stored", "true" if receipt.is_stored else "false")
    message.set("error", receipt.error)
    return SendPeer(messages.with_version(message, receipt.version), requester)


class ReceiptIssuer:
    """Confirms CIB replication to peers by reporting the local CIB's version, digest and disk write status.

    A peer's request is answered at once. If a disk write is in progress, a second answer follows when the write ends.
    """

    def __init__(self) -> None:
        self.error = ""  #: why the last write failed
        self.answered: deque[tuple[str, str]] = deque(maxlen=_MAX_OWED)  #: requesters and labels in this membership
        self._started = self._finished = 0
        self._owed: list[tuple[int, str, str, Receipt]] = []

    def start_write(self) -> int:
        """Allocate and return the serial number for a new write of the CIB to disk."""
        self._started += 1
        return self._started

    def finish_write(self, serial: int, error: str) -> list[Effect]:
        """Record the end of a CIB disk write, and report its result to the nodes that are waiting for it.

        Nodes that wait for a write with a lower serial number are answered too, because this write supersedes it.
        """
        self._finished, self.error = serial, error
        due = [entry for entry in self._owed if entry[0] <= serial]
        del self._owed[: len(due)]
        return [_send(to, label, replace(receipt, is_stored=not error, error=error)) for _, to, label, receipt in due]

    def issue(self, requester: str, label: str, cib: etree._Element, base_term: int) -> Effect:
        """Reply to a node that is checking whether its CIB changes have been replicated here.

        The reply has the local CIB's version and digest, and states whether it is on disk. If a disk write is in
        progress, a second reply follows when the write ends.
        """
        self.answered.append((requester, label))
        receipt = Receipt(CibVersion.of(cib), compute_fingerprint(cib), base_term)
        if self._finished == self._started:
            return _send(requester, label, replace(receipt, is_stored=not self.error, error=self.error))
        self._owed.append((self._started, requester, label, receipt))
        del self._owed[:-_MAX_OWED]
        return _send(requester, label, receipt)
