"""Increments the CIB's `admin_epoch` so that a quorate partition's CIB wins when partitions merge. No I/O.

Every release of Pacemaker and hashell compares `admin_epoch` first when it chooses the newest CIB. hashell therefore
uses it like the term number of a consensus protocol such as Raft. See docs/internals/commits.md.
"""

from __future__ import annotations

from lxml import etree

from hashell.model.cib.document import CallOption
from hashell.model.cib.version import CibVersion
from hashell.model.cib_requests.processing import CibRequest
from hashell.stack.cib.receipts import compute_fingerprint
from hashell.stack.wire.cib import messages

#: A term is raised by one, and only once a majority has stored it. An absent node can therefore be one term ahead of
#: a majority, through an increment that reached no other node, but never two.
LEAD = 2
#: Two nodes that are cut apart both commit, each by `LEAD` in every membership. The one that has fenced the other must
#: outrank it all the same, because its replica is the one that continues.
SURVIVOR_LEAD = 10
_MEANT_FOR = "cib_term_for"
#: The label of the receipts that allowed an increment. It is void where they belong to an earlier membership.
ALLOWED_BY = "cib_term_receipts"


def build_increment(version: CibVersion, fingerprint: str, step: int = 1) -> etree._Element:
    """Build a request that increments `admin_epoch` only on nodes whose CIB has the given version.

    `fingerprint` is a digest of the CIB's content. If it is not empty, a node's CIB must match it too. These conditions
    keep a node that has just joined with a stale CIB from incrementing its version as well.
    """
    request = messages.command(
        "cib_modify",
        section=f"/cib[@admin_epoch={version.admin_epoch} and @epoch={version.epoch}]",
        data=etree.Element("cib", admin_epoch=str(version.admin_epoch + step)),
        options=CallOption.XPATH | CallOption.DISCARD_REPLY,
    )
    request.set(_MEANT_FOR, fingerprint)
    return request


def is_increment(message: etree._Element) -> bool:
    """Return whether a message is a CIB manager's automatic request to increment `admin_epoch`.

    These increments make a quorate partition's CIB win when partitions merge.
    """
    return _MEANT_FOR in message.attrib and "cib_clientid" not in message.attrib


def is_for_other_copy(message: etree._Element, cib: etree._Element) -> bool:
    """Return whether a request to increment `admin_epoch` was made for a CIB that differs from `cib`.

    Such a request can carry a fingerprint of the CIB that it applies to. Other kinds of message give False.
    """
    return is_increment(message) and message.get(_MEANT_FOR) not in ("", compute_fingerprint(cib))


def update_saved_term(message: etree._Element, current: CibVersion, floor: int) -> None:
    """Update `admin_epoch` in a client's uploaded CIB, so that automatic increments do not get it rejected.

    hashell may increment `admin_epoch` by itself between the client's reading the CIB and uploading it.

    An upload that has missed a user's change is left for the version check to reject. Such an upload has an old
    `epoch`, or an `admin_epoch` below `floor`, the last value that a user set.
    """
    request = CibRequest.of(message)
    root = request.data
    if root is not None and request.op == "cib_apply_diff" and root.find("version") is None:
        root = root.find("change[@path='/cib']/change-result/cib")
    elif request.op not in ("cib_replace", "cib_modify") or request.digest:
        return
    if root is None or root.tag != "cib" or not {"admin_epoch", "epoch"} <= set(root.attrib):
        return
    saved = CibVersion.of(root)
    if floor <= saved.admin_epoch < current.admin_epoch and saved.epoch >= current.epoch:
        root.set("admin_epoch", str(current.admin_epoch))
