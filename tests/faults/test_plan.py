"""Tests for the drawing of rounds, and for the text form and classification of faults."""

from __future__ import annotations

import inspect

import pytest

from hashell.operations.actions import DECLARATIONS
from tests.faults.injector import Injector
from tests.faults.plan import EXCLUDED, KINDS, draw_round, format_faults, justifies_fencing, list_labels, parse_faults
from tests.faults.topology import GUEST, REMOTE, TOPOLOGIES
from tests.support.combinations import DRAWN_AS

ROUNDS = [draw_round(seed) for seed in range(400)]


def test_printed_faults_replay_the_round() -> None:
    for round_ in ROUNDS:
        assert parse_faults(format_faults(round_.faults)) == round_.faults == draw_round(round_.seed).faults


def test_seeds_draw_every_label() -> None:
    drawn = set()
    for round_ in ROUNDS:
        drawn.update(round_.topology.list_labels())
        drawn.update(f"operation:{operation.verb}" for operation in (*round_.before, *round_.during))
        drawn.update(f"fault:{fault.kind}" for fault in round_.faults)
        drawn.update(f"event:{fault.on}" for fault in round_.faults if fault.on)
    assert drawn == set(list_labels())


def test_every_declared_action_is_drawn_or_excluded_with_a_reason() -> None:
    assert {f"operation:{DRAWN_AS.get(verb, verb)}" for verb in DECLARATIONS} <= {*list_labels(), *EXCLUDED}
    assert all(EXCLUDED.values())


def test_half_of_the_faults_are_timed_to_an_event() -> None:
    timed = [bool(fault.on) for round_ in ROUNDS for fault in round_.faults]
    assert 0.4 < sum(timed) / len(timed) < 0.6


def test_faults_name_only_hosts_that_exist() -> None:
    for round_ in ROUNDS:
        topology, roles = round_.topology, {role for fault in round_.faults for role in (fault.node, fault.peer)}
        assert "remote" not in roles or REMOTE in topology.remotes
        assert "guest" not in roles or GUEST in topology.remotes
        assert "arbiter" not in roles or topology.third_vote


def test_injector_accepts_the_options_of_every_kind() -> None:
    for name, kind in KINDS.items():
        assert set(kind.options) <= inspect.signature(getattr(Injector, name)).parameters.keys()


@pytest.mark.parametrize(
    ("text", "is_justified"),
    [
        ("kill:node=dc,daemon=attrd;full_disk:node=dc,seconds=60", False),
        ("kill:node=dc,daemon=membership", True),
        ("freeze:node=dc,seconds=2", False),
        ("flap:node=dc,seconds=1,gap=2,times=3", True),
        ("freeze:node=dc,seconds=9", True),
        ("freeze:node=dc,seconds=2;restart:node=other", True),
        ("hung_agent:node=dc,action=start,seconds=18", False),
        ("hung_agent:node=dc,action=stop,seconds=18", True),
    ],
)
def test_only_some_faults_justify_fencing(text: str, is_justified: bool) -> None:
    assert justifies_fencing(parse_faults(text), TOPOLOGIES["lease"]) is is_justified


@pytest.mark.parametrize("text", ["melt:node=dc", "kill:node=dc", "reboot:node=7", "cut:node=dc,seconds=long"])
def test_invalid_fault_is_refused(text: str) -> None:
    with pytest.raises(ValueError):
        parse_faults(text)
