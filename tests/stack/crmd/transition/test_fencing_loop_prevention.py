"""The actions that a lost ticket requires, which no wait for a rebooting node may delay."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.stack.crmd.transition.fencing_loop_prevention import find_ticket_releases

RESOURCES = (
    '<group id="g"><primitive id="fs"/><primitive id="ip"/></group><clone id="ms"><primitive id="db"/></clone>'
    '<primitive id="other"/>'
)
SET = '<resource_set id="s" role="{}"><resource_ref id="ms"/></resource_set>'


def find(attributes: str, sets: str = "", state: str = 'granted="false"') -> set[tuple[str, str]]:
    constraints = f'<constraints><rsc_ticket id="t" ticket="T" {attributes}>{sets}</rsc_ticket></constraints>'
    configuration = f"<configuration><resources>{RESOURCES}</resources>{constraints}</configuration>"
    status = f'<status><tickets><ticket_state id="T" {state}/></tickets></status>'
    return set(find_ticket_releases(etree.fromstring(f"<cib>{configuration}{status}</cib>")))


@pytest.mark.parametrize("state", ['granted="false"', 'granted="true" standby="true"', ""])
def test_all_members_of_a_group_must_stop_without_their_ticket(state: str) -> None:
    assert find('rsc="g"', state=state) == {("fs", "stop"), ("ip", "stop")}


def test_a_granted_ticket_requires_nothing() -> None:
    assert not find('rsc="g"', state='granted="true"')


@pytest.mark.parametrize(
    ("attributes", "sets", "task"),
    [
        ('rsc="ms" rsc-role="Promoted"', "", "demote"),
        ('rsc="ms" rsc-role="Master" loss-policy="fence"', "", "demote"),
        ('rsc="ms" rsc-role="Promoted" loss-policy="stop"', "", "stop"),
        ("", SET.format("Promoted"), "demote"),
        ("", SET.format("Started"), "stop"),
    ],
)
def test_a_replica_stops_only_if_it_needs_the_ticket(attributes: str, sets: str, task: str) -> None:
    assert find(attributes, sets) == {("db", task)}
