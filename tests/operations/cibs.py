"""CIBs and their status boards, for the tests of risks and of waiting."""

from __future__ import annotations

from lxml import etree

from hashell.status.dashboard.board import Board
from hashell.status.dashboard.snapshot import snapshot_of
from tests.stack.pengine import cibs


def build_cib(resources: str, constraints: str = "", *names: str, **options: str) -> etree._Element:
    """Return a CIB in which the named resources run on n1."""
    states = cibs.state(1, "".join(map(cibs.ran, names))) + cibs.state(2)
    config = cibs.options(**{"stonith_enabled": "false", **options})
    return etree.fromstring(cibs.cib(resources, constraints=constraints, states=states, config=config))


NOW = 1_700_000_100.0


def board_of(cib: etree._Element) -> Board:
    return snapshot_of(cib, when=NOW).board
