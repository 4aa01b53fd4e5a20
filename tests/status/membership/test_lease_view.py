"""The fencing lease status that a node reports."""

from __future__ import annotations

import pytest

from hashell.status.membership.lease_view import LeaseView
from tests.model.fencing_lease_policy.cibs import cib
from tests.status.membership.samples import VAGUE

OTHER = "a lease needs 3 nodes"


def lease(text: str, view: LeaseView) -> LeaseView:
    """Return a node's lease view under this configuration."""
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
def test_configuration_that_prevents_a_lease_is_named(text: str, reason: str) -> None:
    for view in (LeaseView("none", VAGUE), LeaseView("held")):
        assert lease(text, view).text().endswith(f": {reason}")
    assert lease(text, LeaseView("muted", OTHER)).text().endswith(f": {OTHER}")


def test_lease_is_expected_once_the_configuration_allows_it() -> None:
    assert lease("property fencing-lease=auto", LeaseView("none", VAGUE)).held
    assert not lease("property fencing-lease=auto", LeaseView("none", OTHER)).held


def test_remedy_is_a_shell_command() -> None:
    assert lease("primitive web IPaddr2 meta is-managed=no", LeaseView("held")).advise().remedy == "resource manage web"
    assert lease("property maintenance-mode=on", LeaseView("held")).advise().remedy == "maintenance off"
    assert not LeaseView("held").advise().remedy and not LeaseView("none", OTHER).advise().remedy


def test_enabling_fencing_is_advised_only_with_a_device() -> None:
    assert not lease("property stonith-enabled=false", LeaseView("held")).advise().remedy
    device = "primitive power stonith:fence_embedded\nproperty stonith-enabled=false"
    assert lease(device, LeaseView("held")).advise().remedy == "configure property stonith-enabled=true"


def test_lost_nodes_count_as_blocked_only_with_a_lease() -> None:
    root = cib("")
    held = LeaseView("held", silent=frozenset({1}))
    assert held.silent_nodes(root, ["n2"]) == {"n1", "n2"}
    assert LeaseView("none", OTHER).silent_nodes(root, ["n2"]) == set()
