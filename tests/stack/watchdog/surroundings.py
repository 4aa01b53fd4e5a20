"""Stand-ins for the daemons that hashelld's watchdog queries."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass, field
from types import SimpleNamespace
from unittest.mock import create_autospec

import pytest
from lxml import etree

from hashell.stack.watchdog import manager
from hashell.stack.wire.corosync.cpg import Address
from hashell.stack.wire.corosync.votequorum import INFO_QUORATE


@dataclass
class Surroundings:
    """The replies of the node's daemons."""

    flags: int = INFO_QUORATE
    members: list[Address] = field(default_factory=lambda: [Address(1, 5), Address(2, 5)])
    waiting: str = "2s"
    asked: asyncio.Event = field(default_factory=asyncio.Event)  #: for the last thing that has to be known

    def info(self) -> SimpleNamespace:
        return SimpleNamespace(flags=self.flags)

    def group(self) -> tuple[Address, ...]:
        self.asked.set()
        return tuple(self.members)

    def cib(self, path: str) -> etree._Element:
        if self.waiting == "0":
            self.asked.set()
        return etree.fromstring(
            '<crm_config><cluster_property_set id="overridden"><nvpair name="stonith-watchdog-timeout" value="60s"/>'
            '</cluster_property_set><cluster_property_set id="cib-bootstrap-options">'
            f'<nvpair name="stonith-watchdog-timeout" value="{self.waiting}"/></cluster_property_set></crm_config>'
        )


@pytest.fixture
def around(monkeypatch: pytest.MonkeyPatch) -> Surroundings:
    """Replace the daemon clients with mocks that have the real signatures."""
    said = Surroundings()
    for name, answers in {
        "CibClient": {"call": lambda _op, section, options: said.cib(section)},
        "CpgClient": {"local_nodeid": lambda: 1, "members": lambda _group: said.group()},
        "VotequorumClient": {"info": lambda _node: said.info()},
    }.items():
        client = create_autospec(getattr(manager, name))
        for method, answer in answers.items():
            getattr(client.return_value, method).side_effect = answer
        monkeypatch.setattr(manager, name, client)
    return said
