"""Every error has a specific, documented `reason`."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from pathlib import Path

import pytest

import hashell
from hashell.client.diagnostics import UnreadableFile, failed
from hashell.model.error_reason_codes import REASONS

KNOWN = [reason for reasons in REASONS.values() for reason in reasons]


def find_unexplained_failures(source: str) -> Iterator[int]:
    """Yield the line of each general failure that lacks a literal reason from the catalogue."""
    names = {"failed", "CommandFailed"}
    if "preparation.site import" in source:
        names.add("problem")
    if "def problem(message" in source:  # It passes its callers' reasons to CommandFailed.
        names = {"failed", "problem"}
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.Call) and getattr(node.func, "id", "") in names:
            reason = next((keyword.value for keyword in node.keywords if keyword.arg == "reason"), None)
            choices = [reason.body, reason.orelse] if isinstance(reason, ast.IfExp) else [reason]
            if not all(isinstance(choice, ast.Constant) and choice.value in KNOWN for choice in choices):
                yield node.lineno


def test_every_general_failure_names_a_catalogued_reason() -> None:
    imports = re.compile(r"client\.diagnostics import (\([^)]*|.*)\b(failed|CommandFailed)\b|preparation\.site import")
    sources = {path: path.read_text(encoding="utf-8") for path in Path(hashell.__file__).parent.rglob("*.py")}
    users = {path: source for path, source in sources.items() if imports.search(source)}
    assert users
    sites = [f"{path}:{line}" for path, source in users.items() for line in find_unexplained_failures(source)]
    assert not sites, 'pass reason="…" from hashell/model/error_reason_codes.py, or add one there'


@pytest.mark.parametrize("call", ['failed("x")', 'failed("x", reason="typo")', 'CommandFailed(message="x")'])
def test_a_missing_or_unknown_reason_is_detected(call: str) -> None:
    assert list(find_unexplained_failures(call)) == [1]


def test_no_reason_has_two_meanings() -> None:
    assert len(KNOWN) == len(set(KNOWN))


def test_json_keeps_the_code_and_adds_the_reason() -> None:
    general = failed("x", reason="no-such-shadow").diagnostics[0].as_json()
    assert (general["code"], general["reason"]) == ("H106", "no-such-shadow")
    specific = UnreadableFile(path="f", reason="Is a directory").as_json()
    assert (specific["reason"], specific["fields"]["reason"]) == ("cannot-open", "Is a directory")
