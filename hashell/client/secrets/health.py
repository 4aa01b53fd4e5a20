"""The check of `cluster health` that every node has the same value of every secret."""

from __future__ import annotations

import os

from lxml import etree

from hashell.client.secrets.inventory import OK, Inventory
from hashell.client.secrets.nodes import Nodes
from hashell.client.source import LiveSource, Source
from hashell.model.cibsecrets import required_secrets


def check_secrets(cib: etree._Element, source: Source) -> list[tuple[str, bool | None]]:
    """Return findings as (text, good), where None is a note. A cluster without secrets has none."""
    secrets = required_secrets(cib)
    if not secrets or not isinstance(source, LiveSource):
        return []
    if os.geteuid() and not source.settings.embedded:
        return [("secrets were not checked: only root can read them", None)]
    inventory = Inventory.take(cib, Nodes.find(cib, source.settings), secrets)
    problems = [f"the secrets of {node} are unknown: {reason}" for node, reason in inventory.errors.items()]
    for secret in secrets:
        states = inventory.states(secret)
        if bad := [f"{node}: {states[node]}" for node in inventory.reached(secret) if states[node] != OK]:
            versions = len(set(inventory.values(secret).values()))
            remedy = secret.command("sync" if versions else "set") + (" --from NODE" if versions > 1 else "")
            problems.append(f"secret {secret} ({'; '.join(bad)}): `{remedy}` repairs it")
    return [(text, False) for text in problems] or [("all nodes have the same secrets", True)]
