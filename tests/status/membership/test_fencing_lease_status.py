"""What a node says of its lease."""

from __future__ import annotations

import pytest

from hashell.status.membership.fencing_lease_status import LeaseView
from tests.model.fencing_lease_policy.test_coverage import cib

VAGUE = "fencing is off, something is in maintenance, or an option is against it"
OTHER = "a lease needs 3 nodes"


def lease(text: str, view: LeaseView) -> LeaseView:
    """What a node's lease is with this configuration."""
    return view.under(cib(text), "n2")


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("property fencing-lease=no", "fencing-lease=no"),
        ("property stonith-enabled=false", "stonith-enabled=false"),
        ("property no-quorum-policy=freeze", "no-quorum-policy=freeze"),
        ("primitive web IPaddr2 meta maintenance=true", "web is in maintenance"),
        ("rsc_defaults is-managed=false", "all resources are not managed"),
    ],
)
def test_what_is_against_a_lease_is_named(text: str, reason: str) -> None:
    for view in (LeaseView("none", VAGUE), LeaseView("held")):
        assert lease(text, view).text().endswith(f": {reason}")
    assert lease(text, LeaseView("muted", OTHER)).text().endswith(f": {OTHER}")


def test_where_nothing_is_against_it_any_more_there_will_be_one() -> None:
    assert lease("property fencing-lease=auto", LeaseView("none", VAGUE)).held
    assert not lease("property fencing-lease=auto", LeaseView("none", OTHER)).held


def test_the_command_that_helps_is_one_of_the_shell() -> None:
    assert lease("primitive web IPaddr2 meta is-managed=no", LeaseView("held")).remedy() == "resource manage web"
    assert lease("property maintenance-mode=on", LeaseView("held")).remedy() == "maintenance off"
    assert not LeaseView("held").remedy() and not LeaseView("none", OTHER).remedy()


def test_fencing_without_a_device_is_no_advice() -> None:
    assert not lease("property stonith-enabled=false", LeaseView("held")).remedy()
    device = "primitive power stonith:fence_embedded\nproperty stonith-enabled=false"
    assert lease(device, LeaseView("held")).remedy() == "configure property stonith-enabled=true"


def test_nodes_that_are_lost_are_silent_where_they_had_a_lease() -> None:
    root = cib("")
    held = LeaseView("held", silent=frozenset({1}))
    assert held.silent_nodes(root, ["n2"]) == {"n1", "n2"}
    assert LeaseView("none", OTHER).silent_nodes(root, ["n2"]) == set()
