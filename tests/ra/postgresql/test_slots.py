"""Which replication slots a server drops, advances and creates."""

from __future__ import annotations

import re

import pytest

from hashell.ra.postgresql.slots import ARCHIVE_SLOT, name_slot, plan_calls


def plan(slots, goals, needed=(), end=100):
    calls = plan_calls(slots, goals, needed, end)
    return [re.search(r"(drop|advance|create)\w*\('(\w+)'", call).groups() for call in calls]


@pytest.mark.parametrize(
    ("slot", "goals", "expected"),
    [
        ((10, False), {"a": 50}, [("advance", "a")]),
        ((50, False), {"a": 50}, []),
        ((100, False), {"a": 200}, []),
        ((10, True), {"a": 50}, []),
        ((10, True), {}, []),
        ((10, False), {}, [("drop", "a")]),
        ((None, False), {"a": 50}, [("drop", "a")]),
    ],
    ids=["behind", "current", "at the end", "in use", "in use by a removed node", "removed node", "over its limit"],
)
def test_existing_slot(slot, goals, expected):
    assert plan({"a": slot}, goals, ["a"]) == expected


def test_slots_are_freed_first_and_the_archive_gets_the_last():
    goals = {ARCHIVE_SLOT: 5, "absent": 0, "b": 0}
    steps = plan({"old": (1, False)}, goals, [ARCHIVE_SLOT, "b", "unknown"])
    assert steps == [("drop", "old"), ("create", "b"), ("create", ARCHIVE_SLOT)]


def test_similar_nodes_get_different_valid_slots():
    names = {name_slot(node) for node in ("db_1", "db-1", "db.1", "DB-1", "x" * 70, "x" * 71)}
    assert len(names) == 6 and all(re.fullmatch(r"[a-z0-9_]{1,63}", name) for name in names)
