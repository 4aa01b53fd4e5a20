"""Who may do what: the rules by which each request of each daemon is carried out or refused. Pure.

`table.py` has the requests; `PacemakerServer` and the ring's services ask here before a daemon sees one, and a
request that is not in the table is refused. docs/reference/permissions.md is made from the same table.

Access rules (ACLs) of the CIB bind who is neither root nor the cluster's own user. The CIB manager keeps them for what
is written through it. Other daemons act in the CIB with rights of their own, so they ask first whether the user might
change the place that the request is about: `places` says which.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass
from enum import Enum

from lxml import etree

from hashell.model.acl import Place, Step
from hashell.model.document import requests_in
from hashell.model.values import integer_of


class Who(Enum):
    """For whom a request is carried out."""

    MEMBERS = "root, hacluster and every member of haclient"
    RULES = "the same, but of those whom access rules bind only who may write the place that it is about"
    ADMITTED = "root, hacluster and whom `uidgid` in corosync.conf admits"
    CLUSTER = "root and hacluster"
    DAEMONS = "no client at all: daemons send it to their peers"


class Verdict(Enum):
    GRANTED = 0
    ASK = 1  #: access rules decide, if they bind the user
    DENIED = 2
    UNKNOWN = 3  #: not in the table


@dataclass(frozen=True, slots=True)
class Line:
    """One request. `original` is for whom Corosync or Pacemaker carries it out where that differs, and `why` ours."""

    name: str
    who: Who
    does: str
    original: Who | None = None
    why: str = ""


#: Subsystems of the controllers; whoever else sends an envelope is a client of one of them
#: (docs/reference/daemons.md 1.4).
_SUBSYSTEMS = ("", "crmd", "dc", "tengine", "pengine", "lrmd", "attrd", "cib", "stonith-ng", "pacemakerd")  # fmt: skip
#: Actions of a fence agent that only look.
_LOOKING = ("monitor", "status", "list", "list-status", "metadata", "validate-all")
#: Attributes by which daemons tell each other about themselves.
RESERVED = SHUTDOWN, PROTOCOL = "shutdown", "#attrd-protocol"
INSTANCE = "instance_attributes"
_CLEANUP, _NODEID = 1 << 19, 512
#: What clients say in messages that are passed on to peers as they are. Everything else a peer would take for ours.
_SAID = {
    "cib": re.compile(r"t|cib_(op|host|section|user|clientname|callid|callopt|notify_type|notify_activate)"),
    "attrd": re.compile(r"t|src|task|reap|attr_(?!writer$|version$)\w+"),
}


def judge(line: Line | None, *, privileged: bool, admitted: bool = False) -> Verdict:
    """What is known without a look at the CIB. `privileged`: root or the cluster's own user."""
    if line is None:
        return Verdict.UNKNOWN
    if line.who is Who.DAEMONS:
        return Verdict.DENIED
    if privileged or line.who is Who.MEMBERS or (admitted and line.who is Who.ADMITTED):
        return Verdict.GRANTED
    return Verdict.ASK if line.who is Who.RULES else Verdict.DENIED


def name_of(service: str, element: etree._Element) -> str:
    """The name under which a request to one of Pacemaker's daemons stands in the table."""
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
        looking = all((part.get("st_device_action") or "monitor") in _LOOKING for part in asked)
        return op if looking else "st_execute, other actions"
    if op == "st_fence_history" and integer_of(element, "st_callopt") & _CLEANUP:
        return "st_fence_history, cleanup"
    return op


def take_out(service: str, element: etree._Element) -> None:
    """Remove from a client's message what only daemons say to each other."""
    said = _SAID.get(service)
    if said is None:
        return
    for part in requests_in(element) if service == "cib" else list(element.iter(etree.Element)):
        for name in [name for name in part.attrib if not said.fullmatch(str(name))]:
            del part.attrib[name]


def of_a_client(message: etree._Element) -> bool:
    """Whether an envelope of another controller is the request of one of its clients."""
    return message.get("subt") != "response" and message.get("crm_sys_from", "") not in _SUBSYSTEMS


# -- places ---------------------------------------------------------------------------------------------------


def places(service: str, element: etree._Element, node: str) -> list[Place]:
    """The places of the CIB that the user of a request must be allowed to write; `node` is the one we are on."""
    if service == "attrd":
        task = element.get("task")
        if task == "clear-failure":
            return [_history(element.get("attr_host") or None, element.get("attr_resource") or None)]
        if task == "peer-remove":
            return [_listed(element, "attr_host", "attr_host_id")]
        if task == "refresh":
            return [(*_state(None), Step("transient_attributes"))]
        return [_of_attribute(element, part, node) for part in list(element.iterchildren("op")) or [element]]
    if service == "crmd":
        return list(_of_controller(element, node))
    if service == "stonith-ng":
        return list(_of_fencer(element))
    # The CIB manager judges by itself what a request would change.
    return [()] if element.get("cib_op") in ("cib_sync", "cib_sync_one") else []


def _state(node: str | None, key: str = "uname") -> Place:
    return Step("status"), Step("node_state", key, node)


def _history(node: str | None, resource: str | None) -> Place:
    """The history of a resource on a node; of all with None."""
    if resource is None:
        return (*_state(node), Step("lrm"))
    return (*_state(node), Step("lrm"), Step("lrm_resources"), Step("lrm_resource", "id", resource))


def _listed(element: etree._Element, *names: str) -> Place:
    """The entry of the node that an element names, by the first of its attributes that says something."""
    name = next((name for name in names if element.get(name)), names[0])
    step = Step("node", "id" if name.endswith("id") else "uname", element.get(name) or None)
    return Step("configuration"), Step("nodes"), step


def _of_attribute(element: etree._Element, part: etree._Element, node: str) -> Place:
    """Where an update writes. Said without a node it is for this one, with an empty one for all; a pattern is for any
    attribute, whatever name stands beside it."""
    pattern, name, host = (part.get(key, element.get(key)) for key in ("attr_regex", "attr_name", "attr_host"))
    if pattern:
        name = None
    kind = "utilization" if part.get("attr_set_type", element.get("attr_set_type")) == "utilization" else INSTANCE
    state = _state(node if host in (None, "localhost") else host or None)
    return (*state, Step("transient_attributes"), Step(kind), Step("nvpair", "name", name or None))


def _of_controller(message: etree._Element, node: str) -> Iterator[Place]:
    """A controller deletes what the message names, and makes everything else on the node where it runs."""
    task, wrapper = message.get("crm_task"), message.find("crm_xml")
    data = wrapper[0] if wrapper is not None and len(wrapper) else None
    there, named = message.get("crm_host_to"), data.get("on_node") if data is not None else None
    if task == "rm_node_cache":
        yield _listed(message, "id", "uname")
    elif task == "probe_again":
        for name in dict.fromkeys(name for name in (there, named) if name) or [None]:
            yield _history(name, None)
    else:
        target = data.find("primitive") if data is not None else None
        # What is sent to the DC is done where that is, whichever node the message names.
        here = None if message.get("crm_sys_to") == "dc" else there or node
        host = (task == "lrm_delete" and named) or here
        yield _history(host, (target.get("id") or None) if target is not None else None)


def _of_fencer(element: etree._Element) -> Iterator[Place]:
    if element.get("crm_task") == "rm_node_cache":
        yield _listed(element, "uname")
        return
    targets: list[str | None] = [found.get("st_target") for found in element.iter() if found.get("st_target")]
    for target in targets or [None]:
        yield _state(target, "id" if integer_of(element, "st_callopt") & _NODEID else "uname")
