"""Editing of resource operations: adding monitors, setting values and applying advised timeouts."""

from __future__ import annotations

from lxml import etree
from lxml.etree import _Element as Element

from hashell.grammar.agent_metadata import AgentDirectory
from hashell.grammar.edit.nvpairs import update_pair
from hashell.grammar.editable_cib import Cib, object_error
from hashell.grammar.id_store import IdStore
from hashell.model.options.cluster import list_names
from hashell.model.values.durations import is_same_duration

_ROLES = {name.lower(): name for name in ("Stopped", "Started", "Promoted", "Unpromoted", "Master", "Slave")}


def own_operations(
    element: Element, hint: str = "change the operations in the resource that defines the list"
) -> Element:
    """Return a resource's <operations> element, creating it if missing. Raises HashellError if it is an id-ref."""
    operations = element.find("operations")
    if operations is None:
        return etree.SubElement(element, "operations")
    if operations.get("id-ref"):
        raise object_error(
            f"cannot change the operations of {element.get('id')}: the resource uses the shared list "
            f"{operations.get('id-ref')} (id-ref)",
            hint,
        )
    return operations


def add_monitor(cib: Cib, target: str, interval: str, timeout: str = "", ids: IdStore | None = None) -> None:
    """Add a monitor operation to a resource, given as `RESOURCE` or `RESOURCE:ROLE`."""
    name, _, role = target.partition(":")
    element = cib.get(name)
    if element.tag not in ("primitive", "template"):
        raise object_error(f"monitor: {name} is not a primitive", "monitor operations belong to primitives")
    if role and role.lower() not in _ROLES:
        raise object_error(f"monitor: '{role}' is not a role", f"roles are {', '.join(list(_ROLES.values())[:4])}")
    operations = own_operations(element)
    for op in operations.findall("op"):
        if op.get("name") == "monitor" and op.get("interval") == interval:
            raise object_error(f"{name} already has a monitor op with interval {interval}", "choose another interval")
    op = etree.SubElement(operations, "op", name="monitor")
    if role:
        op.set("role", _ROLES[role.lower()])
    op.set("interval", interval)
    if timeout:
        op.set("timeout", timeout)
    op.set("id", (ids or cib.ids()).new(f"{name}-monitor-{interval}"))


def set_value(cib: Cib, path: str, value: str) -> None:
    """Set an attribute of a configuration object or of one of its operations, for `configure set`.

    The path is `ID.NAME`, `ID.OP.NAME` or `ID.OP.INTERVAL.NAME`.
    """
    parts = path.split(".")
    if len(parts) == 2:
        element = cib.get(parts[0])
        found = [p for p in element.iter("nvpair") if p.get("name") == parts[1]]
        if not found and element.tag == "cluster_property_set":
            found = [p for p in element.iter("nvpair") if p.get("name") in list_names(parts[1])]
        if len(found) != 1:
            what = "Attribute not found" if not found else "More than one attribute"
            raise object_error(f"set: {what}: {path}", "" if found else f"`show {parts[0]}` lists its attributes")
        update_pair(cib, found[0], value)
        return
    if len(parts) not in (3, 4):
        raise object_error(f'set: invalid path "{path}"', 'valid: "id.[op_type.][interval.]name"')
    element = cib.get(parts[0])
    ops = [o for o in element.iter("op") if o.get("name") == parts[1]]
    if len(parts) == 4:
        ops = [o for o in ops if is_same_duration(o.get("interval"), parts[2])]
    if len(ops) != 1:
        raise object_error(
            f"set: {'Operation not found' if not ops else 'More than one operation'}: {path}",
            "name the interval too: id.op.interval.name" if ops else "",
        )
    op, name = ops[0], parts[-1]
    if name in ("interval", "timeout"):
        value = f"{value}s" if value.isdigit() else value
    op.set(name, value)
    if name == "interval":
        op.set("id", cib.ids().new(f"{parts[0]}-{op.get('name')}-{value}"))


def apply_advised_timeouts(cib: Cib, names: list[str], agents: AgentDirectory) -> None:
    """Set resources' operation timeouts to those their agents advise, adding start and stop if missing."""
    for name in names:
        element = cib.get(name)
        info = agents.info(*cib.query.agent(element)) if element.tag == "primitive" else None
        if info is None:
            raise object_error(
                f"default-timeouts: {name}: no agent metadata", "specify a primitive whose agent is installed"
            )
        operations = own_operations(element)
        present = [o.get("name") for o in cib.query.operations(element)]
        for op in operations.findall("op"):
            advised = info.action(op.get("name", ""), op.get("role", ""))
            if advised is not None and advised.timeout:
                op.set("timeout", advised.timeout)
        for action in ("start", "stop"):
            advised = info.action(action)
            if action in present or advised is None or not advised.timeout:
                continue
            etree.SubElement(
                operations,
                "op",
                name=action,
                timeout=advised.timeout,
                interval="0",
                id=cib.ids().new(f"{name}-{action}-0"),
            )
