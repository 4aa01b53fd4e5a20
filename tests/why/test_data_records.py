"""`why` names the node that has the data, and never advises overriding the record of that."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from lxml import etree

from hashell.grammar.edit.nodes import set_node_attribute, set_transient
from hashell.grammar.editable_cib import Cib
from hashell.workloads.drbd_constraint import find_constraint
from tests.shell.runningcib import let_run
from tests.support.hashellcommand import Hashell

CONFIGURATION = """
primitive db ocf:linbit:drbd params drbd_resource=r0
clone dbs db meta promotable=true clone-max=2
primitive files ocf:pacemaker:Dummy
colocation files-on-primary inf: files dbs:Promoted
"""


def add_ban(cib: Cib) -> None:
    set_transient(cib.root, "node2", "master-db", "1000")
    cib.section("constraints").append(find_constraint(cib.root, "r0", "node1").build("token"))


def add_data_status(cib: Cib) -> None:
    set_transient(cib.root, "node2", "master-db", "-INFINITY")
    set_node_attribute(cib, "node1", "db-data-status", "LATEST")
    set_node_attribute(cib, "node2", "db-data-status", "DISCONNECT")


def walk(value):
    """Yield every object in a JSON document."""
    if isinstance(value, dict):
        yield value
    for child in value.values() if isinstance(value, dict) else value if isinstance(value, list) else ():
        yield from walk(child)


@pytest.mark.parametrize("subject", ["dbs", "files"])
@pytest.mark.parametrize("record", [add_ban, add_data_status])
def test_advice_is_to_bring_back_the_node_with_the_data(hashell: Hashell, cib_file: Path, record, subject: str) -> None:
    assert (
        hashell("-F", "--accept-risk=unfenced-data", "configure", "load", "update", "-", stdin=CONFIGURATION).code == 0
    )
    assert hashell("configure", "delete", "node3").code == 0
    let_run(cib_file, db="node2")
    cib = Cib(etree.parse(cib_file).getroot())
    record(cib)
    cib.root.find("status/node_state[@uname='node1']").attrib.update(
        {"in_ccm": "false", "crmd": "offline", "join": "down", "expected": "down"}
    )
    cib_file.write_bytes(etree.tostring(cib.root))
    causes = list(walk(json.loads(hashell("--output-as=json", "why", subject).out)))
    assert any(each.get("kind") == "outdated-data" and "node1" in each["text"] for each in causes)
    assert {each["remedy"] for each in causes if each.get("remedy")} == {"cluster start node1"}


def test_status_does_not_advise_clearing_the_ban_of_a_diverged_standby(hashell: Hashell, cib_file: Path) -> None:
    text = """
    primitive db ocf:heartbeat:pgsql params rep_mode=sync node_list="node1 node2 node3"
    clone dbs db meta promotable=true
    primitive web ocf:pacemaker:Dummy
    location cli-ban-db-on-node2 db role=Started -inf: node2
    location cli-ban-web-on-node2 web role=Started -inf: node2
    """
    assert hashell("-F", "--accept-risk=unfenced-data", "configure", "load", "update", "-", stdin=text).code == 0
    let_run(cib_file, db="node1")
    problems = " ".join(json.loads(hashell("--output-as=json", "status").out)["problems"])
    assert "why db node2" in problems and "resource clear web" in problems
    assert "resource clear db" not in problems
    assert hashell("why", "db", "node2").code == 0
