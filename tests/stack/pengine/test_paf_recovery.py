"""A crashed PAF primary is promoted again without a demotion, unless something relies on that demotion."""

from __future__ import annotations

import re
from pathlib import Path

import pytest
from lxml import etree

from hashell.model.replica_list import DC_VERSION
from hashell.model.values.dates import from_epoch
from hashell.stack.pengine import schedule
from tests.operations.site import FENCING, OVERRIDE, Site
from tests.shell.runningcib import let_run

RECIPE = Path(__file__).parents[3] / "examples/postgresql-paf.crm"
NO_PARAMETERS = "f2317cad3d54cec5d7d7aa7d0bf35cf8"  # their digest
STORAGE = "primitive disk ocf:heartbeat:Dummy\norder disk-first Mandatory: disk:start db:promote\n"


def add_failure(cib: etree._Element, resource: str, task: str, interval: int, rc: int, expected: int) -> None:
    history = cib.find(f"status/node_state[@uname='node1']//lrm_resource[@id='{resource}']")
    key = f"2:2:{expected}:6f4f1b2c-0d3b-4a1e-9a55-000000000000"
    failure = etree.SubElement(history, "lrm_rsc_op", history[0].attrib)
    failure.attrib.update({"id": f"{resource}_last_failure_0", "operation_key": f"{resource}_{task}_{interval}"})
    failure.attrib.update({"operation": task, "interval": str(interval), "call-id": "2", "rc-code": str(rc)})
    failure.attrib.update({"transition-key": key, "transition-magic": f"0:{rc};{key}"})


@pytest.fixture
def build(hashell, cib_file):
    """Return a function that builds the recipe's CIB with a healthy primary on node1, after a change to its text."""

    def build(old: str = "", new: str = "", additions: str = "", dc: str = DC_VERSION) -> etree._Element:
        recipe = re.sub(r" *params .*\n", "", RECIPE.read_text())
        assert old in recipe
        source = cib_file.with_name("recipe.crm")
        source.write_text(f"{FENCING}{recipe.replace(old, new)}{additions}property dc-version={dc}\n")
        site = Site(hashell, cib_file)
        site.run("-F", "configure", "load", "update", str(source))
        for node, score in (("node1", "1001"), ("node2", "1000"), ("node3", "990")):
            site.run(OVERRIDE, "node", "attribute", node, "set", "master-db-server", score)  # in the agent's place
        places = {"db-server": "node1 node2 node3", "db-ip": "node1"} | (
            {"disk": "node1"} if "disk" in additions else {}
        )
        let_run(cib_file, **places)
        cib = site.cib()
        for probe in cib.iter("lrm_rsc_op"):
            probe.set("op-digest", NO_PARAMETERS)
        cib.find("status/node_state[@uname='node1']//lrm_rsc_op").set("rc-code", "8")
        return cib

    return build


def list_executed(cib: etree._Element) -> list:
    steps = schedule(cib, now=from_epoch(1700000000, 0)).working_set.steps
    return [action for action, _ in steps if not action.pseudo and action.key.startswith("db-")]


def list_changes(cib: etree._Element) -> set[str]:
    actions = (action for action in list_executed(cib) if action.task in ("start", "stop", "promote", "demote"))
    return {f"{action.task} {action.node.name}" for action in actions}


def crash(cib: etree._Element, rc: int = 9) -> etree._Element:
    add_failure(cib, "db-server", "monitor", 5000, rc, 8)
    return cib


def test_crashed_primary_is_only_notified_and_promoted(build):
    cib = crash(build())
    assert list_changes(cib) == {"promote node1"}
    (restart,) = (each for each in list_executed(cib) if "pre_notify_demote" in each.key and each.node.name == "node1")
    for name in ("master", "demote", "promote"):  # PAF restarts the server only if all three name its node.
        assert restart.meta[f"notify_{name}_uname"].split() == ["node1"]


@pytest.mark.parametrize("rc", [1, 7])
def test_other_failures_are_demoted(build, rc):
    assert list_changes(crash(build(), rc)) == {"demote node1", "promote node1"}


@pytest.mark.parametrize("change", [{"dc": "3.0.0"}, {"old": "pgsqlms", "new": "Stateful"}], ids=["dc", "agent"])
def test_other_dcs_and_agents_demote(build, change):
    assert list_changes(crash(build(**change))) == {"demote node1", "promote node1"}


def test_default_on_fail_restarts_the_instance(build):
    changes = list_changes(crash(build(" on-fail=demote")))
    assert changes == {"demote node1", "stop node1", "start node1", "promote node1"}


def test_failed_promotion_is_followed_by_a_restart(build):
    cib = build()
    add_failure(cib, "db-server", "promote", 0, 1, 0)
    assert list_changes(cib) >= {"demote node1", "stop node1"}


def test_failed_promotion_is_not_repeated_without_a_demotion(build):
    cib = build("op promote ", "op promote on-fail=demote ")
    add_failure(cib, "db-server", "promote", 0, 9, 0)
    assert "demote node1" in list_changes(cib)


def test_primary_is_demoted_before_another_is_promoted(build):
    cib = crash(build(additions="location prefer db role=Promoted inf: node2\n"))
    assert list_changes(cib) >= {"demote node1", "promote node2"}


def test_primary_is_demoted_before_its_storage_restarts(build):
    cib = crash(build(additions=STORAGE))
    assert list_changes(cib) == {"promote node1"}
    add_failure(cib, "disk", "monitor", 10000, 1, 0)
    assert "demote node1" in list_changes(cib)
