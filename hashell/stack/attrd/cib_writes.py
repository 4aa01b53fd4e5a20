"""The attribute manager's requests for writing node attributes to the CIB. No I/O.

An attribute is not written again until its previous write has finished.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from lxml import etree

from hashell.model.cib.alerts import ATTRIBUTE, AlertEvent
from hashell.model.cib.document import CallOption, Rc
from hashell.model.cib.node_kinds import REMOTE_NODES_XPATH, names_in
from hashell.model.text.xml_format import xpath_literal
from hashell.model.values.ids import sanitize_id, sanitize_nvpair_id
from hashell.stack.attrd.attributes import Attribute, AttributeTable, Value
from hashell.stack.attrd.failure_cleanup import FailureCleanup
from hashell.stack.attrd.restart_recovery import leftovers_path, values_path
from hashell.stack.effects import AskCib, Effect, LogLine, SendAlert
from hashell.stack.wire.cib.messages import command, transaction


class CibWrites:
    """Writes the attribute manager's in-memory node attributes to the CIB while connected to it."""

    def __init__(self, table: AttributeTable, node_id: str) -> None:
        self._node_id = node_id
        self._table = table
        self._connected = False
        self._names: dict[int, str] = {}  # attribute of each pending write, by call id
        self._last = 0
        self._unplaced: set[str] = set()  #: nodes of values that were not written, as the nodes had no id yet
        self._question = 0  # call id of the query for remote nodes
        self._look = 0  # call id of the query for this node's values
        self._sweeps = ""  # the node whose stale values are to be deleted
        self._spared: dict[int, tuple[str, list[str]]] = {}  # node and retained names, by call id of the deletion
        self._cleanups: dict[int, FailureCleanup] = {}  # by call id of the query
        self.removed: set[str] = set()  #: nodes whose values the writer must erase from the CIB

    def connected(self) -> list[Effect]:
        """Handle a new connection to the CIB manager, and stop waiting for replies to earlier attribute writes.

        An unfinished cleanup of this node's outdated transient attributes in the CIB is resumed.
        """
        self._connected = True
        self._names.clear()
        for attribute in self._table:
            attribute.writing = 0
        return self.delete_stale_values(self._sweeps) if self._sweeps else []

    def lost(self) -> None:
        self._connected = False

    def write(self, attribute: Attribute, ids: Mapping[str, str]) -> list[Effect]:
        """Start writing a node attribute to the CIB, or defer that until its previous write has finished.

        `ids` maps lower-case node names to node ids.
        """
        if not self._connected or attribute.writing:
            return []
        attribute.changed = False
        commands = write_commands(attribute, ids)
        named_only = {v.host.lower() for v in attribute.values.values() if not (v.is_remote or v.node_id)}
        strangers = named_only - ids.keys() - self._unplaced
        self._unplaced |= strangers
        asking = self._ask_for_remotes() if strangers else []
        if not commands:
            return asking
        self._last += 1
        attribute.writing = self._last
        attribute.written = tuple(value.host for value in attribute.values.values() if value.text is not None)
        self._names[self._last] = attribute.name
        for part in commands:
            part.set("cib_callid", str(self._last))
        write = AskCib(self._last, "cib_commit_transact", None, transaction(commands), 0, user=attribute.user)
        return [*asking, *build_change_alerts(attribute), write]

    def delete_stale_values(self, host: str, doubted: str = "") -> list[Effect]:
        """Delete from the CIB this node's transient attributes that the attribute manager has no record of.

        Any node may do this, not only the elected attribute writer. Attributes that are recorded as unset are left for
        the writer to delete.

        The writer may report a leftover attribute that it no longer tracks. Pass that name as `doubted` to have the
        attribute deleted here if it is unset.
        """
        if (attribute := self._table.get(doubted)) and attribute.text(host) is None:
            attribute.values.pop(host.lower(), None)
        self._sweeps = host
        if not self._connected or not self._table.complete:
            return []
        deletion = self._delete_unknown_values(host, self._node_id)
        self._spared[deletion.call_id] = host, self._table.names_of(host)
        return [deletion]

    def erase_removed_nodes(self) -> list[Effect]:
        """Delete the values of removed nodes from the CIB, except for those that have been set again since."""
        if not self._connected:
            return []
        hosts, self.removed = sorted(self.removed), set()
        return [self._delete_unknown_values(host, host) for host in hosts]  # a remote node's id is its name

    def _delete_unknown_values(self, host: str, node_id: str) -> AskCib:
        path = leftovers_path(host, node_id, self._table.names_of(host))
        return self._ask("cib_delete", path, CallOption.MULTIPLE)

    def _ask(self, op: str, xpath: str, options: CallOption = CallOption.NONE) -> AskCib:
        """Return a request for the matches of an XPath, with the next call id."""
        self._last += 1
        return AskCib(self._last, op, xpath, None, CallOption.XPATH | options)

    def has_sweep_failed(self, number: int, rc: int) -> bool:
        """Return whether this reply is a refusal to delete stale values, which must then be requested again."""
        return rc not in (0, Rc.ENXIO, Rc.ENOTCONN) and self._spared.pop(number, None) is not None

    def may_have_deleted_new_value(self, number: int, rc: int) -> bool:
        """Return whether a request to delete stale node attributes from the CIB may also have deleted a new one.

        That can happen if an attribute was first set while the request was pending. `number` is the request's call id,
        and `rc` its result.
        """
        host, spared = self._spared.pop(number, ("", []))
        if not host or rc == Rc.ENOTCONN:
            return False
        if not self._spared:
            self._sweeps = ""
        return self._table.names_of(host) != spared

    def ask_for_values(self, host: str) -> Effect:
        """Query this node's transient attributes in the CIB."""
        query = self._ask("cib_query", values_path(host, self._node_id))
        self._look = query.call_id
        return query

    def asked_for_values(self, number: int) -> bool:
        return number == self._look

    def begin_cleanup(self, cleanup: FailureCleanup) -> Effect:
        """Query the CIB for the failure attributes that a client is clearing."""
        query = self._ask("cib_query", cleanup.query_path)
        self._cleanups[query.call_id] = cleanup
        return query

    def finish_cleanup(self, number: int, found: etree._Element | None, ids: Mapping[str, str]) -> list[Effect] | None:
        """Delete the unknown failure attributes in a reply to `begin_cleanup`; return None for unrelated replies."""
        if (cleanup := self._cleanups.pop(number, None)) is None:
            return None
        effects: list[Effect] = []
        for node_id, name, path in cleanup.find_unknown(found, ids) if found is not None else ():
            text = f"deleting attribute {name} of node {node_id} from the CIB: the attribute manager does not know it"
            effects += [LogLine("notice", text), replace(self._ask("cib_delete", path), user=cleanup.user)]
        return effects

    def _ask_for_remotes(self) -> list[Effect]:
        """Query the CIB for Pacemaker Remote nodes, to identify an unknown node name that has attributes."""
        query = self._ask("cib_query", REMOTE_NODES_XPATH, CallOption.NO_CHILDREN)
        self._question = query.call_id
        return [query]

    def remotes(self, number: int, output: etree._Element | None) -> list[str] | None:
        """Extract the Pacemaker Remote node names from a CIB query reply; return None for unrelated replies."""
        if number != self._question:
            return None
        return names_in([output, *output]) if output is not None else []

    def pop_writable_attributes(self, ids: Mapping[str, str]) -> list[Attribute]:
        """Return the node attributes that can now be written to the CIB because their node's id became known."""
        placed = self._unplaced & ids.keys()
        self._unplaced -= placed
        return [attribute for attribute in self._table if placed & {host.lower() for host in attribute.values}]

    def finished(self, number: int) -> Attribute | None:
        """Mark the CIB write with call id `number` as finished, and return the node attribute that it wrote.

        Return None if no attribute is waiting for that write any more.
        """
        attribute = self._table.get(self._names.pop(number, ""))
        if attribute is None or attribute.writing != number:
            return None
        attribute.writing = 0
        return attribute

    def check_invariants(self) -> None:
        for attribute in self._table:
            assert not (attribute.private and attribute.writing), f"{attribute.name} is private but written"
            assert not attribute.writing or self._names.get(attribute.writing) == attribute.name


def build_change_alerts(attribute: Attribute) -> list[Effect]:
    """Return alerts for the values that changed since the last write (docs/protocols/daemons.md 6.6)."""
    effects: list[Effect] = []
    for value in attribute.values.values():
        if value.untold:
            value.untold = False
            told = {"node": value.host, "attribute_name": attribute.name, "attribute_value": value.text or ""}
            effects.append(SendAlert(AlertEvent(ATTRIBUTE, {**told, "nodeid": value.node_id})))
    return effects


def write_commands(attribute: Attribute, ids: Mapping[str, str]) -> list[etree._Element]:
    """Return the transaction commands that write all values of an attribute to the CIB.

    `ids` maps lower-case node names to node ids. Values of nodes without an id are skipped.
    """
    commands: list[etree._Element] = []
    for value in attribute.values.values():
        node_id = value.host if value.is_remote else value.node_id or ids.get(value.host.lower(), "")
        if node_id:
            commands.append(_write_one(attribute, value, node_id))
    return commands


def _write_one(attribute: Attribute, value: Value, node_id: str) -> etree._Element:
    set_id = sanitize_id(attribute.set_id or f"status-{node_id}")
    pair_id = f"{set_id}-{sanitize_nvpair_id(attribute.name)}"
    user = attribute.user or "root"
    if value.text is None:
        node = xpath_literal(node_id)
        path = f"/cib/status/node_state[@id={node}]/transient_attributes[@id={node}]"
        path += (
            f"/{attribute.set_type}[@id='{set_id}']/nvpair[@id='{pair_id}' and @name={xpath_literal(attribute.name)}]"
        )
        return command("cib_delete", section=path, options=CallOption.TRANSACTION | CallOption.XPATH, user=user)
    state = etree.Element("node_state", id=node_id)
    transient = etree.SubElement(state, "transient_attributes", id=node_id)
    block = etree.SubElement(transient, attribute.set_type, id=set_id)
    etree.SubElement(block, "nvpair", id=pair_id, name=attribute.name, value=value.text)
    options = CallOption.TRANSACTION | CallOption.CAN_CREATE
    return command("cib_modify", section="status", data=state, options=options, user=user)
