"""The CIB manager's messages: client commands, replies, notifications and peer messages.

See docs/protocols/ipc.md 3.2 and docs/protocols/daemons.md 2.3, 2.6, 2.7.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from lxml import etree

from hashell.model.cib.digest import digest_v2
from hashell.model.cib.document import CallOption, copy_tree, shallow_copy
from hashell.model.cib.version import FEATURE_SET, CibVersion
from hashell.stack.wire.cib.history_filter import SKIP_HISTORY

# The notification that nodes have left the membership; a hashell extension.
LEFT = "cib_left_notify"
# The ping id that marks a greeting to a new peer. The primary's ping ids start at 1.
GREETING = "0"
#: The section of a client's ping that asks for the digests of all members; a hashell extension.
ALL_DIGESTS = "all-digests"
#: The section of a client's ping that is answered once the present CIB is committed; a hashell extension.
COMMIT = "commit"
# On a patch that only raises the CIB version: the peer that should receive the CIB afterwards.
LIFTED_FOR = "cib_lifted_for"
# On a sync announcement: its number, which the copy repeats, and the recipient unless it is for all peers.
COPY_NUMBER, COPY_FOR = "cib_copy", "cib_copy_for"
#: The attribute of a copy whose sender knows of a newer CIB.
COPY_OLD = "cib_copy_old"
# The start of the client id that labels a request to repeat a copy.
_REPEAT = "repeat-"
#: The attribute of a reply that gives the reason why an applied change may still be lost.
CAVEAT = "cib_caveat"
#: In the reply to a query to which ACLs apply: how much of the CIB they hide. Pacemaker does not send it.
HIDDEN = "cib_acl_hides"
#: The attribute of a greeting whose sender raises terms.
KNOWS_TERMS = "cib_terms"
# The attributes that a sync copy inherits from the request, in this order.
_COPIED = (
    "t",
    "cib_clientid",
    "cib_callopt",
    "cib_callid",
    "cib_op",
    "cib_isreplyto",
    "cib_section",
    "cib_rc",
    "cib_delegated_from",
    "cib_update",
    "cib_clientname",
    "cib_user",
    "cib_notify_type",
    "cib_notify_activate",
)

_NOTIFIED = ("cib_op", "cib_clientid", "cib_clientname", "cib_callid", "src")


def attach_calldata(parent: etree._Element, data: etree._Element | None) -> etree._Element:
    """Attach an XML payload, if any, to a CIB manager message as `<cib_calldata>`, and return the message.

    The payload is moved, not copied.
    """
    if data is not None:
        etree.SubElement(parent, "cib_calldata").append(data)
    return parent


def _copy_attributes(source: etree._Element, target: etree._Element, names: Sequence[str]) -> None:
    for name in names:
        if (value := source.get(name)) is not None:
            target.set(name, value)


def output_of(message: etree._Element) -> etree._Element | None:
    """Return the element inside a message's `<cib_calldata>`, or None."""
    holder = message.find("cib_calldata")
    return holder[0] if holder is not None and len(holder) else None


# -- of clients ----------------------------------------------------------------------------------------------


def registration(name: str) -> etree._Element:
    """Build the `register` request with which a client announces its name."""
    element = etree.Element("cib_command", t="cib", cib_op="register", cib_clientname=name, cib_callid="1")
    element.set("cib_callopt", str(int(CallOption.SYNC_CALL)))
    return element


def subscription(kind: str = "cib_diff_notify", *, with_history: bool = True) -> etree._Element:
    """Build a request to subscribe to notifications, by default of CIB changes."""
    element = etree.Element("cib-callback", cib_op="cib_notify", cib_notify_type=kind, cib_notify_activate="1")
    if not with_history:
        element.set(SKIP_HISTORY, "true")
    return element


def nodes_left_notification(node_ids: Sequence[int], version: CibVersion) -> etree._Element:
    """Build the notification to CIB clients that nodes left the cluster, with the CIB version when they left."""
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
    """Build a `<cib_command>` as Pacemaker's client library does. `data` is copied."""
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
    """Return a `<cib_transaction>` that contains the given CIB requests. The elements are moved, not copied."""
    element = etree.Element("cib_transaction")
    element.extend(commands)
    return element


# -- of the manager ------------------------------------------------------------------------------------------


def registration_reply(client_id: str) -> etree._Element:
    """Build the reply to a registration, which carries the client's id."""
    return etree.Element("cib_common_callback_worker", cib_op="register", cib_clientid=client_id)


def reply(request: etree._Element, rc: int, output: etree._Element | None) -> etree._Element:
    """Build the CIB manager's `<cib-reply>` to a request.

    If the reply goes to another node, the caller must add the `cib_isreplyto` attribute.
    """
    element = etree.Element("cib-reply", t="cib")
    _copy_attributes(request, element, ("cib_op", "cib_callid", "cib_clientid", HIDDEN))
    element.set("cib_callopt", request.get("cib_callopt", "0"))
    element.set("cib_rc", str(int(rc)))
    return attach_calldata(element, output)


def notification(request: etree._Element, rc: int, patch: etree._Element) -> etree._Element:
    """Build the `cib_diff_notify` event for a request that changed the CIB or tried to."""
    element = etree.Element("notify", t="cib_notify", subt="cib_diff_notify")
    _copy_attributes(request, element, _NOTIFIED)
    element.set("cib_rc", str(int(rc)))
    etree.SubElement(element, "cib_update_result").append(patch)
    return element


def version_only_patch(patch: etree._Element) -> etree._Element:
    """Return a CIB patch with all changes removed, so that it reveals only the resulting version.

    Its source version equals its target version, so it applies to no older CIB and makes subscribers reload.
    """
    element = etree.Element(patch.tag, format=patch.get("format", "2"))
    version = etree.SubElement(element, "version")
    for side in ("source", "target"):
        numbers = etree.SubElement(version, side)
        for target in patch.iterfind("version/target"):
            numbers.attrib.update(target.attrib)
    return element


def reload_patch(version: CibVersion) -> etree._Element:
    """Build an empty CIB patch that forces a subscriber with the given CIB version to reload the whole CIB.

    The patch is based on the next version, so it cannot be applied.
    """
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
    """Build the reply to a sync request: the whole CIB as a `cib_replace` that keeps its version numbers."""
    element = etree.Element("copy")
    _copy_attributes(request, element, _COPIED)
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
    return attach_calldata(element, copy_tree(cib))


def announcement(number: str, to: str | None) -> etree._Element:
    """Build the message that announces a transfer of the whole CIB to the peer `to`, or to all peers if None.

    `number` identifies the transfer. Peers that do not support this message ignore it.
    """
    element = etree.Element("copy-follows", {"t": "cib", "cib_op": "noop", COPY_NUMBER: number})
    if to is not None:
        element.set(COPY_FOR, to)
    return element


def copy_for(peer: str, cib: etree._Element) -> etree._Element:
    """Build the message that sends the whole CIB to a peer that has not requested it."""
    return sync_copy(resync_request(peer), peer, cib)


def resync_request(node: str) -> etree._Element:
    """Build a request for all peers to send their CIB."""
    return etree.Element("sync-me", t="cib", cib_op="cib_sync_one", cib_delegated_from=node)


def repeat_request(node: str, peer: str, number: int) -> etree._Element:
    """Build the broadcast that asks one peer to send its CIB to `node` again.

    The label takes the place of a client id, because Pacemaker repeats that attribute in its copy.
    """
    element = resync_request(node)
    element.set("cib_host", peer)
    element.set("cib_clientid", repeat_label(number))
    return element


def repeat_label(number: int) -> str:
    return f"{_REPEAT}{number}"


def read_repeat_label(message: etree._Element) -> str | None:
    """Return the label of a `repeat_request` or of the copy that answers it, or None for other messages."""
    label = message.get("cib_clientid", "")
    return label if label.startswith(_REPEAT) else None


def ping(number: int) -> etree._Element:
    """Build the primary CIB manager's request for every peer's CIB digest."""
    return etree.Element("ping", t="cib", cib_op="ping", cib_ping_id=str(number), crm_feature_set=FEATURE_SET)


def greeting(version: CibVersion) -> etree._Element:
    """Build the message that announces the local CIB version to a new peer.

    Peers that do not know this message treat it as a ping.
    """
    element = with_version(ping(int(GREETING)), version)
    element.set(KNOWS_TERMS, "true")
    return element


def ping_response(number: str | None, digest: str, cib: etree._Element) -> etree._Element:
    """Build a ping reply with the CIB's digest and root attributes."""
    element = etree.Element("ping_response", crm_feature_set=FEATURE_SET, digest=digest)
    if number is not None:
        element.set("cib_ping_id", number)
    return attach_calldata(element, shallow_copy(cib))


def survey_result(responses: Mapping[str, etree._Element]) -> etree._Element:
    """Build the reply to a ping for `ALL_DIGESTS` from each node's `<ping_response>`."""
    result = etree.Element("digests")
    for node, response in responses.items():
        entry = etree.SubElement(result, "copy", node=node, digest=response.get("digest", ""))
        if (root := response.find("cib_calldata/cib")) is not None:
            with_version(entry, CibVersion.of(root))
    return result


def upgrade_command(request: etree._Element, origin: str) -> etree._Element:
    """Build the primary CIB manager's command to upgrade the CIB schema.

    With `cib_upgrade_rc` added, the same message notifies the requesting node that the upgrade was refused.
    """
    element = etree.Element("cib_process_upgrade_server", t="cib", cib_op="cib_upgrade")
    element.set("cib_delegated_from", origin)
    _copy_attributes(request, element, ("cib_clientid", "cib_callopt", "cib_callid"))
    return element


def exit_notification() -> etree._Element:
    return etree.Element("exit-notification", t="cib", cib_op="cib_shutdown_req")
