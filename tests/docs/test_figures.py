"""The results of `make bench` are saved for docs/reference/benchmarks.md."""

from __future__ import annotations

from pathlib import Path

import pytest

from hashell.model.release import VERSION
from tests.benchmarks.figures import HERE, kept


def test_tables_are_saved_without_the_progress_lines(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    with kept("race", tmp_path):
        print("  run 1: 0.40 s\n")
        print("          median  worst\nhashell     0.40   0.41")
    first, _, table = (tmp_path / "race.txt").read_text().partition("\n\n")
    assert (
        first.startswith(f"hashell {VERSION}, Python 3")
        and table == "          median  worst\nhashell     0.40   0.41\n"
    )
    assert "run 1" in capsys.readouterr().out


def test_skipped_benchmark_saves_nothing(tmp_path: Path) -> None:
    with kept("", tmp_path):
        print("left out")
    assert not list(tmp_path.iterdir())


def test_page_includes_every_saved_table() -> None:
    page = (HERE.parents[2] / "docs/reference/benchmarks.md").read_text(encoding="utf-8")
    assert all(f"tests/benchmarks/figures/{file.name}" in page for file in HERE.glob("*.txt"))
