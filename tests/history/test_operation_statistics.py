"""Statistics of operation durations."""

from __future__ import annotations

from lxml import etree

from hashell.history.operation_statistics import OperationLog
from tests.status.clusters import cluster


def test_durations_are_sorted_by_how_near_the_timeout_is() -> None:
    log = OperationLog()
    log.add(cluster(), 0.0)
    log.add(cluster(), 0.0)
    first = log.by_agent()[0]
    assert (first.agent, first.task, first.timeout, first.took) == (
        "ocf:heartbeat:IPaddr2",
        "monitor every 10s",
        20_000,
        [15_500],
    )
    assert abs(first.timeout_fraction - 0.775) < 1e-9
    www = next(t for t in log.by_agent() if t.agent == "ocf:heartbeat:apache")
    assert www.timeout == 40_000 and www.slowest is not None and www.slowest.took == 4_000


def test_a_default_for_stops_is_not_taken_for_that_of_a_monitor() -> None:
    cib = cluster()
    etree.strip_elements(cib, "op_defaults", "op")
    rule = '<rule id="r"><op_expression id="e" name="stop"/></rule><nvpair id="t" name="timeout" value="10min"/>'
    cib[0].append(etree.fromstring(f'<op_defaults><meta_attributes id="d">{rule}</meta_attributes></op_defaults>'))
    log = OperationLog()
    log.add(cib, 0.0)
    assert {run.timeout for run in log.runs() if run.task == "monitor"} == {20_000}


def test_run_is_paired_with_the_timeout_in_force_when_it_appeared() -> None:
    cib, log = cluster(), OperationLog()
    etree.strip_elements(cib, "op_defaults", "op")
    early = etree.fromstring(etree.tostring(cib))
    etree.strip_elements(early, "lrm")
    log.add(early, 0.0)
    pair = '<nvpair id="t" name="timeout" value="10min"/>'
    cib[0].append(etree.fromstring(f'<op_defaults><meta_attributes id="d">{pair}</meta_attributes></op_defaults>'))
    states = cib.iterfind("status/node_state")
    log.add(cib, 9.0, frozenset((s.attrib["id"], r.attrib["id"]) for s in states for r in s.iter("lrm_resource")))
    assert {run.timeout for run in log.runs()} == {600_000}
