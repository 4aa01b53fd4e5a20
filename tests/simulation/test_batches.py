"""The record of seed batches accumulates."""

from __future__ import annotations

import re
from pathlib import Path

from tests.simulation.batches import Batch, Record


def test_batches_are_merged_and_resume_after_the_last_seed(tmp_path: Path) -> None:
    record = Record(tmp_path / "records" / "portions.tsv")
    assert record.next_seed == 0
    record.add(Batch(0, 39, "v1", "2026-12-23"))
    record.add(Batch(40, 79, "v1", "2026-12-23", (41,)))
    record.add(Batch(80, 99, "v2", "2026-12-24", (90, 91)))
    again = Record(tmp_path / "records" / "portions.tsv")
    assert again.batches == [Batch(0, 79, "v1", "2026-12-23", (41,)), Batch(80, 99, "v2", "2026-12-24", (90, 91))]
    assert again.next_seed == 100
    assert len(again.batches) == 2 and re.findall(r"\d+", again.sum()) == ["100", "3"]
