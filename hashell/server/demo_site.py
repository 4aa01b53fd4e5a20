"""The demo's nodes and web site, as its console sees them."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from hashell.stack.embedded import EmbeddedCluster


@dataclass(frozen=True)
class DemoSite:
    """Lets the console power nodes off and on. Only `hashell demo` creates one; `hashell serve` has no such option."""

    nodes: EmbeddedCluster
    url: str
    find_server: Callable[[], str]  #: fetches the web page, and returns the node that served it or ""

    def describe(self) -> dict[str, object]:
        """Return the JSON object of the demo's panel. This needs no running node."""
        power = {name: self.nodes.node_running(name) for name in self.nodes.names}
        return {"url": self.url, "served_by": self.find_server(), "power": power}
