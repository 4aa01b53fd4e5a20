"""The rules that grant or deny each request to a daemon (no I/O).

`permission_table.py` lists the requests. `PacemakerServer` and the Corosync services check every request here first,
and refuse any that is not listed. docs/reference/permissions.md is generated from the same table.

The CIB's ACLs apply to all users except root and the cluster user. The CIB manager enforces them for its own clients.
Other daemons write to the CIB with their own privileges, so they first check that the user may write to the affected
paths, which `list_affected_paths` returns.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass
from enum import Enum

from lxml import etree

from hashell.model.cib.acl import Place, Step
from hashell.model.cib.document import requests_in
from hashell.model.values.scalars import integer_of


class AllowedUsers(Enum):
    """The users who are allowed to send a request."""

    MEMBERS = "root, hacluster and every member of haclient"
    RULES = "the same, but users subject to ACLs need write access to the affected part of the CIB"
    ADMITTED = "root, hacluster and those listed under `uidgid` in corosync.conf"
    CLUSTER = "root and hacluster"
    DAEMONS = "no client at all: daemons send it to their peers"


class Verdict(Enum):
    GRANTED = 0
    ASK = 1  # ACLs decide, if they apply to the user
    DENIED = 2
    UNKNOWN = 3  #: not in the table


@dataclass(frozen=True, slots=True)
class AccessEntry:
    """A permission table entry, which specifies the users who may send one type of request to a daemon.

    If Corosync or Pacemaker allows different users, `original` names them and `why` explains the difference.
    """

    name: str
    who: AllowedUsers
    does: str
    original: AllowedUsers | None = None
    why: str = ""


# Cluster subsystem names. Any other sender of an envelope is a client (docs/protocols/daemons.md 1.4).
_SUBSYSTEMS = ("", "crmd", "dc", "tengine", "pengine", "lrmd", "attrd", "cib", "stonith-ng", "pacemakerd")  # fmt: skip
# Read-only fence agent actions.
_READ_ONLY_ACTIONS = ("monitor", "status", "list", "list-status", "metadata", "validate-all")
# Node attributes reserved for communication between daemons.
RESERVED = SHUTDOWN, PROTOCOL = "shutdown", "#attrd-protocol"
INSTANCE = "instance_attributes"
_CLEANUP, _NODEID = 1 << 19, 512
# The XML attributes that clients may set in messages relayed unchanged to peers. A peer would trust any other attribute
# as coming from this daemon.
_CLIENT_ATTRIBUTES = {
    "cib": re.compile(
        r"t|cib_(op|host|section|user|clientname|callid|callopt|notify_type|notify_activate|skip_history)"
    ),
    "attrd": re.compile(r"t|src|task|reap|attr_(?!writer$|version$)\w+"),
}


def decide_access(line: AccessEntry | None, *, privileged: bool, admitted: bool = False) -> Verdict:
    """Return whether a request is granted, refused or needs an ACL check, given its permission table entry.

    `privileged` means that the client is root or the cluster user.
    """
    if line is None:
        return Verdict.UNKNOWN
    if line.who is AllowedUsers.DAEMONS:
        return Verdict.DENIED
    if privileged or line.who is AllowedUsers.MEMBERS or (admitted and line.who is AllowedUsers.ADMITTED):
        return Verdict.GRANTED
    return Verdict.ASK if line.who is AllowedUsers.RULES else Verdict.DENIED


def classify_request(service: str, element: etree._Element) -> str:
    """Return the key under which a request to a Pacemaker daemon is listed in the permission table."""
    get = element.get
    if service == "cib":
        return get("cib_op") or ""
    if service == "lrmd":
        return get("lrmd_op") or ""
    if service == "attrd":
        task = get("task") or ""
        names = {part.get("attr_name") or get("attr_name") for part in list(element) or [element]}
        own = [name for name in RESERVED if name in names and task.startswith("update")]
        return f"update of {own[0]}" if own else task
    if service == "stonith-ng":
        return _fencer_name(element)
    task = get("crm_task") or ""
    if service == "crmd" and (get("subt") == "response" or get("crm_sys_to", "") not in ("", "crmd", "dc", "lrmd")):
        return "response"
    return task


def _fencer_name(element: etree._Element) -> str:
    op = element.get("st_op") or element.get("crm_task") or ""
    if op == "st_execute":
        asked = [part for part in element.iter() if part.get("st_device_id") is not None]
        looking = all((part.get("st_device_action") or "monitor") in _READ_ONLY_ACTIONS for part in asked)
        return op if looking else "st_execute, other actions"
    if op == "st_fence_history" and integer_of(element, "st_callopt") & _CLEANUP:
        return "st_fence_history, cleanup"
    return op


def strip_daemon_attributes(service: str, element: etree._Element) -> None:
    """Remove the attributes that only daemons may set from a client's message."""
    said = _CLIENT_ATTRIBUTES.get(service)
    if said is None:
        return
    for part in requests_in(element) if service == "cib" else list(element.iter(etree.Element)):
        for name in [name for name in part.attrib if not said.fullmatch(str(name))]:
            del part.attrib[name]


def is_client_request(message: etree._Element) -> bool:
    """Return whether a message from another node's controller is a request forwarded on behalf of a client."""
    return message.get("subt") != "response" and message.get("crm_sys_from", "") not in _SUBSYSTEMS


# -- places ---------------------------------------------------------------------------------------------------


def list_affected_paths(service: str, element: etree._Element, node: str) -> list[Place]:
    """Return the CIB paths to which a request needs write access. `node` is the local node's name."""
    if service == "attrd":
        task = element.get("task")
        if task == "clear-failure":
            return [_history_path(element.get("attr_host") or None, element.get("attr_resource") or None)]
        if task == "peer-remove":
            return [_node_entry_path(element, "attr_host", "attr_host_id")]
        if task == "refresh":
            return [(*_node_state_path(None), Step("transient_attributes"))]
        return [_attribute_path(element, part, node) for part in list(element.iterchildren("op")) or [element]]
    if service == "crmd":
        return list(_controller_paths(element, node))
    if service == "stonith-ng":
        return list(_fencer_paths(element))
    # The CIB manager checks ACLs itself, against the changes that a request would make.
    return [()] if element.get("cib_op") in ("cib_sync", "cib_sync_one") else []


def _node_state_path(node: str | None, key: str = "uname") -> Place:
    return Step("status"), Step("node_state", key, node)


def _history_path(node: str | None, resource: str | None) -> Place:
    """Return the CIB path of a resource's history on a node. None means all nodes or all resources."""
    if resource is None:
        return (*_node_state_path(node), Step("lrm"))
    return (*_node_state_path(node), Step("lrm"), Step("lrm_resources"), Step("lrm_resource", "id", resource))


def _node_entry_path(element: etree._Element, *names: str) -> Place:
    """Return the CIB path of the `<node>` entry that a request refers to.

    `names` lists the request attributes that may identify the node; the first non-empty one is used.
    """
    name = next((name for name in names if element.get(name)), names[0])
    step = Step("node", "id" if name.endswith("id") else "uname", element.get(name) or None)
    return Step("configuration"), Step("nodes"), step


def _attribute_path(element: etree._Element, part: etree._Element, node: str) -> Place:
    """Return the CIB path that a node attribute update would write to, for an ACL check.

    A request without `attr_host` applies to the local node, and one with an empty `attr_host` applies to all nodes. A
    request that selects attributes by regular expression is treated as writing every attribute, even if it also gives a
    name.
    """
    pattern, name, host = (part.get(key, element.get(key)) for key in ("attr_regex", "attr_name", "attr_host"))
    if pattern:
        name = None
    kind = "utilization" if part.get("attr_set_type", element.get("attr_set_type")) == "utilization" else INSTANCE
    state = _node_state_path(node if host in (None, "localhost") else host or None)
    return (*state, Step("transient_attributes"), Step(kind), Step("nvpair", "name", name or None))


def _controller_paths(message: etree._Element, node: str) -> Iterator[Place]:
    """Yield the CIB paths that a request to the controller would modify, for an ACL check.

    A request to delete resource history affects the node that the request names. Other resource actions affect the node
    that executes them. `node` is the local node's name.
    """
    task, wrapper = message.get("crm_task"), message.find("crm_xml")
    data = wrapper[0] if wrapper is not None and len(wrapper) else None
    there, named = message.get("crm_host_to"), data.get("on_node") if data is not None else None
    if task == "rm_node_cache":
        yield _node_entry_path(message, "id", "uname")
    elif task == "probe_again":
        for name in dict.fromkeys(name for name in (there, named) if name) or [None]:
            yield _history_path(name, None)
    else:
        target = data.find("primitive") if data is not None else None
        # A request to the DC runs on the DC's node, whichever node the message names.
        here = None if message.get("crm_sys_to") == "dc" else there or node
        host = (task == "lrm_delete" and named) or here
        yield _history_path(host, (target.get("id") or None) if target is not None else None)


def _fencer_paths(element: etree._Element) -> Iterator[Place]:
    if element.get("crm_task") == "rm_node_cache":
        yield _node_entry_path(element, "uname")
        return
    targets: list[str | None] = [found.get("st_target") for found in element.iter() if found.get("st_target")]
    for target in targets or [None]:
        yield _node_state_path(target, "id" if integer_of(element, "st_callopt") & _NODEID else "uname")
