"""Hints name the host's package manager and its names for packages."""

from __future__ import annotations

from pathlib import Path

import pytest

import hashell
from hashell.system import distribution


@pytest.mark.parametrize(
    ("os_release", "command"),
    [
        ("ID=debian\n", "apt-get install sbd kdump-tools"),
        ('ID=linuxmint\nID_LIKE="ubuntu debian"\n', "apt-get install sbd kdump-tools"),
        ('NAME="Rocky Linux"\nID="rocky"\nID_LIKE="rhel centos fedora"\n', "dnf install sbd kexec-tools"),
        ("ID='ol'\nID_LIKE='fedora'\n", "dnf install sbd kexec-tools"),
        ('ID="sles_sap"\nID_LIKE="suse"\n', "zypper install sbd kdump"),
        ("ID=arch\n", "install sbd kdump-tools"),
    ],
)
def test_the_command_follows_os_release(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, os_release: str, command: str
) -> None:
    assert distribution.format_install("sbd", "kdump-tools", os_release=os_release) == command
    monkeypatch.setattr(distribution, "OS_RELEASE", tmp_path / "os-release")
    distribution.OS_RELEASE.write_text(os_release)
    assert distribution.format_install("sbd", "kdump-tools") == command


def test_no_other_module_names_apt_in_a_hint() -> None:
    texts = {path.name: path.read_text() for path in Path(hashell.__file__).parent.rglob("*.py")}
    naming = {name for name, text in texts.items() if "apt-get install" in text or "apt install" in text}
    assert naming == {"distribution.py", "packages.py"}  # the latter installs from an apt repository
