"""The records that agents, handlers and the DC keep in the CIB about which replica has the current data. No I/O.

They are stored in the configuration section, so that they survive a restart, but they are state: an older value can get
an outdated replica promoted. docs/operate/data-records.md lists them.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, NamedTuple

from hashell.model import election, replica_list
from hashell.model.options.cluster import NEWER_NAMES, PROPERTIES
from hashell.model.query import CibQuery
from hashell.model.quorum.start_alone import list_replicated
from hashell.model.values.ids import base_name
from hashell.model.values.scores import score
from hashell.model.workloads import profile_of

if TYPE_CHECKING:
    from lxml.etree import _Element as Element

DRBD_BAN_PREFIX = "drbd-fence-by-"
_SCORE_PREFIX = "master-"
_OWN_PREFIXES = (replica_list.PREFIX, replica_list.PRIMARY_PREFIX, replica_list.HOSTS_PREFIX, election.PREFIX)
#: Names that are records whatever else the CIB contains: those of pgsql, and of MariaDB, MySQL and Redis.
_NAMED_AFTER_RESOURCE = re.compile(r"(.+)(?:-data-status|_REPL_INFO)")
#: SAP HANA's agents name their records after the system id, and DB2's after the instance.
_NAMED_AFTER_PARAMETER = (
    (re.compile(r"(?:hana|lpa)_([a-z][a-z0-9]{2})_.+"), "SID"),
    (re.compile(r"db2hadr_(.+)_[^_]+_fal"), "instance"),
)
#: For other agents: a name that has a replicated resource's id is a record if it also has one of these words.
_STATE_WORDS = re.compile(
    "baseline|bootstrap|commit|epoch|generation|gtid|last|latest|lsn|master|offset|position|primary|promot|repl|role"
    "|score|seq|stale|state|status|sync|timeline|xlog",
    re.IGNORECASE,
)
#: The endings of names that look like records, but that an administrator sets for the agent to read.
_AGENT_INPUTS = ("_mysql_master_IP", "-tunnel-port", "_glob_filter")
_LEGACY_ROLES = {"Master": "Promoted", "Slave": "Unpromoted"}


class RecordKey(NamedTuple):
    """The place of a record: a node attribute, a cluster property or a location constraint."""

    kind: str  #: attribute, property or ban
    name: str
    node: str = ""  #: of an attribute


class Record(NamedTuple):
    """One record about a resource's data."""

    key: RecordKey
    value: str  #: for a ban, its conditions without their ids
    resource: str  #: the id of the primitive; if that is unknown, the part of the name that stands for it
    element: Element

    @property
    def is_replica_list(self) -> bool:
        return self.key.kind == "property" and self.key.name.startswith(replica_list.PREFIX)

    @property
    def is_election(self) -> bool:
        return self.key.kind == "property" and self.key.name.startswith(election.PREFIX)

    @property
    def is_kept_by_cluster(self) -> bool:
        """Whether hashell's own daemons keep this record. It is then never taken from a file."""
        return self.key.kind == "property" and self.key.name.startswith(_OWN_PREFIXES)

    def __str__(self) -> str:
        if self.key.kind == "ban":
            return f"the constraint {self.key.name}"
        return f"{self.key.name}={self.value}" + (f" of {self.key.node}" if self.key.node else "")


class RecordReader:
    """Recognizes the records of the resources in some CIBs, usually those before and after a change."""

    def __init__(self, *cibs: Element) -> None:
        queries = [CibQuery(cib) for cib in cibs]
        self._primitives = {each.get("id", "") for query in queries for each in query.primitives()}
        self._replicated = {each.get("id", ""): (query, each) for query in queries for each in list_replicated(query)}
        tests = ("expression/@attribute", "rule/@score-attribute", "rsc_colocation/@node-attribute")
        path = "|".join(f"configuration//{test}" for test in tests)
        self._tested = {str(name) for cib in cibs for name in _select(cib, path)}

    def read(self, cib: Element, *, transient: bool = False) -> dict[RecordKey, Record]:
        """Return the records in a CIB's configuration. With `transient`, add those among the status attributes."""
        found: dict[RecordKey, Record] = {}
        for key, pair in list_pairs(cib, transient=transient):
            if key not in found and (resource := self._find_owner(key.name)):
                found[key] = Record(key, pair.get("value", ""), resource, pair)
        for location in cib.iterfind("configuration/constraints/rsc_location"):
            key = RecordKey("ban", location.get("id", ""))
            if key.name.startswith(DRBD_BAN_PREFIX) or self._is_agent_ban(location):
                found[key] = Record(key, _describe_ban(location), _find_banned(cib, location), location)
        return found

    def _find_owner(self, name: str) -> str:
        """Return the resource whose agent writes an attribute or property, or "" if that is configuration.

        In general, that is a name that begins or ends with the id of a replicated primitive, and speaks of its state.
        If a rule tests such a name, it is taken for an administrator's.
        """
        if name.endswith(_AGENT_INPUTS) or NEWER_NAMES.get(name, name) in PROPERTIES:
            return ""
        if prefix := next(filter(name.startswith, _OWN_PREFIXES), ""):
            return name.removeprefix(prefix)
        if name.startswith(_SCORE_PREFIX) and (scored := base_name(name[len(_SCORE_PREFIX) :])) in self._primitives:
            return scored
        if match := _NAMED_AFTER_RESOURCE.fullmatch(name):
            return match[1]
        for pattern, parameter in _NAMED_AFTER_PARAMETER:
            if match := pattern.fullmatch(name):
                return self._find_by_parameter(parameter, match[1]) or match[1]
        if name in self._tested:
            return ""
        owners = [
            ident
            for ident in self._replicated
            if name.startswith((f"{ident}-", f"{ident}_")) or name.endswith(f"-{ident}")
        ]
        owner = max(owners, key=len, default="")
        return owner if _STATE_WORDS.search(name.replace(owner, "", 1)) else ""

    def _find_by_parameter(self, name: str, value: str) -> str:
        for ident, (query, primitive) in self._replicated.items():
            if query.parameters(primitive).get(name, "").lower() == value.lower():
                return ident
        return ""

    def _is_agent_ban(self, location: Element) -> bool:
        """Return whether an agent may have banned a standby whose data has diverged from that of the new primary."""
        if not location.get("id", "").startswith("cli-ban-") or location.get("rsc") not in self._replicated:
            return False
        query, primitive = self._replicated[location.get("rsc", "")]
        return profile_of(query.agent(primitive)).bans_standbys(query.parameters(primitive))


def list_electing(query: CibQuery) -> list[Element]:
    """Return the primitives whose agent keeps its own election."""
    return [each for each in query.primitives() if profile_of(query.agent(each)).keeps_election]


def find_electing(query: CibQuery, resource: str) -> str:
    """Return the primitive of a clone, given either's id, if its agent keeps its own election. Otherwise, return ""."""
    clone = replica_list.find_clone(query.root, resource)
    primitives = () if clone is None else clone.iter("primitive")
    return next((each.get("id", "") for each in primitives if profile_of(query.agent(each)).keeps_election), "")


def is_recorded_ban(cib: Element, constraint: Element) -> bool:
    """Return whether a constraint is a data record, which no advice may propose to remove."""
    ident = constraint.get("id", "")
    if not ident.startswith("cli-ban-"):
        return ident.startswith(DRBD_BAN_PREFIX)
    return RecordKey("ban", ident) in RecordReader(cib).read(cib)


def list_pairs(cib: Element, *, transient: bool = False) -> Iterator[tuple[RecordKey, Element]]:
    """Yield the node attributes and cluster properties. A status attribute precedes the permanent one that it hides."""
    places = [("status/node_state", "transient_attributes/instance_attributes/nvpair")] if transient else []
    for nodes, pairs in (*places, ("configuration/nodes/node", "instance_attributes/nvpair")):
        for node in cib.iterfind(nodes):
            for pair in node.iterfind(pairs):
                yield RecordKey("attribute", pair.get("name", ""), node.get("uname", "")), pair
    for pair in cib.iterfind("configuration/crm_config/cluster_property_set/nvpair"):
        yield RecordKey("property", pair.get("name", "")), pair


def find_successor(resource: str, before: Element, after: Element) -> Element | None:
    """Return the primitive that manages a resource's data after a change: itself, a renamed copy, or None."""
    old, new = ({each.get("id"): each for each in CibQuery(cib).primitives()} for cib in (before, after))
    if resource in new or resource not in old:
        return new.get(resource)

    def identify(cib: Element, primitive: Element) -> tuple[str, object]:
        query = CibQuery(cib)
        parameters = query.parameters(primitive)
        return query.agent(primitive).spec, parameters.get("drbd_resource") or dict(parameters)

    wanted = identify(before, old[resource])
    return next((each for ident, each in new.items() if ident not in old and identify(after, each) == wanted), None)


def find_overridden(before: Element, after: Element, *, transient: bool = False) -> list[Record]:
    """Return the records that a change replaces, deletes or contradicts, or that the agent would no longer find.

    A resource without any record has nothing to override, and a new ban only restricts promotion further. A list of
    current replicas that no longer applies is a loss only if it bans a node.
    """
    reader = RecordReader(before, after)
    old = reader.read(before, transient=transient)
    if not old:
        return []
    new = reader.read(after, transient=transient)
    removed = _read_node_attributes(before).keys() - _read_node_attributes(after).keys()
    overridden = []
    for key, record in old.items():
        if key.node in removed and (holders := find_holders(before, record.resource)) and removed.isdisjoint(holders):
            continue  # the node is gone, and the data is elsewhere
        successor = find_successor(record.resource, before, after)
        heir = record.resource if successor is None else successor.get("id", "")
        if key.kind == "ban":  # its id follows the name of the clone
            is_intact = any(
                each.key.kind == "ban" and (each.resource, each.value) == (heir, record.value) for each in new.values()
            )
        elif record.is_election and (successor is None or not _is_electing(before, record.resource)):
            continue  # it goes with its resource, or is a leftover
        elif (
            record.is_election
            and not _is_electing(after, record.resource)
            or key not in new
            or new[key].value != record.value
        ):
            is_intact = False
        elif record.is_replica_list:
            applying = replica_list.find_current_nodes(after, heir)  # it may be a leftover of the heir's name
            is_lifted = successor is not None and (applying is None or applying[0] != record.resource)
            is_intact = not (is_lifted and replica_list.has_outdated_replica(before, record.resource))
            if replica_list.has_listed_replica(before, record.resource):  # a bundle's nodes are named after it
                is_intact &= replica_list.has_listed_replica(after, heir)
        else:
            is_intact = heir == record.resource or record.is_kept_by_cluster
        if not is_intact:
            overridden.append(record)
    recorded = {record.resource for record in old.values() if not record.is_kept_by_cluster}
    added = (record for key, record in new.items() if key not in old and key.kind != "ban")
    return overridden + [record for record in added if record.resource in recorded]


def _is_electing(cib: Element, resource: str) -> bool:
    return any(each.get("id") == resource for each in list_electing(CibQuery(cib)))


def list_void_elections(before: Element, after: Element) -> list[str]:
    """Return the primitives whose election record a change must delete, because it begins or ends their agent's use.

    In between, the data can change without the record, which would name outdated nodes if the name were used again.
    """
    void = []
    for name in election.list_recorded(after):
        was_electing, is_electing = _is_electing(before, name), _is_electing(after, name)
        is_old = election.read_record(before, name) == election.read_record(after, name)
        if was_electing != is_electing and (was_electing or is_old):
            void.append(name)
    return void


def find_holders(cib: Element, resource: str) -> list[str]:
    """Return the nodes that have a resource's current data according to its records, or [] if they name none."""
    if elected := election.read_record(cib, resource):
        return [elected.primary, *sorted(elected.standbys)]
    records = [each for each in RecordReader(cib).read(cib, transient=True).values() if each.resource == resource]
    nodes = _read_node_attributes(cib)
    stored = replica_list.read_lists(cib).get(resource, "")
    listed = replica_list.split_nodes(stored)
    if stored and len(listed) <= 1:
        return listed
    for record in records:
        if holders := _list_named_nodes(record, nodes):
            return holders
    # HANA's time as the primary, Galera's last transaction, and for all other agents the promotion score
    for pattern in (r"lpa_.+_lpt", r".+-last-committed", f"{_SCORE_PREFIX}.+"):
        if holders := _list_highest([each for each in records if re.fullmatch(pattern, each.key.name)]):
            return holders
    return listed


def list_outdated(cib: Element) -> list[Record]:
    """Return the records by which an agent forbids the promotion of their node: negative scores and pgsql's status."""

    def is_outdated(record: Record) -> bool:
        if record.key.name.startswith(_SCORE_PREFIX):
            return score(record.value) < 0
        return record.key.name.endswith("-data-status") and not record.value.startswith(("LATEST", "STREAMING"))

    return [
        each for each in RecordReader(cib).read(cib, transient=True).values() if each.key.node and is_outdated(each)
    ]


def describe_holders(cib: Element, resource: str) -> str:
    """Return a clause that says where a resource's current data is, such as `node1 has the current data of db`."""
    holders = find_holders(cib, resource)
    if not holders:
        return f"no record names the node that has the current data of {resource}"
    return f"{' and '.join(holders)} {'has' if len(holders) == 1 else 'have'} the current data of {resource}"


def has_equivalent(cib: Element, ban: Record) -> bool:
    """Return whether a CIB has a constraint with the same effect as a ban, under any id."""
    locations = cib.iterfind("configuration/constraints/rsc_location")
    return any(_describe_ban(each) == ban.value and _find_banned(cib, each) == ban.resource for each in locations)


def list_allowed_nodes(ban: Element, cib: Element) -> list[str]:
    """Return the nodes of a CIB on which a DRBD handler's constraint still allows promotion."""
    return _list_exempt_nodes(ban, _read_node_attributes(cib))


def _read_node_attributes(cib: Element) -> dict[str, dict[str, str]]:
    nodes = {name: {"#uname": name} for name in map(str, _select(cib, "configuration/nodes/node/@uname"))}
    for key, pair in list_pairs(cib):
        if key.node in nodes:
            nodes[key.node].setdefault(key.name, pair.get("value", ""))
    return nodes


def _list_exempt_nodes(ban: Element, nodes: Mapping[str, Mapping[str, str]]) -> list[str]:
    tests = [(each.get("attribute", ""), each.get("value")) for each in ban.iterfind(".//expression[@operation='ne']")]
    return [name for name, attributes in nodes.items() if any(attributes.get(key) == value for key, value in tests)]


def _list_named_nodes(record: Record, nodes: Mapping[str, Mapping[str, str]]) -> list[str]:
    """Return the nodes that a single record names as having the current data."""
    name = record.key.name
    if record.key.kind == "ban":
        return _list_exempt_nodes(record.element, nodes)
    if name.endswith("-data-status") and record.value == "LATEST":
        return [record.key.node]
    if name.endswith("_REPL_INFO"):
        return [record.value.partition("|")[0]] if record.value else []
    if match := re.fullmatch(r"(hana_\w{3}_site)_srr_(.+)", name):  # the replication role of a site
        is_primary = record.value == "P"
        return [node for node, attributes in nodes.items() if is_primary and attributes.get(match[1]) == match[2]]
    return []


def _list_highest(records: Sequence[Record]) -> list[str]:
    """Return the nodes with the highest positive value among the records."""
    values = {
        each.key.node: int(each.value) if each.value.isdecimal() else score(each.value)
        for each in records
        if each.key.node
    }
    highest = max(values.values(), default=0)
    return [node for node, value in values.items() if value == highest > 0]


def _find_banned(cib: Element, location: Element) -> str:
    """Return the id of the primitive to which a ban applies. In a cloned group, prefer a DRBD resource."""
    name, query = location.get("rsc", ""), CibQuery(cib)
    members = [
        each for each in query.primitives() if any(part.get("id") == name for part in (each, *each.iterancestors()))
    ]
    members.sort(key=lambda each: not profile_of(query.agent(each)).device)
    return members[0].get("id", "") if members else name


def _describe_ban(location: Element) -> str:
    """Return a ban's conditions as text that ignores ids, the resource's name and the spelling of roles."""
    conditions = (
        f"{name!s}={_LEGACY_ROLES.get(str(value), str(value))}"
        for element in location.iter("rsc_location", "rule", "expression", "date_expression")
        for name, value in element.items()
        if name not in ("id", "rsc")
    )
    return " ".join(sorted(conditions))


def _select(cib: Element, path: str) -> Sequence[object]:
    found = cib.xpath(path)
    return found if isinstance(found, list) else []
