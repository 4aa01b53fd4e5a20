"""The summary of validation findings, which is limited to a few lines."""

from __future__ import annotations

from hashell.grammar.diagnostics import CheckError, CheckWarning
from hashell.tui.config_editor.layout import finding_lines
from hashell.tui.draft.draft import Finding

ONE = Finding("web", CheckError(owner="web", message="listens on an address that nobody brings", hint="add one"))


def test_single_finding_is_shown_in_full_with_its_remedy() -> None:
    lines = [
        ("✗ web: listens on an", "bad"),
        ("  address that nobody", "bad"),
        ("  brings", "bad"),
        ("  add one", "dim"),
    ]
    assert finding_lines([ONE], 22) == lines


def test_many_findings_are_truncated_with_a_count() -> None:
    others = [Finding(name, CheckWarning(owner=name, message="is odd")) for name in "abcde"]
    lines = finding_lines([ONE, *others], 30)
    assert [text for text, _ in lines] == [
        "✗ web: listens on an address that nobody brings",
        "! a: is odd",
        "… and 4 more (press ^S to see all)",
    ]
    assert len(finding_lines(others[:4], 30)) == 4
