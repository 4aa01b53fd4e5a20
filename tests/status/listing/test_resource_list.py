"""The resource list of `status`."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.overview.crm_mon.facts import facts_of
from hashell.overview.crm_mon.report import status_report
from hashell.status.listing.display import Display
from tests.stack.pengine.cibs import NOW, cib, clone, group, options, primitive, ran, state

SHOP = group("shop", primitive("addr"), primitive("app"), maintenance="true")


@pytest.mark.parametrize("form", ["text", "xml"])
@pytest.mark.parametrize("resources", [SHOP, clone("shops", SHOP, maintenance="true")], ids=["group", "clone"])
def test_unmanaged_group_on_an_offline_node_is_listed(resources: str, form: str) -> None:
    stopped = state(2, ran("addr"), online=False).replace('expected="member"', 'expected="down"')
    root = etree.fromstring(cib(resources, states=state(1) + stopped, config=options(stonith_enabled="true")))
    report = status_report(facts_of(root, Display(lost=True), NOW), form)
    assert "shop" in report and any("addr" in line and "Lost" in line for line in report.splitlines())
