"""Whether a site is still giving up a ticket, which no wait for a rebooting node may delay."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.stack.crmd.holds.fencing_loops import is_releasing_ticket

RESOURCES = (
    '<group id="g"><primitive id="fs"/><primitive id="ip"/></group><clone id="ms"><primitive id="db"/></clone>'
    '<bundle id="web-app"/><primitive id="other"/>'
)
PROMOTED = 'rsc="ms" rsc-role="Promoted"'
SETS = (
    '<resource_set id="s" role="Promoted"><resource_ref id="ms"/></resource_set>'
    '<resource_set id="t"><resource_ref id="ip"/></resource_set>'
)
DONE, FAILED, PENDING = ("0", "0", "5"), ("1", "0", "5"), ("193", "-1", "-1")


def is_releasing(attributes, resource, task, result=DONE, *, sets="", state='granted="false"') -> bool:
    """Evaluate a constraint on the ticket T, when `task` is the last operation of `resource`."""
    constraints = f'<constraints><rsc_ticket id="c" ticket="T" {attributes}>{sets}</rsc_ticket></constraints>'
    configuration = f"<configuration><resources>{RESOURCES}</resources>{constraints}</configuration>"
    outcome = 'rc-code="{}" op-status="{}" call-id="{}"'.format(*result)
    entry = f'<lrm_rsc_op id="{resource}_last_0" operation="{task}" interval="0" {outcome}/>'
    history = f'<lrm><lrm_resources><lrm_resource id="{resource}">{entry}</lrm_resource></lrm_resources></lrm>'
    status = f'<status><tickets><ticket_state id="T" {state}/></tickets><node_state>{history}</node_state></status>'
    return is_releasing_ticket(etree.fromstring(f"<cib>{configuration}{status}</cib>"))


@pytest.mark.parametrize("state", ['granted="false"', 'granted="true" standby="true"', ""])
def test_a_group_member_must_stop_without_its_ticket(state: str) -> None:
    assert is_releasing('rsc="g"', "fs", "start", state=state)
    assert not is_releasing('rsc="g"', "fs", "stop", state=state)
    assert not is_releasing('rsc="g"', "other", "start", state=state)


def test_a_granted_ticket_or_a_frozen_resource_needs_no_release() -> None:
    assert not is_releasing('rsc="g"', "fs", "start", state='granted="true"')
    assert not is_releasing('rsc="g" loss-policy="freeze"', "fs", "start")


@pytest.mark.parametrize(("task", "result"), [("promote", DONE), ("demote", PENDING), ("demote", FAILED)])
@pytest.mark.parametrize("policy", ["demote", "fence"])
def test_a_possible_primary_still_holds_the_ticket(policy: str, task: str, result: tuple[str, ...]) -> None:
    assert is_releasing(f'{PROMOTED} loss-policy="{policy}"', "db:0", task, result)


def test_a_replica_holds_the_ticket_only_if_it_must_stop() -> None:
    assert not is_releasing(PROMOTED, "db", "demote")
    assert is_releasing(f'{PROMOTED} loss-policy="stop"', "db", "demote")


def test_each_resource_set_has_its_own_role() -> None:
    assert is_releasing("", "db", "promote", sets=SETS)
    assert is_releasing("", "ip", "start", sets=SETS)
    assert not is_releasing("", "db", "start", sets=SETS)


def test_the_container_of_a_bundle_holds_the_ticket() -> None:
    assert is_releasing('rsc="web-app"', "web-app-podman-0", "start")
