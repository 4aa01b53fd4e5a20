"""The warning of a stop that asks no question."""

from types import SimpleNamespace
from unittest.mock import Mock, patch

import pytest

from hashell.model.text.xml_format import parse
from hashell.shell.commands.cluster.outages import warn_of_stop_outage
from tests.stack.pengine.cibs import cib, options

DEVICE = '<primitive id="fence" class="stonith" type="fence_dummy"/>'


@pytest.mark.parametrize("policy", ["stop", "fence"])
def test_self_fencing_is_announced_even_if_no_service_runs(policy):
    root = parse(cib(DEVICE, nodes=3, config=options(no_quorum_policy=policy, stonith_enabled="true")))
    votes = SimpleNamespace(nodes=[SimpleNamespace(name=f"n{n}", state="member") for n in (1, 2, 3)])
    session = Mock()
    with patch(f"{warn_of_stop_outage.__module__}.stop_loses_quorum", return_value=True):
        warn_of_stop_outage(session, root, votes, ["n2", "n3"])
    assert session.tell.called is (policy == "fence")
