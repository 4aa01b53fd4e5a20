"""The messages of the CIB manager: commands of clients, what it answers and tells them, and what managers say to each
other (docs/reference/ipc.md 3.2; docs/reference/daemons.md 2.3, 2.6, 2.7)."""

from __future__ import annotations

from collections.abc import Sequence

from lxml import etree

from hashell.model.digest import digest_v2
from hashell.model.document import CallOption, copy_tree, shallow
from hashell.model.version import FEATURE_SET, CibVersion

#: The event that nodes have left the ring; the original has none like it.
LEFT = "cib_left_notify"
#: The number of a ping by which a manager greets a peer; those of the primary begin with 1.
GREETING = "0"
#: The attribute of a patch that only makes the CIB newer: which peer is to take it then.
LIFTED_FOR = "cib_lifted_for"
#: Attributes of the announcement of a copy: its number, which the copy has too, and who is to get it, if not all.
COPY_NUMBER, COPY_FOR = "cib_copy", "cib_copy_for"
#: The attribute of a copy whose sender knows of a newer CIB.
COPY_OLD = "cib_copy_old"
#: The attribute of a reply that gives the reason why an applied change may still be lost.
CAVEAT = "cib_caveat"
#: The attribute of a greeting whose sender raises terms.
KNOWS_TERMS = "cib_terms"
#: What a sync copy takes over from the request, in this order.
_COPIED = (
    "t",
    "cib_clientid",
    "cib_callopt",
    "cib_callid",
    "cib_op",
    "cib_isreplyto",
    "cib_section",
    "cib_host",
    "cib_rc",
    "cib_delegated_from",
    "cib_update",
    "cib_clientname",
    "cib_user",
    "cib_notify_type",
    "cib_notify_activate",
)

_NOTIFIED = ("cib_op", "cib_clientid", "cib_clientname", "cib_callid", "src")


def wrap(parent: etree._Element, data: etree._Element | None) -> etree._Element:
    """`parent` with `data` inside `<cib_calldata>`; None adds nothing. The data is moved, not copied."""
    if data is not None:
        etree.SubElement(parent, "cib_calldata").append(data)
    return parent


def output_of(message: etree._Element) -> etree._Element | None:
    """What stands in `<cib_calldata>`, or None."""
    holder = message.find("cib_calldata")
    return holder[0] if holder is not None and len(holder) else None


# -- of clients ----------------------------------------------------------------------------------------------


def registration(name: str) -> etree._Element:
    """The first request of a client, which says what it is called."""
    element = etree.Element("cib_command", t="cib", cib_op="register", cib_clientname=name, cib_callid="1")
    element.set("cib_callopt", str(int(CallOption.SYNC_CALL)))
    return element


def subscription(kind: str = "cib_diff_notify") -> etree._Element:
    """A client's wish to be told every change, or another kind of event."""
    return etree.Element("cib-callback", cib_op="cib_notify", cib_notify_type=kind, cib_notify_activate="1")


def left(node_ids: Sequence[int], version: CibVersion) -> etree._Element:
    """The event that these nodes have left the ring, and which version the CIB had then."""
    element = etree.Element("notify", t="cib_notify", subt=LEFT, version=str(version))
    element.set("nodes", " ".join(str(node_id) for node_id in node_ids))
    return element


def command(
    op: str,
    *,
    section: str | None = None,
    data: etree._Element | None = None,
    options: int = 0,
    call_id: int = 0,
    host: str | None = None,
    user: str | None = None,
) -> etree._Element:
    """A `<cib_command>` as the peers' client library builds it; `data` is copied."""
    element = etree.Element("cib_command", t="cib", cib_op=op)
    for name, value in (
        ("cib_host", host),
        ("cib_section", section),
        ("cib_user", user),
        ("cib_callid", str(call_id)),
        ("cib_callopt", str(int(options))),
    ):
        if value is not None:
            element.set(name, value)
    if data is not None:
        etree.SubElement(element, "cib_calldata").append(copy_tree(data))
    return element


def transaction(commands: Sequence[etree._Element]) -> etree._Element:
    """The `<cib_transaction>` of commands, which are moved into it."""
    element = etree.Element("cib_transaction")
    element.extend(commands)
    return element


# -- of the manager ------------------------------------------------------------------------------------------


def registered(client_id: str) -> etree._Element:
    """The answer to a registration: the client's id."""
    return etree.Element("cib_common_callback_worker", cib_op="register", cib_clientid=client_id)


def reply(request: etree._Element, rc: int, output: etree._Element | None) -> etree._Element:
    """`<cib-reply>` to a request, for a client or, with `cib_isreplyto` added, for a peer."""
    element = etree.Element("cib-reply", t="cib")
    for name in ("cib_op", "cib_callid", "cib_clientid"):
        value = request.get(name)
        if value is not None:
            element.set(name, value)
    element.set("cib_callopt", request.get("cib_callopt", "0"))
    element.set("cib_rc", str(int(rc)))
    return wrap(element, output)


def notification(request: etree._Element, rc: int, patch: etree._Element) -> etree._Element:
    """The `cib_diff_notify` event about a request that changed something, or would have."""
    element = etree.Element("notify", t="cib_notify", subt="cib_diff_notify")
    for name in _NOTIFIED:
        value = request.get(name)
        if value is not None:
            element.set(name, value)
    element.set("cib_rc", str(int(rc)))
    etree.SubElement(element, "cib_update_result").append(patch)
    return element


def hint(patch: etree._Element) -> etree._Element:
    """A patch that says nothing but that there is a newer CIB: it starts where the other ends, so that it fits no older
    one, and whoever follows the changes asks for the CIB anew."""
    element = etree.Element(patch.tag, format=patch.get("format", "2"))
    version = etree.SubElement(element, "version")
    for side in ("source", "target"):
        numbers = etree.SubElement(version, side)
        for target in patch.iterfind("version/target"):
            numbers.attrib.update(target.attrib)
    return element


def beyond(version: CibVersion) -> etree._Element:
    """A patch that says only that whoever holds this version has missed something, so that he asks for the CIB anew."""
    element = etree.Element("diff", format="2")
    numbers = etree.SubElement(element, "version")
    for side in ("source", "target"):
        with_version(etree.SubElement(numbers, side), version._replace(num_updates=version.num_updates + 1))
    return element


def with_version(element: etree._Element, version: CibVersion) -> etree._Element:
    for name, value in version._asdict().items():
        element.set(name, str(value))
    return element


def sync_copy(request: etree._Element, requester: str, cib: etree._Element) -> etree._Element:
    """Our whole CIB as a `cib_replace` that leaves the counters alone, in answer to a sync request."""
    element = etree.Element("copy")
    for name in _COPIED:
        value = request.get(name)
        if value is not None and name != "cib_host":
            element.set(name, value)
    for name, value in (
        ("t", "cib"),
        ("cib_op", "cib_replace"),
        ("cib_isreplyto", requester),
        ("original_cib_op", "cib_sync"),
        ("cib_update", "true"),
        ("crm_feature_set", FEATURE_SET),
        ("digest", digest_v2(cib)),
    ):
        element.set(name, value)
    return wrap(element, copy_tree(cib))


def announcement(number: str, to: str | None) -> etree._Element:
    """That a copy will follow, for one peer or for all. Who does not know that does nothing."""
    element = etree.Element("copy-follows", {"t": "cib", "cib_op": "noop", COPY_NUMBER: number})
    if to is not None:
        element.set(COPY_FOR, to)
    return element


def copy_for(peer: str, cib: etree._Element) -> etree._Element:
    """Our whole CIB for one peer that has not asked for it."""
    return sync_copy(resync_request(peer), peer, cib)


def resync_request(node: str) -> etree._Element:
    """Ask all peers for their CIB."""
    return etree.Element("sync-me", t="cib", cib_op="cib_sync_one", cib_delegated_from=node)


def ping(number: int) -> etree._Element:
    """The primary's question for everybody's digest."""
    return etree.Element("ping", t="cib", cib_op="ping", cib_ping_id=str(number), crm_feature_set=FEATURE_SET)


def greeting(version: CibVersion) -> etree._Element:
    """To a peer that we have just met: what version our CIB has. Who does not know greetings answers as to a ping."""
    element = with_version(ping(int(GREETING)), version)
    element.set(KNOWS_TERMS, "true")
    return element


def ping_response(number: str | None, digest: str, cib: etree._Element) -> etree._Element:
    """The answer to a ping: our digest and the attributes of our root."""
    element = etree.Element("ping_response", crm_feature_set=FEATURE_SET, digest=digest)
    if number is not None:
        element.set("cib_ping_id", number)
    return wrap(element, shallow(cib))


def upgrade_command(request: etree._Element, origin: str) -> etree._Element:
    """The primary's order to all to upgrade, or, with `cib_upgrade_rc` set, its refusal to the origin."""
    element = etree.Element("cib_process_upgrade_server", t="cib", cib_op="cib_upgrade")
    element.set("cib_delegated_from", origin)
    for name in ("cib_clientid", "cib_callopt", "cib_callid"):
        value = request.get(name)
        if value is not None:
            element.set(name, value)
    return element


def exit_notification() -> etree._Element:
    return etree.Element("exit-notification", t="cib", cib_op="cib_shutdown_req")
