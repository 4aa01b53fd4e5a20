"""Every front end reports the same problems for a cluster."""

from __future__ import annotations

import asyncio
import json
import re
from pathlib import Path

import pytest

from hashell.client.sources import FileSource
from hashell.model.text.xml_format import pretty
from hashell.shell.interactive import PromptReader
from hashell.shell.session import Options, Session
from hashell.tui.cluster_view import ClusterView
from hashell.tui.data_sources.clusters import target_for_source
from tests.status.clusters import cluster
from tests.support.hashellcommand import Hashell


@pytest.fixture
def troubled(cib_file: Path) -> Path:
    """Write a CIB in which a group member has failed and db has lost a ticket whose policy freezes it."""
    cib = cluster(www_failed=True)
    cib.find("status/tickets/ticket_state").set("granted", "false")
    cib_file.write_text(pretty(cib))
    return cib_file


async def _looked_at(path: Path) -> list[str]:
    watched = target_for_source(FileSource(path))
    view = ClusterView(watched)
    shots = await watched.connect()
    view.came(await shots.snapshot())
    await shots.close()
    return [problem.text for problem in view.problems()]


def in_the_monitor(path: Path) -> list[str]:
    return asyncio.run(_looked_at(path))


def in_the_shell(text: str) -> str:
    """Convert hints from their login-shell form to their form at the hashell prompt."""
    return text.replace("`hashell ", "`")


def test_monitor_lists_the_problems_in_order(troubled: Path) -> None:
    about = [re.split(r" \(|[:;]", text)[0] for text in in_the_monitor(troubled)]
    assert about == [
        "resource db is blocked on node2",
        "resource www failed on node1",
        "db prefers node2",
        "fencing is disabled",
    ]


def test_status_text_and_json_list_the_monitors_problems(troubled: Path, hashell: Hashell) -> None:
    wanted = in_the_monitor(troubled)
    text = in_the_shell(hashell("status").out)
    assert text.partition("Needs Attention:\n")[2].splitlines()[: len(wanted)] == [f"  * {each}" for each in wanted]
    assert json.loads(in_the_shell(hashell("status", "json").out))["problems"] == wanted
    assert "problem" not in hashell("status", "xml").out, "Pacemaker's schema has no place for them"


def test_health_lists_the_monitors_problems(troubled: Path, hashell: Hashell) -> None:
    wanted = in_the_monitor(troubled)
    said = {line.removeprefix("PROBLEM ") for line in in_the_shell(hashell("cluster", "health").out).splitlines()}
    assert set(wanted) <= said


def test_prompt_and_exporter_count_the_monitors_problems(troubled: Path, hashell: Hashell) -> None:
    wanted = len(in_the_monitor(troubled))
    reader = PromptReader(Session(Options()))
    assert reader.look().problems == wanted
    reader.close()
    metrics = hashell("exporter", "--once").out.splitlines()
    assert sum(float(line.split()[-1]) for line in metrics if line.startswith("ha_cluster_problems{")) == wanted
