"""Every diagnostic has a unique code, because scripts identify messages by it."""

from __future__ import annotations

from dataclasses import fields
from string import Formatter

import pytest

from hashell.model.diagnostics import Diagnostic
from tests.model.diagnostic_classes import every_diagnostic


def test_codes_are_unique_and_well_formed() -> None:
    owners: dict[str, str] = {}
    clashes = []
    for kind in every_diagnostic():
        if "code" not in vars(kind):
            continue
        name = f"{kind.__module__}.{kind.__name__}"
        assert len(kind.code) == 4 and kind.code[0] == "H" and kind.code[1:].isdigit(), f"{name}: {kind.code}"
        if kind.code in owners:
            clashes.append(f"{kind.code}: {owners[kind.code]} and {name}")
        owners[kind.code] = name
    assert not clashes, "\n".join(clashes)


@pytest.mark.parametrize("kind", every_diagnostic(), ids=lambda kind: kind.__name__)
def test_templates_name_fields_of_their_class(kind: type[Diagnostic]) -> None:
    for template in (kind.says, kind.helps):
        for _text, field, _spec, _conversion in Formatter().parse(template):
            assert field is None or hasattr(kind, field) or field in {one.name for one in fields(kind)}, template
