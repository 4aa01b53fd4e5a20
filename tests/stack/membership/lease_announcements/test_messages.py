"""Lease announcements between membership daemons: unknown fields and malformed messages are ignored."""

from __future__ import annotations

import json

import pytest

from hashell.stack.fencing_lease.state_machine import Terms
from hashell.stack.membership.lease_announcements.messages import decode, encode

LOST, DOUBLES = ((2, 0.308),), ("10.0.0.7",)
TERMS = Terms(
    7, (1, 12), 0.308, 0.35, 0.01, (1, 2, 3), ((1, 4), (3, 8)), ("10.0.0.1", "fd00::1"), LOST, DOUBLES
)  # fmt: skip


def test_terms_survive_a_round_trip() -> None:
    assert decode(encode(TERMS)) == TERMS


def test_encoded_lease_is_never_rounded_down() -> None:
    told = decode(encode(Terms(lease=0.1234561)))
    assert told is not None and told.lease >= 0.1234561


def test_fields_of_later_releases_are_ignored() -> None:
    assert decode(json.dumps({**json.loads(encode(TERMS)), "version": 2, "more": [1]}).encode()) == TERMS


@pytest.mark.parametrize(
    "change",
    [
        {"version": 0},
        {"version": "1"},
        {"lease_us": -1},
        {"lease_us": 1e5},
        {"lease_us": True},
        {"lease_us": 1 << 62},
        {"nodes": None},
        {"nodes": ["1"]},
        {"ring": [1]},
        {"company": [1]},
        {"company": [[1, 2, 3]]},
        {"addresses": [1]},
        {"addresses": ["\n"]},
        {"doubles": [1]},
        {"lost": [2]},
        {"lost": {"2": 1}},
        {"lost": [[2, -1]]},
    ],
)
def test_message_with_an_invalid_field_is_ignored(change: dict[str, object]) -> None:
    assert decode(json.dumps({**json.loads(encode(TERMS)), **change}).encode()) is None


@pytest.mark.parametrize("data", [b"", b"\xff", b"[]", b"{}", b"[" * 100000, b" " * (1 << 19), b'{"version": 1'])
def test_garbage_is_ignored(data: bytes) -> None:
    assert decode(data) is None
