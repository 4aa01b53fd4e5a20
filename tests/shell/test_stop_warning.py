"""The warning of a stop that asks no question."""

from unittest.mock import Mock

import pytest

from hashell.model.text.xml_format import parse
from hashell.shell.commands.cluster.outages import warn_of_stop_outage
from tests.stack.pengine.cibs import cib, options

DEVICE = '<primitive id="fence" class="stonith" type="fence_dummy"/>'


@pytest.mark.parametrize("policy", ["stop", "fence"])
def test_self_fencing_is_announced_even_if_no_service_runs(policy):
    root = parse(cib(DEVICE, nodes=3, config=options(no_quorum_policy=policy, stonith_enabled="true")))
    session = Mock()
    warn_of_stop_outage(session, root, None, ["n2", "n3"])
    assert session.tell.called is (policy == "fence")
