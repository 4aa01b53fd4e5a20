"""The examples in the compatibility reference return the exit codes and reasons that it states."""

from __future__ import annotations

import json
import re
from pathlib import Path

import pytest

from tests.hashellcommand import Hashell

PAGE = Path(__file__).resolve().parents[2] / "docs/reference/compatibility.md"
EXAMPLES = re.findall(r"`([^`]+)` \| (\d+) \| `([\w-]+)` \|", PAGE.read_text(encoding="utf-8"))


def test_the_reference_has_examples() -> None:
    assert ("resource stop nosuch", "1", "no-such-resource") in EXAMPLES


@pytest.mark.parametrize(("line", "code", "reason"), EXAMPLES)
def test_example(hashell: Hashell, line: str, code: str, reason: str) -> None:
    assert hashell("configure", "primitive", "web", "ocf:pacemaker:Dummy").code == 0
    Path("broken.crm").write_text("primitive\n")
    assert hashell(*line.split()).code == int(code)
    result = hashell("--output-as=json", *line.split())
    assert (result.code, json.loads(result.err.splitlines()[0])["reason"]) == (int(code), reason)
