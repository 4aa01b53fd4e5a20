"""A CIB with data records, and the ways to change it."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

from lxml import etree

from hashell.grammar.edit.nodes import set_node_attribute
from hashell.grammar.editable_cib import Cib
from hashell.model.data_records import RecordReader
from hashell.workloads.drbd_constraint import find_constraint
from tests.support.hashellcommand import Hashell

Edit = Callable[[Cib], object]
CLONE = "clone dbs db meta promotable=true"
OVERRIDE = "--accept-risk=outdated-replica"
FENCING = "primitive power stonith:fence_embedded\nproperty stonith-enabled=true\n"


def attributes(name: str, *values: str | None) -> Edit:
    return lambda cib: [set_node_attribute(cib, f"node{n}", name, value) for n, value in enumerate(values, 1)]


def prop(block: str, name: str, value: str) -> Edit:
    """Set a property as `crm_attribute --type crm_config --set-name` does."""

    def edit(cib: Cib) -> None:
        for old in cib.section("crm_config").findall(f"*[@id='{block}']"):
            old.getparent().remove(old)
        properties = etree.SubElement(cib.section("crm_config"), "cluster_property_set", id=block)
        etree.SubElement(properties, "nvpair", id=f"{block}-{name}", name=name, value=value)

    return edit


def ban(node: str | None) -> Edit:
    """Write or remove the constraint as DRBD's handler does."""

    def edit(cib: Cib) -> None:
        cib.section("constraints")[:] = [find_constraint(cib.root, "r0", node).build(f"token-{node}")] if node else []

    return edit


def pgsql_ban(cib: Cib) -> None:
    options = {"id": "cli-ban-db-on-node1", "rsc": "db", "role": "Started", "node": "node1", "score": "-INFINITY"}
    etree.SubElement(cib.section("constraints"), "rsc_location", options)


class Agent(NamedTuple):
    """An agent's records when the export is saved, and later, when node2 has the data."""

    definition: str
    earlier: Edit
    later: Edit
    holders: tuple[str, ...] = ("node2",)


DRBD = "ocf:linbit:drbd params drbd_resource=r0"
AGENTS = {
    "pgsql": Agent(
        "ocf:heartbeat:pgsql",
        attributes("db-data-status", "LATEST", "STREAMING|SYNC"),
        attributes("db-data-status", "DISCONNECT", "LATEST"),
    ),
    "pgsql-later": Agent("ocf:heartbeat:pgsql", attributes(""), attributes("db-data-status", "DISCONNECT", "LATEST")),
    "pgsql-ban": Agent('ocf:heartbeat:pgsql params rep_mode=sync node_list="a b c"', attributes(""), pgsql_ban, ()),
    "paf": Agent(
        "ocf:heartbeat:pgsqlms",
        attributes("master-db", "1001", "1000", "990"),
        attributes("master-db", "-1000", "1001", None),
    ),
    "mariadb": Agent(
        "ocf:heartbeat:mariadb",
        prop("mysql_replication", "db_REPL_INFO", "node1"),
        prop("mysql_replication", "db_REPL_INFO", "node2|bin.000003|42"),
    ),
    "redis": Agent("ocf:heartbeat:redis", attributes(""), prop("redis_replication", "db_REPL_INFO", "node2")),
    "galera": Agent(
        "ocf:heartbeat:galera", attributes("db-last-committed", "7", "7"), attributes("db-last-committed", "7", "9")
    ),
    "hana": Agent(
        "ocf:suse:SAPHana params SID=HA1",
        attributes("lpa_ha1_lpt", "1700000000", "30"),
        attributes("lpa_ha1_lpt", "10", "1700000900"),
    ),
    "hana-hook": Agent(
        "ocf:suse:SAPHanaController params SID=HA1",
        prop("SAPHanaSR", "hana_ha1_site_srHook_B", "SOK"),
        prop("SAPHanaSR", "hana_ha1_site_srHook_B", "SFAIL"),
        (),
    ),
    "unknown": Agent(
        "ocf:site:store", attributes("db_generation", "4", "4"), attributes("db_generation", "4", "5"), ()
    ),
    "drbd": Agent(DRBD, ban(None), ban("node2")),
    "drbd-moved": Agent(DRBD, ban("node1"), ban("node2")),
    "drbd-synced": Agent(DRBD, ban("node1"), ban(None), ()),
}


class Site:
    """A CIB file with one replicated resource, whose agent can write to it."""

    def __init__(self, hashell: Hashell, path: Path) -> None:
        self.hashell, self.path = hashell, path

    def run(self, *words: str, stdin: str = "") -> str:
        result = self.hashell("-F", "--accept-risk=unfenced-data", *words, stdin=stdin)  # the CIB has no fencing
        assert result.code == 0, result.out + result.err
        return result.out + result.err

    def load(self, text: str, method: str = "update") -> str:
        return self.run("configure", "load", method, "-", stdin=text)

    def write(self, edit: Edit) -> None:
        cib = Cib(self.cib())
        edit(cib)
        cib.root.set("epoch", str(int(cib.root.get("epoch")) + 1))
        self.path.write_bytes(etree.tostring(cib.root))

    def cib(self) -> etree._Element:
        return etree.parse(self.path, etree.XMLParser(remove_blank_text=True)).getroot()

    def records(self) -> dict[object, object]:
        """Return each record's value. A ban must stay exactly as it is, and a property must stay in its set."""
        cib, found = self.cib(), {}
        for key, record in RecordReader(cib).read(cib).items():
            place = record.element.getparent().get("id") if key.kind == "property" else ""
            found[key] = etree.tostring(record.element, method="c14n") if key.kind == "ban" else (place, record.value)
        return found

    def prepare(self, agent: Agent) -> None:
        """Save the configuration in every form, and then let the agent and an administrator change it."""
        self.load(f"primitive db {agent.definition}\n{CLONE}\nnode node1 attributes rack=1\n")
        self.write(agent.earlier)
        self.run("configure", "save", "old.crm")
        self.run("configure", "save", "xml", "old.xml")
        Path("shadow.old").write_bytes(self.path.read_bytes())
        self.write(agent.later)
        self.run("node", "attribute", "node1", "set", "rack", "2")
