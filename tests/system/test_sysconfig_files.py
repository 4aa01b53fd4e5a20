"""The settings of sbd and Pacemaker are found on Debian and on RPM distributions."""

from __future__ import annotations

from importlib.resources import files
from pathlib import Path

import pytest

from hashell.system.sysconfig_files import DIRECTORIES, find_settings


@pytest.mark.parametrize(("name", "unit"), [("sbd", "sbd"), ("pacemaker", "pacemaker_remote")])
@pytest.mark.parametrize(
    ("in_unit", "present", "expected"),
    [
        ("", "", "default"),
        ("", "default", "default"),
        ("", "sysconfig", "sysconfig"),
        ("", "default sysconfig", "sysconfig"),
        ("sysconfig", "", "sysconfig"),
        ("sysconfig", "default", "sysconfig"),
        ("default", "default sysconfig", "default"),
        ("sysconfig default", "default", "default"),
    ],
)
def test_settings_file_is_the_one_that_the_unit_reads(
    name: str, unit: str, in_unit: str, present: str, expected: str
) -> None:
    host = {Path("/etc", directory, name): b"" for directory in present.split()}
    lines = [f"EnvironmentFile=-/etc/{directory}/{name}\n" for directory in in_unit.split()]
    host[Path(f"/usr/lib/systemd/system/{unit}.service")] = "".join(lines).encode()
    assert find_settings(name, host.get) == Path("/etc", expected, name)


@pytest.mark.parametrize("unit", ["hashelld", "hashell-remoted"])
@pytest.mark.parametrize("name", ["sbd", "pacemaker"])
def test_the_units_read_both_directories(unit: str, name: str) -> None:
    text = (files("hashell.deploy.host_setup") / f"{unit}.service").read_text()
    assert "".join(f"EnvironmentFile=-{directory / name}\n" for directory in DIRECTORIES) in text
