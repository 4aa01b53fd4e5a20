"""How the Galera query logs in, and what it concludes."""

from __future__ import annotations

import pytest

from hashell.model.replica_state import State
from hashell.model.workloads.galera import query_galera
from hashell.ra.agent_types import AgentId, AgentJob
from hashell.ra.server_queries import ask_server
from tests.model.workloads.queries import replay

OUTPUT = "wsrep_cluster_status\t{}\nwsrep_local_state_comment\t{}\nwsrep_on\tON\nwsrep_reject_queries\tNONE\n"
OUTPUT += "wsrep_provider_options\tpc.ignore_sb = false\n"


@pytest.mark.parametrize(
    ("component", "local", "state"),
    [
        ("Primary", "Synced", State.CURRENT),
        ("Primary", "Donor/Desynced", State.CURRENT),
        ("Primary", "Joined", State.BEHIND),
        ("non-Primary", "Initialized", State.BLOCKED),
    ],
)
def test_state_follows_the_component_and_the_node(component: str, local: str, state: State) -> None:
    answer, (_, client) = replay(query_galera, {}, "check\nsecret\n\n\n", OUTPUT.format(component, local))
    assert (answer.state, answer.position, answer.defects) == (state, None, ())
    assert "--user=check" in client.argv
    assert client.env["MYSQL_PWD"] == "secret"
    assert "secret" not in repr(client.argv)


async def test_executor_can_run_the_commands(tmp_path) -> None:
    client = tmp_path / "client"
    client.write_text(f"#!/bin/sh\nprintf '{OUTPUT.format('Primary', 'Synced')}'")
    client.chmod(0o755)
    job = AgentJob(AgentId.parse("galera"), "db", "monitor", params={"client_binary": str(client)})
    assert (await ask_server(query_galera, job, "node1", tmp_path)).state is State.CURRENT
