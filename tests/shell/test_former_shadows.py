"""Shadow CIBs in the home directory, where releases before 1.0 kept them, stay usable."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.hashellcommand import CIB, Hashell


@pytest.fixture
def home(cib_file: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.delenv("CIB_shadow_dir")
    monkeypatch.setattr("hashell.client.sources.shadow_directory", lambda _: cib_file.parent / ".cib")  # also for root
    (cib_file.parent / "shadow.old").write_text(CIB.replace("node3", "former"))
    return cib_file.parent


def test_a_former_shadow_is_listed_edited_and_deleted(hashell: Hashell, home: Path) -> None:
    assert hashell("cib", "list").out.split() == ["old"]
    assert hashell("-c", "old", "node", "attribute", "former", "set", "rack", "7").code == 0
    assert "rack" in (home / "shadow.old").read_text()
    assert hashell("cib", "delete", "old").code == 0 and not (home / "shadow.old").exists()


def test_the_current_directory_takes_precedence(hashell: Hashell, home: Path) -> None:
    (home / ".cib").mkdir()
    (home / ".cib/shadow.old").write_text(CIB)
    assert hashell("cib", "list").out.split() == ["old"]
    assert "node3" in hashell("-c", "old", "node", "show").out


def test_an_unrelated_file_is_left_alone(hashell: Hashell, home: Path) -> None:
    (home / "shadow.bak").write_text("notes")
    assert "bak" not in hashell("cib", "list").out
    assert hashell("cib", "delete", "bak").code == 1
    assert hashell("cib", "new", "bak", "force").code == 0
    assert (home / "shadow.bak").read_text() == "notes"
