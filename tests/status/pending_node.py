"""A CIB with a member that has no controller."""

from __future__ import annotations

from lxml import etree

from tests.stack.pengine.cibs import NOW, cib, options, state
from tests.why.situations import FENCE


def build_cib(
    resources: str = "", constraints: str = "", *, timeout: str = "0", since: object = NOW - 100, crmd: str = "0"
) -> etree._Element:
    pending = f'<node_state id="3" uname="n3" in_ccm="{since}" crmd="{crmd}" join="down" expected="down"/>'
    states = state(1, attrs={"master-pg": "10"}) + state(2) + pending
    config = options(stonith_enabled="true", node_pending_timeout=timeout)
    return etree.XML(cib(resources + FENCE, constraints, nodes=3, states=states, config=config))
