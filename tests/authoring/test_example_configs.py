"""The examples that come with hashell, named as documentation names them, where there is no checkout."""

from __future__ import annotations

from pathlib import Path

import pytest

from hashell.authoring.example_configs import EXAMPLES, readable_path
from hashell.shell.completion_values import SessionValues
from hashell.shell.session import Session

NAME = "examples/web-cluster.crm"


def test_they_are_found_in_any_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    assert readable_path(NAME) == EXAMPLES / "web-cluster.crm" and readable_path(NAME).is_file()
    assert [c.text for c in SessionValues(Session()).values("files", "examples/web-c")] == [NAME]


def test_the_users_own_files_come_first(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "examples").mkdir()
    (tmp_path / NAME).write_text("mine")
    assert readable_path(NAME).read_text() == "mine"
    assert [c.text for c in SessionValues(Session()).values("files", "examples/")] == [NAME]


@pytest.mark.parametrize("name", ["examples/nosuch.crm", "web-cluster.crm", "other/web-cluster.crm", "examples/.."])
def test_other_names_are_what_they_are(name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    assert readable_path(name) == Path(name)
