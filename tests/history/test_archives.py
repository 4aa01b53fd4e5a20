"""An untrusted archive is extracted only below the target directory."""

from __future__ import annotations

import io
import tarfile
from pathlib import Path

import pytest

from hashell.history.archives import unpack


def packed(*names: str, kind: bytes = tarfile.REGTYPE) -> io.BytesIO:
    whole = io.BytesIO()
    with tarfile.open(fileobj=whole, mode="w:gz") as tar:
        for name in names:
            member = tarfile.TarInfo(name)
            member.type, member.linkname, member.size = kind, "/etc/passwd", 4 if kind == tarfile.REGTYPE else 0
            tar.addfile(member, io.BytesIO(b"text"))
    whole.seek(0)
    return whole


@pytest.fixture(params=["of this Python", "of Debian 12's"])
def library(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    if request.param != "of this Python":
        monkeypatch.setattr(tarfile, "data_filter", lambda member, _path: member, raising=False)  # filters nothing


@pytest.mark.filterwarnings("ignore::DeprecationWarning")
@pytest.mark.usefixtures("library")
def test_files_are_extracted_with_private_permissions(tmp_path: Path) -> None:
    with tarfile.open(fileobj=packed("node1/pacemaker.log", "node1/pengine/pe-input-1.bz2"), mode="r|gz") as tar:
        unpack(tar, tmp_path)
    assert (tmp_path / "node1/pengine/pe-input-1.bz2").read_text() == "text"
    assert (tmp_path / "node1/pacemaker.log").stat().st_mode & 0o777 == 0o600


@pytest.mark.filterwarnings("ignore::DeprecationWarning")
@pytest.mark.usefixtures("library")
@pytest.mark.parametrize("name", ["../outside", "/tmp/outside", "node1/../../outside"])
def test_path_outside_the_target_is_refused(tmp_path: Path, name: str) -> None:
    with tarfile.open(fileobj=packed(name)) as tar, pytest.raises(tarfile.TarError, match="outside the target"):
        unpack(tar, tmp_path / "here")
    assert not (tmp_path / "outside").exists()


@pytest.mark.filterwarnings("ignore::DeprecationWarning")
@pytest.mark.usefixtures("library")
@pytest.mark.parametrize("kind", [tarfile.SYMTYPE, tarfile.LNKTYPE, tarfile.FIFOTYPE])
def test_links_and_special_files_are_skipped(tmp_path: Path, kind: bytes) -> None:
    with tarfile.open(fileobj=packed("node1/passwd", kind=kind)) as tar:
        unpack(tar, tmp_path)
    assert not (tmp_path / "node1/passwd").exists()
