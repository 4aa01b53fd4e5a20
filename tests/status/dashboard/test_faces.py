"""Whoever is asked what is wrong with a cluster names the same problems."""

from __future__ import annotations

import asyncio
import json
import re
from pathlib import Path

import pytest

from hashell.client.cluster_selection import FileSource
from hashell.model.text.xml_format import pretty
from hashell.shell.prompt_and_completion_data import PromptReader
from hashell.shell.session import Options, Session
from hashell.tui.data_sources.monitored_clusters import target_for_source
from hashell.tui.displayed_cluster_data import ClusterView
from tests.hashellcommand import Hashell
from tests.status.clusters import cluster


@pytest.fixture
def troubled(cib_file: Path) -> Path:
    """A member of a group has failed, and the ticket without which db must be left as it is was lost."""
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
    """What was printed in a login shell, as it is said at hashell's own prompt."""
    return text.replace("`hashell ", "`")


def test_the_monitor(troubled: Path) -> None:
    about = [re.split(r" \(|[:;]", text)[0] for text in in_the_monitor(troubled)]
    assert about == [
        "resource db is blocked on node2",
        "resource www failed on node1",
        "db prefers node2",
        "fencing is disabled",
    ]


def test_status_in_every_form(troubled: Path, hashell: Hashell) -> None:
    wanted = in_the_monitor(troubled)
    text = in_the_shell(hashell("status").out)
    assert text.partition("Needs Attention:\n")[2].splitlines()[: len(wanted)] == [f"  * {each}" for each in wanted]
    assert json.loads(in_the_shell(hashell("status", "json").out))["problems"] == wanted
    assert "problem" not in hashell("status", "xml").out, "Pacemaker's schema has no place for them"


def test_health(troubled: Path, hashell: Hashell) -> None:
    wanted = in_the_monitor(troubled)
    said = {line.removeprefix("PROBLEM ") for line in in_the_shell(hashell("cluster", "health").out).splitlines()}
    assert set(wanted) <= said


def test_the_prompt_and_the_exporter_count_them(troubled: Path, hashell: Hashell) -> None:
    wanted = len(in_the_monitor(troubled))
    reader = PromptReader(Session(Options()))
    assert reader.look().problems == wanted
    reader.close()
    metrics = hashell("exporter", "--once").out.splitlines()
    assert sum(float(line.split()[-1]) for line in metrics if line.startswith("ha_cluster_problems{")) == wanted
