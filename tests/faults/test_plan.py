"""Tests for the drawing, text form and classification of faults."""

from __future__ import annotations

import inspect

import pytest

from tests.faults.injector import Injector
from tests.faults.plan import KINDS, TOPOLOGIES, draw_round, format_faults, justifies_fencing, parse_faults

ROUNDS = [draw_round(seed) for seed in range(120)]


def test_printed_faults_replay_the_round() -> None:
    for round_ in ROUNDS:
        assert parse_faults(format_faults(round_.faults)) == round_.faults == draw_round(round_.seed).faults


def test_seeds_cover_every_kind_and_topology() -> None:
    assert {fault.kind for round_ in ROUNDS for fault in round_.faults} == {n for n, k in KINDS.items() if k.weight}
    assert {round_.topology.name for round_ in ROUNDS if round_.fencing == "forbidden"} == set(TOPOLOGIES)


def test_only_the_remote_topology_has_faults_on_a_remote_node() -> None:
    hit = {one.topology.name for one in ROUNDS for fault in one.faults if "remote" in (fault.node, fault.peer)}
    assert hit == {"remote"}


def test_injector_accepts_the_options_of_every_kind() -> None:
    for name, kind in KINDS.items():
        assert set(kind.options) <= inspect.signature(getattr(Injector, name)).parameters.keys()


@pytest.mark.parametrize(
    ("text", "is_justified"),
    [
        ("kill:node=dc,daemon=attrd;full_disk:node=dc,seconds=60", False),
        ("kill:node=dc,daemon=membership", True),
        ("freeze:node=dc,seconds=2", False),
        ("flap:node=dc,seconds=1,gap=2", True),
        ("freeze:node=dc,seconds=9", True),
        ("freeze:node=dc,seconds=2;restart:node=other", True),
        ("hung_agent:node=dc,action=start,seconds=18", False),
        ("hung_agent:node=dc,action=stop,seconds=18", True),
    ],
)
def test_only_some_faults_justify_fencing(text: str, is_justified: bool) -> None:
    assert justifies_fencing(parse_faults(text)) is is_justified


@pytest.mark.parametrize("text", ["melt:node=dc", "kill:node=dc", "reboot:node=7", "cut:node=dc,seconds=long"])
def test_invalid_fault_is_refused(text: str) -> None:
    with pytest.raises(ValueError):
        parse_faults(text)
