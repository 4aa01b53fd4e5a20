"""When `resource rebuild` refuses to run, and how `status` and `why` lead to it."""

from __future__ import annotations

import json
import re
from pathlib import Path

import pytest
from lxml import etree

from hashell.model.hints import commands_in
from tests.shell.runningcib import let_run
from tests.support.hashellcommand import Hashell

DISABLED = 'Could not read all datas from controldata file for "/var/lib/postgresql/17/main"'


def record(hashell: Hashell, cib_file: Path, *, primary_rc: str = "8", reason: str = DISABLED) -> None:
    """Record a failed probe on node1, a primary on node2 and a standby on node3."""
    assert (
        hashell("-F", "--accept-risk=unfenced-data", "configure", "load", "update", "examples/postgresql-paf.crm").code
        == 0
    )
    let_run(cib_file, **{"db-server": "node2 node3", "db-ip": "node2"})
    tree = etree.parse(cib_file)
    for node, values in {"node1": {"rc-code": "2", "exit-reason": reason}, "node2": {"rc-code": primary_rc}}.items():
        tree.find(f".//lrm_resource[@id='db-server']/*[@on_node='{node}']").attrib.update(values)
    tree.write(cib_file)
    assert hashell("node", "attribute", "node2", "set", "master-db-server", "1001").code == 0


def read_reason(hashell: Hashell, *words: str) -> str:
    result = hashell("--output-as=json", "resource", "rebuild", *words)
    assert result.code
    (error,) = map(json.loads, result.err.splitlines())
    return error["reason"]


@pytest.mark.parametrize("words", ["status", "why db", "why db-server node1"])
@pytest.mark.parametrize("reason", [DISABLED, 'PG_VERSION does not exist in "/srv/db"'])
def test_disabled_or_incomplete_data_leads_to_the_rebuild(hashell, cib_file, words, reason):
    record(hashell, cib_file, reason=reason)
    assert re.search(r"resource rebuild db(-server)? node1", hashell(*words.split()).out)


def test_probe_that_is_recorded_twice_gives_one_cause(hashell: Hashell, cib_file: Path) -> None:
    record(hashell, cib_file)
    tree = etree.parse(cib_file)
    probe = tree.find(".//lrm_resource[@id='db-server']/*[@on_node='node1']")
    probe.addprevious(etree.Element(probe.tag, {**probe.attrib, "id": "db-server_last_failure_0"}))
    status = tree.find("status")
    status.append(status[0])  # the same id then occurs first on another node
    tree.write(cib_file)
    assert re.findall(r"resource (\w+) db node1", hashell("why", "db").out) == ["rebuild"]


def test_other_failed_probe_does_not_lead_to_the_rebuild(hashell: Hashell, cib_file: Path) -> None:
    record(hashell, cib_file, reason='data_directory "/srv/db" does not exist')
    commands = " ".join(commands_in(hashell("status").out))
    assert "refresh" in commands and "rebuild" not in commands


def test_wrong_target_gives_one_error(hashell: Hashell, cib_file: Path) -> None:
    record(hashell, cib_file)
    assert read_reason(hashell, "db", "node2") == "resource-running"
    assert read_reason(hashell, "db-server", "node3") == "resource-running"
    assert read_reason(hashell, "db", "node9") == "no-such-node"
    assert read_reason(hashell, "db-ip", "node1") == "unsupported-feature"
    assert read_reason(hashell, "bd", "node1") == "no-such-resource"
    assert read_reason(hashell, "db", "node1") == "live-cluster-required"
    hashell("-F", "resource", "unmanage", "db")
    assert read_reason(hashell, "db", "node1") == "resource-unmanaged"


def test_rebuild_needs_a_primary(hashell: Hashell, cib_file: Path) -> None:
    record(hashell, cib_file, primary_rc="0")
    assert read_reason(hashell, "db", "node1") == "resource-not-running"


def test_rebuild_needs_an_online_node(hashell: Hashell, cib_file: Path) -> None:
    record(hashell, cib_file)
    tree = etree.parse(cib_file)
    tree.find("status/node_state[@uname='node1']").attrib.update(
        {"in_ccm": "false", "crmd": "offline", "join": "down", "expected": "down"}
    )
    tree.write(cib_file)
    assert read_reason(hashell, "db", "node1") == "node-not-online"
