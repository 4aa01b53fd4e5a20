"""Resources that are active on several nodes at once, and the records that remain after their recovery. No I/O.

The DC writes an `<active_twice>` element directly below `<status>`, and a cleanup deletes it. There it outlives joins,
fencing and elections, and changing it aborts no transition. Pacemaker ignores it.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from typing import Final, NamedTuple, cast

from lxml import etree

from hashell.model.operation.history import RUNNING, has_failed, was_active
from hashell.model.operation.possibly_active import has_joined, list_unreported
from hashell.model.operation.unfinished import IN_PROGRESS, has_ended
from hashell.model.query import CibQuery
from hashell.model.result_codes import ExecStatus
from hashell.model.text.xml_format import xpath_literal
from hashell.model.values.durations import milliseconds
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import integer_of, is_true

TAG: Final = "active_twice"
#: Seconds for which a start or a probe shows that a resource is active, although its monitor has not followed.
_FRESH_SECONDS: Final = 60
# Most histories have only a stop or a probe that found nothing, and this precedes every failover.
_CANDIDATES = etree.XPath(
    "lrm/lrm_resources/lrm_resource[not($id) or @id=$id][lrm_rsc_op[@interval='0'][@rc-code!='7'][@operation!='stop']]"
)


class Duplicate(NamedTuple):
    """The record that a resource was active on several nodes, or was a primary beside the node with its data."""

    resource: str
    nodes: tuple[str, ...]
    when: int  #: when the DC found it, in epoch seconds
    evidence: tuple[str, ...] = ()  #: identifies the results that showed it, to tell a new occurrence from this one
    is_outdated_primary: bool = False  #: the list of current replicas lacked the `nodes`

    @property
    def path(self) -> str:
        """The XPath of this record in the CIB."""
        return f"/cib/status/{TAG}[@id={xpath_literal(self.resource)}]"

    def build_status(self) -> etree._Element:
        """Build the `<status>` update that creates or replaces this record."""
        status = etree.Element("status")
        values = {"nodes": " ".join(self.nodes), "time": str(self.when), "evidence": " ".join(self.evidence)}
        values |= {"outdated-primary": "true"} if self.is_outdated_primary else {}
        etree.SubElement(status, TAG, {"id": self.resource, **values})
        return status

    def remove_from(self, cib: etree._Element) -> None:
        """Delete this record from a CIB, in place."""
        for status in cib.iterfind("status"):
            for element in status.findall(TAG):
                if element.get("id") == self.resource:
                    status.remove(element)


def read_duplicates(cib: etree._Element) -> list[Duplicate]:
    """Return the records in a CIB."""
    return [
        Duplicate(
            each.get("id", ""),
            tuple(each.get("nodes", "").split()),
            integer_of(each, "time"),
            tuple(each.get("evidence", "").split()),
            is_true(each.get("outdated-primary")),
        )
        for each in cib.iterfind(f"status/{TAG}")
    ]


def find_copies(cib: etree._Element, only: str = "") -> dict[str, dict[str, etree._Element]]:
    """Return, by resource and node, the `<lrm_resource>` of each resource that is active on several joined nodes.

    `only` limits the search to one resource. A resource that is migrating is left out, and so are anonymous clones,
    fence devices and remote connections.
    """
    found: dict[str, dict[str, etree._Element]] = {}
    migrating: set[str] = set()
    for state in cib.iterfind("status/node_state"):
        migrating.update(list_unreported(state))
        for history in (
            filter(was_active, cast("list[etree._Element]", _CANDIDATES(state, id=only))) if has_joined(state) else ()
        ):
            found.setdefault(history.get("id", ""), {})[state.get("uname", "")] = history
    several = {id: copies for id, copies in found.items() if len(copies) > 1 and id not in migrating}
    exclusive = set(_list_exclusive(cib, {base_name(id) for id in several})) if several else set()
    return {
        id: copies
        for id, copies in several.items()
        if _strip_number(id) in exclusive and not any(map(_is_migrating, copies.values()))
    }


def find_duplicates(cib: etree._Element, now: int, absent: Collection[str] = ()) -> Iterator[Duplicate]:
    """Yield a record for each resource that its agent reports as running on several nodes, other than `absent`.

    The scheduler also counts a failed probe and an outdated result as active. Neither shows that it really runs there.
    """
    for id, copies in find_copies(cib).items():
        results = {node: last for node, each in copies.items() if (last := _find_success(each)) is not None}
        newest = max((integer_of(last, "last-rc-change") for last in results.values()), default=0)
        nodes = sorted(
            node
            for node, last in results.items()
            if node not in absent
            and (integer_of(last, "last-rc-change") >= newest - _FRESH_SECONDS or not _lacks_monitor(cib, copies[node]))
        )
        if len(nodes) > 1:
            runs = (f"{node}:{results[node].get('call-id')}:{results[node].get('last-rc-change')}" for node in nodes)
            yield Duplicate(id, tuple(nodes), now, tuple(runs))


def _strip_number(id: str) -> str:
    """Return `db:` for the instance `db:1`, and any other id unchanged."""
    return "".join(id.partition(":")[:2])


def _list_exclusive(cib: etree._Element, names: Collection[str]) -> Iterator[str]:
    """Yield those of the named primitives that may run on only one node, and `db:` for a unique clone's instances."""
    query = CibQuery(cib)
    for primitive in (each for each in query.primitives() if each.get("id") in names):
        agent, parent = query.agent(primitive), next(primitive.iterancestors("clone", "master", "bundle"), None)
        if agent.is_fencing or agent.is_remote:
            continue
        if parent is None:
            yield primitive.get("id", "")
        elif is_true(query.meta(parent).get("globally-unique")):
            yield f"{primitive.get('id')}:"


def _is_migrating(history: etree._Element) -> bool:
    """Return whether a migration from this node is in progress or has failed, which can leave a paused copy."""
    single = [entry for entry in history if not integer_of(entry, "interval")]
    last = max(single, key=lambda entry: integer_of(entry, "call-id", -1))
    latest = [last, *(entry for entry in single if integer_of(entry, "op-status") == ExecStatus.PENDING)]
    return any("migrate_to" in (entry.get("operation"), _find_running_task(entry)) for entry in latest)


def _find_running_task(entry: etree._Element) -> str:
    task = entry.get(IN_PROGRESS, "")
    return task if task and not has_ended(entry, task) else ""


def _find_success(history: etree._Element) -> etree._Element | None:
    """Return the last non-recurring result of an active resource, or None if it has failed or is changing its state."""
    single = [entry for entry in history if not integer_of(entry, "interval")]
    if has_failed(history) or any(integer_of(entry, "op-status") == ExecStatus.PENDING for entry in single):
        return None
    last = max(single, key=lambda entry: integer_of(entry, "call-id", -1))
    is_success = integer_of(last, "op-status") == ExecStatus.DONE and integer_of(last, "rc-code") in RUNNING
    return last if is_success and not any(map(_find_running_task, single)) else None


def _lacks_monitor(cib: etree._Element, history: etree._Element) -> bool:
    """Return whether a resource's configured monitor does not run, as after maintenance, when users move services."""
    if any(integer_of(entry, "interval") and "_last_failure_" not in entry.get("id", "") for entry in history):
        return False
    query, name = CibQuery(cib), base_name(history.get("id", ""))
    operations = (op for each in query.primitives() if each.get("id") == name for op in query.operations(each))
    return any(op.get("name") == "monitor" and milliseconds(op.get("interval", "0")) for op in operations)
