"""Building and searching the console's overview document."""

from __future__ import annotations

from hashell.server.console.overview import build_overview
from hashell.status.dashboard.snapshot import snapshot_of


def describe(cib):
    return build_overview(snapshot_of(cib, when=1_700_000_100), ())


def find(cib, name):
    overview = describe(cib)
    return next(entry for entry in [*overview["nodes"], *overview["resources"]] if entry["id"] == name)
