"""Every recorded stable interface still exists."""

from __future__ import annotations

from pathlib import Path

import pytest

from hashell.model.cib.sections import HIGHEST_SCHEMA
from hashell.model.release import FEATURE_SET, VERSION
from hashell.stack.wire.lrmd.messages import PROTOCOL_VERSION
from tests.promises.records import promised
from tests.promises.today import TODAY

REPO = Path(__file__).resolve().parents[2]


@pytest.mark.parametrize("name", TODAY)
def test_no_recorded_interface_is_missing(name: str) -> None:
    gone = promised(name) - TODAY[name]()
    assert promised(name) and not gone, f"docs/reference/compatibility.md promises these to users: {sorted(gone)}"


def test_compatibility_page_lists_this_releases_protocol_versions() -> None:
    release = ".".join(VERSION.split(".")[:2])
    lines = (REPO / "docs/reference/compatibility.md").read_text(encoding="utf-8").splitlines()
    (row,) = (line for line in lines if line.startswith(f"| {release} |"))
    assert (
        f"| {FEATURE_SET} |" in row and f"protocol {PROTOCOL_VERSION} " in row and row.endswith(f"{HIGHEST_SCHEMA} |")
    )
