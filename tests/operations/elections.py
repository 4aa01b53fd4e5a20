"""A CIB file with a clone of ocf:hashell:postgresql."""

from __future__ import annotations

from pathlib import Path

import pytest
from lxml import etree

from hashell.model.election import PREFIX, SET_ID, Record, read_record
from hashell.model.replica_list import DC_VERSION
from hashell.prediction.resulting_cib import cib_after_transition
from tests.operations.site import FENCING, Site, prop
from tests.shell.runningcib import let_run

ALL = "node1 node2 node3"
RECORD = Record("node1", frozenset({"node2", "node3"}), 1, 4, "lineage", "7")
SERVER = (
    "primitive pg ocf:hashell:postgresql params bindir=/nowhere datadir=/data conf.work_mem=8MB "
    "op monitor role=Promoted interval=5s timeout=20s op monitor role=Unpromoted interval=10s timeout=20s\n"
)
CLONE = "clone db pg meta promotable=true\n"


@pytest.fixture
def site(hashell, cib_file: Path) -> Site:
    made = Site(hashell, cib_file)
    made.load(f"{FENCING}{SERVER}{CLONE}property dc-version={DC_VERSION}\n")
    return made


def write_record(site: Site, record: Record) -> None:
    site.write(prop(SET_ID, f"{PREFIX}pg", record.format()))


def get_record(site: Site) -> Record | None:
    return read_record(site.cib(), "pg")


def run_database(site: Site, record: Record | None = RECORD, running: str = ALL, scored: str = "") -> None:
    """Let the clone run, with the primary on the first of the `scored` nodes. Nodes without an instance are standby."""
    if record is not None:
        write_record(site, record)
    for node in sorted(set(ALL.split()) - set(running.split())):
        site.run("node", "standby", node)
    let_run(site.path, pg=running)
    cib = site.cib()
    for rank, node in enumerate(scored.split()):
        (state,) = cib.xpath(f"status/node_state[@uname='{node}']")
        for old in state.findall("transient_attributes"):
            state.remove(old)
        block = etree.SubElement(etree.SubElement(state, "transient_attributes", id=node), "instance_attributes")
        block.set("id", f"status-{node}")
        etree.SubElement(block, "nvpair", id=f"score-{node}", name="master-pg", value=str(100 - rank))
    site.path.write_bytes(etree.tostring(cib_after_transition(cib)))
