"""The record of an electing agent, and the rules for its elections."""

from __future__ import annotations

from itertools import combinations

import pytest
from lxml import etree

from hashell.model.election import PREFIX, SET_ID, Position, Record, count_copies, override_record, read_record

THREE = Record("a", frozenset("bc"), 1, 4, "line", "7001")
FIVE = Record("a", frozenset("bcde"), 2, 4)


@pytest.mark.parametrize("record", [THREE, FIVE._replace(ballot="f00d"), Record("node-1.example.org"), Record("")])
def test_a_record_survives_formatting_and_parsing(record):
    assert Record.parse(record.format()) == record


def test_the_stored_form_is_sorted_and_omits_defaults():
    assert THREE.format() == "primary=a standbys=b,c copies=1 timeline=4 lineage=line system=7001"


def test_unknown_words_of_a_later_release_are_ignored():
    assert Record.parse(f"{THREE.format()} witness=d flag") == THREE


@pytest.mark.parametrize("text", ["", "garbage", "standbys=b,c", "standbys=b copies=many", "standbys=b copies=-1"])
def test_no_standbys_decide_under_a_damaged_record(text):
    assert not Record.parse(text).is_decisive({"b", "c"})


@pytest.mark.parametrize(
    ("record", "voters", "is_decisive"),
    [
        (THREE, "a", True),
        (THREE, "bc", True),
        (THREE, "b", False),
        (THREE, "bx", False),
        (THREE, "", False),
        (FIVE, "bcd", True),
        (FIVE, "bc", False),
        (Record("a"), "a", True),
        (Record("a"), "bc", False),
    ],
)
def test_voters_decide_if_they_include_the_primary_or_leave_it_too_few_standbys(record, voters, is_decisive):
    assert record.is_decisive(set(voters)) is is_decisive


@pytest.mark.parametrize("copies", [1, 2, 3])
def test_decisive_standbys_overlap_every_set_that_can_confirm_a_commit(copies):
    record = FIVE._replace(copies=copies)
    for voters in (set(each) for size in range(5) for each in combinations("bcde", size)):
        overlaps = all(voters.intersection(each) for each in combinations("bcde", copies))
        assert record.is_decisive(voters) is overlaps


@pytest.mark.parametrize("nodes", range(3, 10))
def test_every_majority_without_the_primary_decides(nodes):
    standbys = [str(number) for number in range(1, nodes)]
    record = Record("0", frozenset(standbys), count_copies(nodes))
    assert record.is_decisive(standbys[: nodes // 2 + 1])


def test_up_to_four_nodes_need_one_copy_and_five_need_two():
    assert [count_copies(nodes) for nodes in range(1, 6)] == [1, 1, 1, 1, 2]


@pytest.mark.parametrize(
    ("end", "can_follow"),
    [
        (Position(1, 100), True),
        (Position(1, 101), False),
        (Position(2, 200, ((1, 100),)), True),
        (Position(2, 201, ((1, 100),)), False),
        (Position(2, 150, ((1, 90),)), False),
        (Position(3, 150, ((1, 100),)), False),
        (Position(4, 900, ((1, 100), (2, 200))), True),
        (Position(3, 250, ((1, 100), (2, 200))), False),
        (Position(5, 400, ((1, 100), (2, 200), (4, 300))), False),
    ],
)
def test_a_log_continues_on_a_timeline_only_if_it_ends_within_its_history(end, can_follow):
    assert end.leads_to(Position(4, 0, ((1, 100), (2, 200)))) is can_follow


def test_a_later_timeline_is_more_recent_than_a_longer_log():
    assert Position(2, 150, ((1, 100),)) > Position(1, 900) > Position(1, 100)


def test_a_record_is_read_only_from_its_own_set_and_for_its_own_primitive():
    pair = f'<nvpair name="{PREFIX}db" value="{THREE.format()}"/>'
    sets = f'<cluster_property_set id="options">{pair.replace("-db", "-other")}</cluster_property_set>'
    sets += f'<cluster_property_set id="{SET_ID}">{pair}</cluster_property_set>'
    cib = etree.fromstring(f"<cib><configuration><crm_config>{sets}</crm_config></configuration></cib>")
    assert [read_record(cib, name) for name in ("db", "other", "d")] == [THREE, None, None]


@pytest.mark.parametrize("former", [THREE, None])
def test_an_override_lets_one_node_decide_under_a_new_lineage_and_keeps_the_timeline(former):
    record = override_record(former, "c", "token")
    assert record.is_decisive({"c"}) and not record.is_decisive({"a", "b"})
    assert (record.lineage, record.ballot, record.timeline) == ("token", "token", 4 if former else 0)
