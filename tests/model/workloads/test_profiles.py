"""Which profile an agent gets."""

from __future__ import annotations

import pytest

from hashell.model.query import Agent
from hashell.model.workloads import PROFILES, profile_of
from hashell.model.workloads.profile import Profile
from hashell.ra.agent_types import AgentId


@pytest.mark.parametrize("name", PROFILES)
def test_provider_does_not_matter(name: str) -> None:
    assert profile_of(Agent("ocf", "site", name)) is profile_of(AgentId.parse(name)) is PROFILES[name]


@pytest.mark.parametrize("spec", ["Dummy", "mysql-proxy", "ocf:site:drbd2", "stonith:redis", "systemd:pgsqlms"])
def test_other_agent_gets_the_neutral_profile(spec: str) -> None:
    assert profile_of(AgentId.parse(spec)) == Profile()


@pytest.mark.parametrize(
    ("spec", "workload"),
    [
        ("systemd:redis", "redis"),
        ("lsb:drbd", "drbd"),
        ("service:mariadb@a.service", "mariadb"),
        ("systemd:postgresql-16", "postgresql"),
    ],
)
def test_service_has_the_workload_but_not_the_behaviour_of_the_agent(spec: str, workload: str) -> None:
    assert profile_of(AgentId.parse(spec)) == Profile(workload)
