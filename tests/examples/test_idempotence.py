"""Applying an example a second time changes nothing, also after a failover, a standby and a manual stop."""

from __future__ import annotations

from pathlib import Path

import pytest

from hashell import api
from tests.examples.sites import Site
from tests.support.examples import CONFIGURATIONS


@pytest.mark.parametrize("example", CONFIGURATIONS, ids=lambda path: path.stem)
def test_second_apply_changes_nothing(example: Path, tmp_path: Path) -> None:
    site, text = Site(tmp_path, 4), example.read_text()
    with api.connect(file=site.path) as cluster:
        cluster.apply("primitive fencing stonith:fence_embedded", force=True)
        assert cluster.apply(text, force=True).committed  # this host may lack the agents
        assert not cluster.apply(text).changed
        for events in ([], ["-d", "node1"]):
            site.hashell("simulate", "-x", str(site.path), "-S", *events, "-O", str(site.path))
        cluster.standby("node2")
        site.hashell("resource", "stop", *(each.id for each in cluster.status().resources if not each.parent))
        before, result = site.path.read_bytes(), cluster.apply(text)
        assert not result.changed and site.path.read_bytes() == before
        assert {"standby", "target-role"} <= {each.name for each in result.kept}
        shown = cluster.configuration()
        assert not cluster.plan_edit(shown.text, shown.revision).changed
