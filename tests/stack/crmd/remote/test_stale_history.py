"""A connection host finds the parts of a remote node's history that it does not track."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.stack.crmd.remote.executor import RemoteExecutor
from hashell.stack.crmd.shared_controller_state import Context

START = '<lrm_rsc_op id="db_last_0" operation_key="db_start_0" operation="start" interval="0" on_node="n1"/>'
MONITOR = '<lrm_rsc_op id="{}" operation_key="db_monitor_5000" operation="monitor" interval="5000" on_node="n1"/>'
RUNNING, FAILURE = MONITOR.format("db_monitor_5000"), MONITOR.format("db_last_failure_0")


def build_state(*entries):
    resource = f'<lrm_resource id="db" class="ocf" provider="heartbeat" type="Dummy">{"".join(entries)}</lrm_resource>'
    return etree.fromstring(f'<node_state id="r1"><lrm><lrm_resources>{resource}</lrm_resources></lrm></node_state>')


@pytest.mark.parametrize(("tracked", "stale"), [((), ["db"]), ((START,), ["db_monitor_5000"]), ((START, RUNNING), [])])
def test_only_untracked_resources_and_monitors_are_stale(tracked, stale):
    executor = RemoteExecutor(Context(2, "n2"), "r1", lambda _agent: None)
    executor.begin()
    executor.adopt_history(build_state(*tracked) if tracked else None)
    merged = build_state(START, RUNNING, FAILURE)
    assert [found.get("id") for path in executor.find_stale_history(merged) for found in merged.xpath(path)] == stale
