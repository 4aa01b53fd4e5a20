"""A local host, and the primitives that are checked on it."""

from __future__ import annotations

from hashell.client.host import Host
from hashell.settings import NodeSettings

HOST = Host("node1", NodeSettings(), local=True)


def build_primitive(agent: str, name: str, value: object) -> str:
    return (
        f'<primitive id="{agent}" class="ocf" provider="heartbeat" type="{agent}">'
        f'<instance_attributes><nvpair name="{name}" value="{value}"/></instance_attributes></primitive>'
    )
