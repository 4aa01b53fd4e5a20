"""Status that is queried from the daemons rather than read from the CIB."""

from __future__ import annotations

from types import SimpleNamespace
from typing import cast

import pytest
from lxml import etree

from hashell.client.cluster import Cluster
from hashell.status.dashboard.daemon_state import query_daemon_state


@pytest.mark.parametrize(("status", "silent"), [('<node_state join="member"/>', None), ("", "")])
async def test_dc_elected_during_the_query_is_not_reported_as_unresponsive(status: str, silent: str | None) -> None:
    answers = ["", None]

    async def silent_controller(_seconds: float) -> str | None:
        return answers.pop(0)

    async def cib() -> etree._Element:
        return etree.fromstring(f"<cib><status>{status}</status></cib>")

    async def none() -> tuple[()]:
        return ()

    cluster = SimpleNamespace(
        live=True,
        source=None,
        cib=cib,
        fencing_history=none,
        storage_reports=none,
        find_unresponsive_controller=silent_controller,
    )
    beside, _ = await query_daemon_state(cast(Cluster, cluster))
    assert beside.unresponsive_controller == silent
