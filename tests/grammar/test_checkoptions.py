"""Values of cluster options are checked under both of their names."""

from __future__ import annotations

import pytest

from hashell.grammar.checks.exact_values import list_misread_values
from hashell.model.options.cluster import NEWER_NAMES, PROPERTIES
from tests.grammar.constraint_text.constraints import configured


@pytest.mark.parametrize(("newer", "older"), NEWER_NAMES.items())
def test_values_are_checked_under_newer_names(newer: str, older: str) -> None:
    for value, errors in (("bogus", 1), (PROPERTIES[older].default, 0)):
        config = configured(f"property {newer}={value}")
        assert sum("cannot be" in each.text() for each in list_misread_values(config.root)) == errors
