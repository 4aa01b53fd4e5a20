"""The first lines of the status report."""

from __future__ import annotations

from lxml import etree

from hashell.overview.crm_mon.facts import facts_of
from hashell.overview.crm_mon.report import full_report, status_report
from hashell.overview.crm_mon.summary import has_mixed_versions
from hashell.status.listing.display import Display
from tests.stack.pengine.cibs import cib, primitive, ran, state
from tests.why.situations import failed

NOW = 1_800_000_000


def test_the_cause_precedes_the_summary_except_in_crm_mon() -> None:
    root = etree.XML(
        cib(primitive("web"), states=state(1, ran("web", more=failed("web", "start", reason="bad port"))) + state(2))
    )
    facts = facts_of(root, Display(), NOW)
    assert "bad port" in full_report(facts, "text").partition("Cluster Summary")[0]
    assert status_report(facts, "text").startswith("Cluster Summary")
    assert full_report(facts_of(root, Display(headers=False), NOW), "text").startswith("Node List")


def test_a_pending_node_is_not_taken_for_an_old_version() -> None:
    root = etree.XML(cib(primitive("web"), states=state(1, attrs={"#feature-set": "3.20.0"}) + state(2)))
    facts = facts_of(root, Display(), NOW)
    assert has_mixed_versions(facts)
    facts.ws.nodes[1].pending = True
    assert not has_mixed_versions(facts)
