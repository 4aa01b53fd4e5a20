"""`start-alone=any-node` is refused together with replicated data."""

from __future__ import annotations

import pytest

from hashell.grammar.checks.objects import check_start_alone
from hashell.grammar.editable_cib import Cib
from tests.model.two_nodes import DRBD, build_cib


@pytest.mark.parametrize(
    ("mode", "changed", "is_refused"),
    [
        ("any-node", "cib-bootstrap-options", True),
        ("any-node", "disk", True),
        ("any-node", "power", False),
        ("last-survivor", "disk", False),
    ],
)
def test_adding_the_option_or_the_replica_is_refused(mode: str, changed: str, is_refused: bool) -> None:
    root = build_cib(mode, DRBD)
    errors = check_start_alone(Cib(root), root.findall(f".//*[@id='{changed}']"))
    assert [error.owner for error in errors] == [changed] * is_refused
