"""The fencing devices of a configuration, which of them are stopped on purpose, and whether fencing is on."""

from __future__ import annotations

from collections.abc import Iterator

from hashell.grammar.cib import Cib, property_value
from hashell.grammar.stopped import is_stopped
from hashell.lightclass import dataclass
from hashell.model.parameters import agent_element, parameters
from hashell.model.values import is_true


@dataclass(frozen=True)
class ConfiguredDevice:
    id: str
    agent: str
    params: dict[str, str]
    stopped: bool  #: on purpose, so that it fences nobody


def is_fencing_on(cib: Cib) -> bool:
    """Whether lost nodes are to be fenced at all."""
    return is_true(property_value(cib, "stonith-enabled") or "true")


def configured_devices(cib: Cib) -> Iterator[ConfiguredDevice]:
    """In the order of the configuration; what a device does not say itself is that of its template."""
    for element in cib.section("resources").iter("primitive"):
        agent = agent_element(element)
        if agent.get("class") == "stonith":
            stopped = is_stopped(cib, element)
            yield ConfiguredDevice(element.get("id", ""), agent.get("type", ""), parameters(element), stopped)
