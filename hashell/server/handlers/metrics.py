"""The HTTP endpoint for Prometheus metrics, limited to what the client's ACLs allow."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from aiohttp import web
from prometheus_client import CollectorRegistry, generate_latest
from prometheus_client.core import GaugeMetricFamily
from prometheus_client.registry import Collector

from hashell.client.sources import Source
from hashell.exporter.cluster_metrics import pacemaker_families
from hashell.exporter.collector import ClusterCollector
from hashell.model.cib.hidden_parts import Hidden, read_hidden
from hashell.overview.crm_mon.facts import facts_of
from hashell.server.request_context import SERVICES, current_view, run_blocking
from hashell.server.responses import HttpError
from hashell.server.views import View
from hashell.status.listing.display import Display


@dataclass(eq=False)
class _ViewCollector(Collector):
    source: Source
    view: View

    def collect(self) -> Iterator[GaugeMetricFamily]:
        snapshot = self.view.unredacted
        assert snapshot.cib is not None
        if self.view.restricted:
            if read_hidden(snapshot.cib) is Hidden.STATE:  # the metrics would report an outage
                raise HttpError(
                    403,
                    "forbidden",
                    "cannot report metrics: ACLs hide the cluster's status from the token's user",
                    "give that user read access to /cib/status",
                )
            families = pacemaker_families(facts_of(snapshot.cib, Display(), int(snapshot.when), "hashell serve"))
        else:
            families = ClusterCollector(self.source, storage=False).collect()
        yield from families


async def get_metrics(request: web.Request) -> web.Response:
    registry = CollectorRegistry(auto_describe=False)
    registry.register(_ViewCollector(request.app[SERVICES].source, await current_view(request)))
    body = await run_blocking(request, lambda: generate_latest(registry))
    return web.Response(body=body, headers={"Content-Type": "text/plain; version=0.0.4; charset=utf-8"})
