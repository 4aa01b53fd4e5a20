"""Only resources that no other partition can take over without fencing survive a loss of quorum."""

from __future__ import annotations

import pytest

from hashell.model.timing.dropout_tolerance import find_tolerant_resources
from tests.grammar.constraint_text.constraints import configured

SERVICES = "primitive disk Dummy\nprimitive db Dummy\ngroup store disk db\nprimitive web Dummy\n"
POWER = "primitive power stonith:fence_ipmilan\n"
ALL = {"disk", "db", "web", "power"}


def find_tolerant(text: str) -> frozenset[str]:
    return find_tolerant_resources(configured(text).root.find("configuration"))


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("", ALL),
        ("property no-quorum-policy=demote", ALL),
        *((f"property no-quorum-policy={policy}", set()) for policy in ("freeze", "ignore", "fence", "suicide")),
        ("property stonith-enabled=false", set()),
        ("property fencing-enabled=false", set()),
        ("property startup-fencing=false", set()),
        ("primitive san stonith:fence_scsi", set()),
        ("primitive san stonith:fence_custom meta provides=unfencing", set()),
        ("primitive x Dummy meta requires=unfencing", set()),
        ("primitive x Dummy meta requires=fencing", ALL | {"x"}),
        ("primitive x Dummy meta requires=nothing", ALL),
        ("primitive x Dummy meta requires=quorum\ncolocation c inf: db x", {"web", "power"}),
        ("primitive x Dummy\nclone xs x meta requires=quorum\norder o Mandatory: xs web", ALL - {"web"}),
        ("rsc_defaults requires=quorum", {"power"}),
        ("rsc_ticket t site: disk", {"web", "power"}),
        ("rsc_ticket t site: store web", {"power"}),
        ("primitive far ocf:pacemaker:remote", ALL),
        ("primitive vm VirtualDomain meta remote-node=guest", ALL),
    ],
)
def test_tolerant_resources_depend_on_the_configuration(text, expected):
    assert find_tolerant(SERVICES + POWER + text) == expected


def test_a_fencing_method_is_required():
    assert not find_tolerant(SERVICES)
    assert find_tolerant(SERVICES + "property stonith-watchdog-timeout=10s") == ALL - {"power"}
