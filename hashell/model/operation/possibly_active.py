"""Records of resources that may be active on a node although its operation history does not show them.

Only a stop, a probe or fencing ends such a record. It is in the node's `<node_state>`, so it outlives the DC. It has
one of two forms, both of which Pacemaker ignores:

- An `<lrm_resource>` with a mark and no results replaces an erased history. The next result ends it.
- An element beside the history stands for an operation that the node does not report itself, such as a migration
  towards it. The node's older results say nothing about that operation, so the DC deletes the element explicitly.
  A DC that runs Pacemaker does not. For that case, the record of a migration has the node's highest
  call id, and a successful stop with a higher one ends it.

See rule R6 in docs/internals/controller.md.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from typing import Final

from lxml import etree

from hashell.model.cib.document import shallow_copy
from hashell.model.operation.history import was_active
from hashell.model.operation.unfinished import IN_PROGRESS, has_ended
from hashell.model.query.agent import read_agent
from hashell.model.result_codes import ExecStatus
from hashell.model.text.xml_format import xpath_literal
from hashell.model.values.scalars import integer, integer_of

MARK: Final = "possibly-active"
UNREPORTED: Final = "possibly_active"
_HISTORIES: Final = "lrm/lrm_resources/lrm_resource"
# Selects a record whose resource has been stopped since. An empty or missing call id compares as false.
_IS_STOPPED = (
    f"@call-id < ../{_HISTORIES}[@id={{resource}}]/lrm_rsc_op[@operation='stop'][@op-status='0'][@rc-code='0']/@call-id"
)
_HAS_JOINED = etree.XPath(
    "@in_ccm!='0' and @in_ccm!='false'"
    " and (@remote_node='true' or (@join='member' and @crmd!='0' and @crmd!='offline'))"
)
_STATE_PATH = re.compile(r"/cib/status/node_state\[@id='([^']*)'\]")
_UNREPORTED_PATH = re.compile(rf"{_STATE_PATH.pattern}/{UNREPORTED}\[@id='([^']*)'\]")


def _is_erased(history: etree._Element) -> bool:
    """Return whether an `<lrm_resource>` replaces the history of an active resource, and has no result yet."""
    results = (entry for entry in history if integer_of(entry, "op-status") != ExecStatus.PENDING)
    return history.get(MARK) == "true" and next(results, None) is None


def has_joined(state: etree._Element) -> bool:
    """Return whether a `<node_state>` shows a joined node, whose history is therefore current."""
    return bool(_HAS_JOINED(state))


def may_be_active(history: etree._Element) -> bool:
    """Return whether the resource of an `<lrm_resource>` may still run if its node's cluster daemons have exited.

    Fence devices and remote connections cannot, because they exist only inside those daemons.
    """
    if not (was_active(history) or _is_erased(history)):
        return False
    agent = read_agent(history)
    return not (agent.is_fencing or agent.is_remote)


def list_erased(state: etree._Element) -> list[str]:
    """Return the resources that were active on a node when their history was erased, and have no result since."""
    return [history.get("id", "") for history in state.iterfind(f"{_HISTORIES}[@{MARK}]") if _is_erased(history)]


def list_unreported(state: etree._Element) -> list[str]:
    """Return the resources that an operation missing from a node's history may have activated there."""
    return [record.get("id", "") for record in state.iterchildren(UNREPORTED) if not has_stop_ended(record)]


def has_stop_ended(record: etree._Element) -> bool:
    """Return whether a successful stop has followed the migration that a `<possibly_active>` stands for."""
    is_stopped = record.xpath(_IS_STOPPED.format(resource=xpath_literal(record.get("id", ""))))
    return bool(is_stopped) and not may_still_arrive(record)


def may_still_arrive(record: etree._Element) -> bool:
    """Return whether another node may still be running the `migrate_to` that a `<possibly_active>` stands for."""
    status = next(record.iterancestors("status"), None)
    if status is None:
        return True
    for state in status.iterchildren("node_state"):
        histories = (history for history in state.iterfind(_HISTORIES) if history.get("id") == record.get("id"))
        for history in histories if state is not record.getparent() else ():
            is_unheard = may_be_active(history) and not _HAS_JOINED(state)
            if is_unheard or _is_erased(history) or any(map(_is_migrating, history)):
                return True
    return False


def _is_migrating(entry: etree._Element) -> bool:
    """Return whether an `<lrm_rsc_op>` shows a `migrate_to` that has not ended."""
    if entry.get(IN_PROGRESS) == "migrate_to":
        return not has_ended(entry, "migrate_to")
    return entry.get("operation") == "migrate_to" and integer_of(entry, "op-status") == ExecStatus.PENDING


def read_highest_call_ids(cib: etree._Element) -> dict[str, int]:
    """Return the highest call id in each node's history, by node id."""
    return {
        state.get("id", ""): max(map(integer, {op.get("call-id") for op in state.iter("lrm_rsc_op")}), default=0)
        for state in cib.iterfind("status/node_state")
    }


def list_possibly_active(state: etree._Element) -> list[str]:
    """Return every resource that may be active on a node, according to its history or a record."""
    histories = filter(may_be_active, state.iterfind(_HISTORIES))
    return [*(history.get("id", "") for history in histories), *list_unreported(state)]


def list_hidden(cib: etree._Element, state: etree._Element, *, is_parsed: bool) -> list[str]:
    """Return the resources that the scheduler may overlook on a node that has not joined, or inside its guests.

    `is_parsed` means that the scheduler reads the node's history, which it does only with fencing.
    """
    own = [*list_erased(state), *list_unreported(state)] if is_parsed else list_possibly_active(state)
    return own + _list_behind_lost_connections(cib) if own else []


def _list_behind_lost_connections(cib: etree._Element) -> list[str]:
    """Return the resources that may be active on the remote and guest nodes to which no joined node is connected."""
    connections = cib.iterfind(f"status/node_state[@join='member']/{_HISTORIES}[@type='remote']")
    connected = {history.get("id") for history in connections if was_active(history)}
    states = cib.iterfind("status/node_state[@remote_node='true']")
    return [id for state in states if state.get("id") not in connected for id in list_possibly_active(state)]


def list_omitted_guests(known: etree._Element, reported: etree._Element) -> list[str]:
    """Return the guest and bundle nodes whose active connections a joining node has forgotten."""
    ids = {history.get("id") for history in reported.iterfind(_HISTORIES)}
    connections = known.iterfind(f"{_HISTORIES}[@type='remote'][@container]")
    return [history.get("id", "") for history in connections if was_active(history) and history.get("id") not in ids]


def build_erasable_path(node_id: str) -> str:
    """Build the XPath of a node's history without the marks, which must be current."""
    histories = f"//node_state[@id={xpath_literal(node_id)}]/{_HISTORIES}"
    return f"{histories}[not(@{MARK}='true')] | {histories}[@{MARK}='true']/*"


def build_marks(state: etree._Element) -> etree._Element:
    """Build the update of a `<node_state>` that marks exactly its active resources, before their history is erased."""
    update = etree.Element("node_state", id=state.get("id", ""))
    resources = etree.SubElement(etree.SubElement(update, "lrm", id=state.get("id", "")), "lrm_resources")
    for history in state.iterfind(_HISTORIES):
        if (is_active := may_be_active(history)) or history.get(MARK):
            resources.append(shallow_copy(history))
            resources[-1].set(MARK, "true" if is_active else "false")
    return update


def keep_omitted(known: etree._Element, reported: etree._Element) -> None:
    """Add marks to the `<node_state>` that a joining node reports, for the active resources that it has forgotten."""
    for resources in reported.iterfind("lrm/lrm_resources"):
        ids = {history.get("id") for history in resources}
        marks = build_marks(known).findall(f"{_HISTORIES}[@{MARK}='true']")
        resources.extend(mark for mark in marks if mark.get("id") not in ids)


def build_unreported(node_id: str, resource: str, call_id: int | None = None, **attributes: str) -> etree._Element:
    """Build the update of a `<node_state>` which records that an unreported operation may activate a resource there.

    A stop with a call id above `call_id` ends the record. With None, only the DC does.
    """
    update = etree.Element("node_state", id=node_id)
    record = etree.SubElement(update, UNREPORTED, {"id": resource, **attributes})
    record.set("call-id", "" if call_id is None else str(call_id))  # it replaces that of an earlier record
    return update


def find_unreported(cib: etree._Element, unheard: Iterable[etree._Element]) -> set[tuple[str, str]]:
    """Return the (node id, resource) of each unreported operation, unless a migration may still deliver the resource.

    That is assumed during a remote node's `migrate_to`, and for the resources of the `<node_state>` elements `unheard`.
    """
    records = {
        (state.get("id", ""), id) for state in cib.iterfind("status/node_state") for id in list_unreported(state)
    }
    if not records:
        return records
    migrating = f"status/node_state[@remote_node]/{_HISTORIES}/*[@operation='migrate_to'][@op-status='-1']/.."
    busy = {history.get("id", "") for history in cib.iterfind(migrating)}
    busy.update(*map(list_possibly_active, unheard))
    return {(node_id, id) for node_id, id in records if id not in busy}


def build_record_path(node_id: str, resource: str) -> str:
    """Build the XPath of a resource's `<possibly_active>` on a node."""
    return f"/cib/status/node_state[@id={xpath_literal(node_id)}]/{UNREPORTED}[@id={xpath_literal(resource)}]"


def build_obsolete_path(node_id: str, resource: str, probe: etree._Element) -> str:
    """Build the XPath of the entries that a probe's `<lrm_rsc_op>` makes misleading.

    The probe overwrites the stop which showed that the monitors and the departure of an earlier stay are obsolete.
    """
    state, id = f"/cib/status/node_state[@id={xpath_literal(node_id)}]", xpath_literal(resource)
    earlier = f"[@id=@operation_key][@operation!='migrate_from'][@call-id<{integer_of(probe, 'call-id')}]"
    return f"{state}/{_HISTORIES}[@id={id}]/lrm_rsc_op{earlier}"


def build_stopped_path(node_id: str, resource: str) -> str:
    """Build the XPath that matches the record of a migration only if a successful stop has followed it."""
    return f"{build_record_path(node_id, resource)}[{_IS_STOPPED.format(resource=xpath_literal(resource))}]"


def find_written_unreported(diff: etree._Element) -> Iterator[tuple[str, etree._Element]]:
    """Yield the node id and the element of each `<possibly_active>` that a CIB diff creates or changes."""
    for record in diff.iter(UNREPORTED):
        change = next(record.iterancestors("change"), diff)
        if (state := next(record.iterancestors("node_state"), None)) is not None:
            yield state.get("id", ""), record
        elif found := _STATE_PATH.match(change.get("path", "")):
            yield found[1], record


def find_deleted_unreported(diff: etree._Element) -> Iterator[tuple[str, str]]:
    """Yield the node id and the resource of each record of an unreported operation that a CIB diff deletes."""
    for change in diff.iterfind("change[@operation='delete']"):
        if found := _UNREPORTED_PATH.fullmatch(change.get("path", "")):
            yield found[1], found[2]
