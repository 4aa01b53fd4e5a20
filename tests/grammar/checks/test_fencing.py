"""Checks of fence devices that lack an address."""

from __future__ import annotations

import pytest

from hashell.authoring.cluster_agents import build_agent_info
from hashell.grammar.agent_metadata import AgentInfo, NoAgents
from hashell.grammar.checks.fencing import check_device_addresses
from hashell.ra.catalogue import known_metadata
from tests.grammar.constraint_text.constraints import configured


class Recorded(NoAgents):
    """An agent source that uses the recorded metadata catalogue."""

    def info(self, standard: str, provider: str, agent: str) -> AgentInfo | None:
        metadata = known_metadata(standard, provider, agent)
        return build_agent_info(metadata) if metadata is not None else None


@pytest.mark.parametrize(
    ("text", "reaches"),
    [
        ("fence_ipmilan", False),
        ("fence_ipmilan params ip=192.0.2.9", True),
        ("fence_ipmilan params ipaddr=192.0.2.9", True),
        ("fence_ipmilan params port_as_ip=1 pcmk_host_map=node1:192.0.2.9", True),
        ("fence_sbd params devices=/dev/sdb", True),
    ],
)
def test_device_without_an_address_is_reported(text: str, reaches: bool) -> None:
    config = configured(f"primitive power stonith:{text}")
    config.agents = Recorded()
    assert (list(check_device_addresses(config, config.objects())) == []) is reaches
