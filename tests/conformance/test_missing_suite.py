"""`make conformance` skips absent scheduler cases, and fails on incomplete ones."""

from __future__ import annotations

import pytest

from tests.conformance import __main__ as conformance


@pytest.mark.parametrize("exists", [False, True], ids=["absent", "empty"])
def test_cases_are_skipped_only_without_their_directory(tmp_path, monkeypatch, capsys, exists):
    cases = tmp_path / "cases"
    if exists:
        cases.mkdir()
    monkeypatch.setenv("HASHELL_SCHEDULER_CASES", str(cases))
    assert conformance.main(["scheduler"]) == int(exists)
    output = capsys.readouterr().out
    assert ("SKIPPED" in output) != exists
    assert "cts/scheduler" in output and f"{cases}-3.0.2" in output


def test_additional_cases_do_not_hide_a_failing_one(tmp_path, monkeypatch):
    monkeypatch.setenv("HASHELL_SCHEDULER_CASES", str(tmp_path))
    monkeypatch.setattr(conformance, "run", lambda module: (999, 1000, module))
    assert conformance.main(["scheduler"]) == 1
