"""The layout, site and durations of simulated network dropouts."""

from __future__ import annotations

from dataclasses import replace

from tests.simulation.cluster import Layout
from tests.simulation.sites import DATABASE

LENGTHS = (0.5, 1.0, 2.0, 4.0)
THREE = Layout(3)
#: The demotion and stop of this clone are preceded by notifications.
NOTIFIED = replace(
    DATABASE,
    resources=DATABASE.resources.replace(
        '"database-meta">', '"database-meta"><nvpair id="notify" name="notify" value="true"/>'
    ),
)
