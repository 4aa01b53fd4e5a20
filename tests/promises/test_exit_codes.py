"""The examples in the compatibility reference return the exit codes and reasons that it states."""

from __future__ import annotations

import json
import re
from pathlib import Path

import pytest

from tests.support.hashellcommand import Hashell

PAGE = Path(__file__).resolve().parents[2] / "docs/reference/compatibility.md"
EXAMPLES = re.findall(r"`([^`]+)` \| (\d+) \| `([\w-]+)` \|", PAGE.read_text(encoding="utf-8"))


def test_the_reference_has_examples() -> None:
    assert ("resource stop nosuch", "1", "no-such-resource") in EXAMPLES


@pytest.mark.parametrize(("line", "code", "reason"), EXAMPLES)
def test_example_returns_its_exit_code_and_reason(hashell: Hashell, line: str, code: str, reason: str) -> None:
    assert hashell("configure", "primitive", "web", "ocf:pacemaker:Dummy").code == 0
    Path("broken.crm").write_text("primitive\n")
    assert hashell(*line.split()).code == int(code)
    result = hashell("--output-as=json", *line.split())
    assert (result.code, json.loads(result.err.splitlines()[0])["reason"]) == (int(code), reason)


@pytest.mark.parametrize(
    ("line", "as_arguments", "in_script"),
    [
        ("cluster diff", 64, 64),
        ("cluster diff --checksum", 1, 1),
        ("resource move -y", 64, 64),
        ("resource move --keep", 1, 1),
        ("resource ban --lifetime PT1M", 1, 1),
        ("configure delete -f", 64, 64),
        ("resource secret --skip-unreachable", 64, 64),
        ("node show --output-as", 1, 1),
        ("node show --output-as=bad", 64, 1),
        ("node show node1 --output-as", 64, 64),
        ("why web node1 --output-as=bad", 64, 1),
        ("configure show --output-as bad", 1, 1),
        ("status --output-as", 64, 64),
    ],
)
def test_misuse_keeps_its_released_exit_code(hashell: Hashell, line: str, as_arguments: int, in_script: int) -> None:
    assert (hashell(*line.split()).code, hashell(stdin=f"{line}\n").code) == (as_arguments, in_script)
