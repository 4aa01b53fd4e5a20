"""The Prometheus collector, which queries the cluster on each scrape and reports sources that time out as failed."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Coroutine, Iterable, Iterator
from functools import partial
from typing import Any

from prometheus_client.core import GaugeMetricFamily

from hashell.client.factory import connect
from hashell.client.sources import LiveSource, Source
from hashell.exporter import drbd, sbd
from hashell.exporter.cluster_metrics import PREFIX, corosync_families, pacemaker_families
from hashell.exporter.programs import find_program
from hashell.model.cib.hidden_parts import require_visible
from hashell.model.diagnostics import HashellError
from hashell.overview.crm_mon.facts import gather
from hashell.status.listing.display import Display
from hashell.status.membership.status_collector import read_ring

# Timeout in seconds for each source, which bounds the duration of a scrape.
COLLECTOR_TIMEOUT = 5.0
_DISPLAY = Display(bans=True)

_Reader = Callable[[], Coroutine[Any, Any, Iterable[GaugeMetricFamily]]]


class ClusterCollector:
    """A Prometheus collector that queries the cluster on each scrape and never raises.

    `storage` enables the SBD and DRBD metrics, which need root.
    """

    def __init__(self, source: Source, *, storage: bool = True) -> None:
        self._source, self._storage = source, storage

    def collect(self) -> Iterator[GaugeMetricFamily]:
        success = GaugeMetricFamily(PREFIX + "scrape_success", "Whether a collector succeeded", labels=["collector"])
        duration = GaugeMetricFamily(
            PREFIX + "scrape_duration_seconds", "Duration of a collector's run", labels=["collector"]
        )
        readers = self._find_readers()
        if "drbd" in readers:
            yield drbd.collect_split_brains()
        for name, read in readers.items():
            began = time.monotonic()
            families = _attempt(read)
            yield from families
            success.add_metric([name], float(bool(families)))
            duration.add_metric([name], time.monotonic() - began)
        yield success
        yield duration

    def _find_readers(self) -> dict[str, _Reader]:
        """Return the function that reads each metrics source, keyed by source name.

        SBD and DRBD are included only on a real (not embedded) node that has their tools installed.
        """
        readers: dict[str, _Reader] = {"pacemaker": self._pacemaker, "corosync": self._corosync}
        if self._storage and isinstance(self._source, LiveSource) and not self._source.settings.embedded:
            if program := find_program("sbd"):
                readers["sbd"] = partial(sbd.collect, program)
            if program := find_program("drbdsetup"):
                readers["drbd"] = partial(drbd.collect, program)
        return readers

    async def _pacemaker(self) -> Iterable[GaugeMetricFamily]:
        async with connect(self._source) as cluster:
            facts = await gather(cluster, _DISPLAY, "hashell exporter")
        require_visible(facts.cib, "the cluster's status")
        return list(pacemaker_families(facts))

    async def _corosync(self) -> Iterable[GaugeMetricFamily]:
        if not isinstance(self._source, LiveSource):
            return []
        ring = await read_ring(self._source.settings)
        return [] if ring is None else list(corosync_families(ring))


def _attempt(read: _Reader) -> list[GaugeMetricFamily]:
    async def limited() -> list[GaugeMetricFamily]:
        async with asyncio.timeout(COLLECTOR_TIMEOUT):
            return list(await read())

    try:
        return asyncio.run(limited())
    except (HashellError, TimeoutError, OSError):
        return []
