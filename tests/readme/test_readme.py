"""README.md and the pages that need no cluster, typed from top to bottom in one terminal.

Every command must succeed and print what the page shows below it.
"""

from __future__ import annotations

import sys
import zipfile
from pathlib import Path

import pytest

from tests.readme.installation import install
from tests.readme.reader import PAGES, Reader
from tests.readme.surroundings import clusters, environment
from tools.makewheel import REPO, archives


@pytest.mark.timeout(900)
def test_pages_work_with_the_installed_wheel(tmp_path: Path) -> None:
    """Only the wheel is installed, and the home directory is empty."""
    home = tmp_path / "home"
    home.mkdir()
    wheel = archives(tmp_path)[1]
    missing = files_of_the_package() - set(zipfile.ZipFile(wheel).namelist())
    assert not missing, f"not in the wheel: {sorted(missing)}"
    programs = install(wheel, tmp_path / "venv")
    assert (programs.parent / "share/man/man8/hashelld.8").is_file()

    # There is no make; and the tests, of which this is one, are not run within themselves.
    def replace_make(line: str) -> str:
        return "" if line.startswith("make test") else line.replace("make demo", "hashell demo")

    with clusters(home):
        reader = Reader(home, environment(home, programs), replace_make)
        try:
            for page in PAGES:
                for printed in reader.read(page):
                    assert "Traceback" not in printed and "internal error" not in printed
        finally:
            reader.close()
    left = [path for path in home.rglob("*") if path.name in ("embedded", "demo")]
    assert not left, "the last command deletes the cluster, and the demo itself"


def files_of_the_package() -> set[str]:
    return {
        str(path.relative_to(REPO))
        for path in (REPO / "hashell").rglob("*")
        if path.is_file() and "__pycache__" not in path.parts
    }


def test_readme_commands_exist_in_a_checkout(tmp_path: Path) -> None:
    """`make` knows them. tests/lab/docs/test_readme_checkout.py checks that they also work there."""
    for path in REPO.iterdir():
        if path.name != ".venv":
            (tmp_path / path.name).symlink_to(path)
    (tmp_path / ".venv").symlink_to(sys.prefix)

    reader = Reader(tmp_path, environment(tmp_path), lambda line: line.replace("make ", "make -n "))
    try:
        printed = "".join(reader.read("README.md"))
    finally:
        reader.close()
    assert ".venv/bin/hashell demo" in printed and "-m pytest" in printed
