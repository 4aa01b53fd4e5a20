"""The environment of an OCF action."""

from __future__ import annotations

from hashell.ra.agent_data_types import AgentId, AgentJob
from hashell.ra.environment import ocf_environment


def test_hyphenated_parameter_keeps_its_name_and_never_hides_another() -> None:
    job = AgentJob(AgentId("ocf", "test", "x"), "r", "start", params={"a-b": "1", "c_d": "2", "c-d": "3"})
    env = ocf_environment({}, job, "/usr/lib/ocf")
    assert [env[f"OCF_RESKEY_{name}"] for name in ("a-b", "a_b", "c_d", "c-d")] == ["1", "1", "2", "3"]
