"""Every warning or error of the daemons is shown by `status` or `cluster health`, or is log-only for a reason."""

from __future__ import annotations

import importlib
import re

import pytest

from hashell.model.faults import FaultId
from tests.stack.warnings.declarations import DECLARATIONS, Health, Status
from tests.stack.warnings.sites import ROOT, Site, find_sites, list_sites

TARGETS = {target for entries in DECLARATIONS.values() for target in entries.values()}


@pytest.fixture(scope="module")
def sites() -> list[Site]:
    return [site for site in list_sites() if not site.has_fault]


def test_every_warning_has_a_fault_or_exactly_one_declaration(sites: list[Site]) -> None:
    wrong = [
        f"{site.module}:{site.line}: {site.text}"
        for site in sites
        if sum(key in site.text for key in DECLARATIONS.get(site.module, ())) != 1
    ]
    assert not wrong, "attach a Fault to these, or give each one entry in declarations.py:\n" + "\n".join(wrong)


def test_every_declaration_has_a_warning(sites: list[Site]) -> None:
    declared = {(module, key) for module, entries in DECLARATIONS.items() for key in entries}
    used = {(site.module, key) for site in sites for key in DECLARATIONS.get(site.module, ()) if key in site.text}
    assert declared - used == set()


def test_declared_status_problems_exist() -> None:
    for target in (each for each in TARGETS if isinstance(each, Status)):
        module, function = target.function.split(".")
        found = getattr(importlib.import_module(f"hashell.status.dashboard.{module}"), function)
        assert "Problem" in found.__annotations__["return"]


def test_declared_health_checks_exist() -> None:
    source = "".join(path.read_text() for path in (ROOT / "health").rglob("*.py"))
    ids = set(re.findall(r'(?:\bCheck\(\s*|conclude\((?:context, )?|^_ID = )"([\w-]+)"', source, re.MULTILINE))
    assert {each.id for each in TARGETS if isinstance(each, Health)} <= ids


def test_every_type_of_fault_is_reported_somewhere() -> None:
    source = "".join(path.read_text() for part in ("stack", "agenttools", "ra") for path in (ROOT / part).rglob("*.py"))
    assert [each for each in FaultId if not re.search(rf"Fault\(FaultId\.{each.name}\b|={each.name}\b", source)] == []


@pytest.mark.parametrize(
    ("statement", "faults"),
    [
        ("self.log.warning('x')", [False]),
        ("log.exception('x', extra=RECURRING.extra)", [True]),
        ("return [LogLine('error', 'x', fault=RECURRING)]", [True]),
        ("chosen = 'warning' if bad else 'info'; ctx.log(chosen, 'x')", [False]),
        ("log.log(LEVELS[note.severity], 'x')", [False]),
        ("ctx.log('notice', 'x')", []),
        ("log.log(log_level(level), 'x')", []),
    ],
)
def test_each_way_to_log_a_warning_is_found(statement: str, faults: list[bool]) -> None:
    assert [site.has_fault for site in find_sites("m.py", f"def f(level):\n    {statement}")] == faults
