"""Which nodes give up their fencing lease for maintenance or unmanaged resources."""

from __future__ import annotations

import pytest

from hashell.model.fencing_lease_policy.suspensions import Cause, Suspensions
from tests.model.fencing_lease_policy.cibs import DB, HERE, IP, SITE, WEB, cib, history

ON_FIRST = history("ip") + history("web") + history("db", "stop")
ON_SECOND = history("ip", "stop") + history("web", "stop") + history("db")
MAINTENANCE = "node 2: n2 attributes maintenance=true"


def list_suspended(text: str, on_second: str = ON_SECOND) -> list[str]:
    suspensions = Suspensions(cib(text, HERE, ON_FIRST, on_second))
    return [node for node in ("n1", "n2") if suspensions.find_cause(node)]


@pytest.mark.parametrize(
    ("text", "nodes"),
    [
        (f"{SITE}{DB} meta is-managed=false", []),
        (f"{SITE}{DB}\n{MAINTENANCE}", []),
        (f"{SITE}{DB}\nclone all db\norder o all site\n{MAINTENANCE}", []),
        (f"{IP} meta is-managed=true maintenance=false", []),
        (f"{IP} meta maintenance=true", ["n1"]),
        (f"{IP}\n{WEB} meta is-managed=false\ngroup site ip web", ["n1"]),
        (f"{IP}\nclone all ip meta maintenance=true", ["n1"]),
        ("rsc_template t IPaddr2 meta is-managed=false\nprimitive ip @t", ["n1"]),
        (f"{SITE}node 1: n1 attributes maintenance=true", ["n1"]),
        (f"{SITE}{DB}\nclone all db\norder o site all\n{MAINTENANCE}", ["n1"]),
        (f"{IP}\n{WEB}\n{DB} meta is-managed=false\nclone all web\norder o ip all\norder p all db", ["n1"]),
        (f"{SITE}{DB}\norder o site db\n{MAINTENANCE}", ["n1", "n2"]),
        (f"{SITE}rsc_defaults is-managed=false", ["n1", "n2"]),
    ],
)
def test_only_hosts_of_services_that_cannot_be_restarted_suspend(text: str, nodes: list[str]) -> None:
    assert list_suspended(text) == nodes


@pytest.mark.parametrize("on_second", ["", history("ip", "monitor", 193, -1)])
def test_an_unprobed_address_counts_as_running(on_second: str) -> None:
    assert list_suspended(f"{IP} meta maintenance=true", on_second) == ["n1", "n2"]


def test_a_deleted_address_counts_on_a_node_in_maintenance() -> None:
    orphan = history("old").replace(">", ' class="ocf" provider="heartbeat" type="IPaddr2">', 1)
    assert list_suspended(MAINTENANCE, orphan) == ["n2"]


def test_the_cause_names_the_resource_that_has_the_setting() -> None:
    root = cib(f"{IP}\n{WEB}\ngroup site ip web meta is-managed=false", HERE, ON_FIRST)
    assert Suspensions(root).find_cause("n1") == Cause("site", is_maintenance=False)
