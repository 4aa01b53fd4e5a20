"""The installation command with the real apt and dpkg, on an empty package database in a private mount namespace."""

from __future__ import annotations

import shlex
import shutil
import subprocess
from pathlib import Path

import pytest

from hashell.client.host import Host
from hashell.deploy.host_setup import packages
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.settings import NodeSettings

HIDDEN = ("/etc/apt", "/etc/dpkg", "/run", "/var/cache", "/var/lib/apt", "/var/lib/dpkg", "/var/log")
DIRECTORIES = ("var/lib/dpkg/updates", "var/lib/dpkg/info", "var/log/apt", "var/cache/apt/archives/partial")


class Machine:
    """A host without packages or sources. The package `tiny` has one configuration file."""

    def __init__(self, top: Path) -> None:
        self.top, self.conf, self.told = top, top / "etc/tiny.conf", list[Diagnostic]()
        for name in (*HIDDEN, *DIRECTORIES, "etc/apt/apt.conf.d", "etc/apt/preferences.d", "etc/apt/sources.list.d"):
            (top / "root" / name.lstrip("/")).mkdir(parents=True, exist_ok=True)
        (top / "root/var/lib/dpkg/status").touch()
        self.conf.parent.mkdir()

    def isolate(self, command: str) -> str:
        mounts = "".join(f"mount --bind {self.top}/root{name} {name}; " for name in HIDDEN)
        return shlex.join(["unshare", "--mount", "--net", "sh", "-c", f"set -e; {mounts}set +e; {command}"])

    def build(self, version: int, *, control: str = "", postinst: str = "") -> str:
        tree = self.top / f"tiny-{version}"
        fields = f"Package: tiny\nVersion: {version}\nArchitecture: all\nMaintainer: Test\nDescription: test\n"
        for name, text in {
            "DEBIAN/control": fields + control,
            "DEBIAN/conffiles": f"{self.conf}\n",
            "DEBIAN/postinst": f"#!/bin/sh\n{postinst}\n",
            str(self.conf).lstrip("/"): f"version {version}\n",
        }.items():
            (tree / name).parent.mkdir(parents=True, exist_ok=True)
            (tree / name).write_text(text)
            (tree / name).chmod(0o755)
        (tree / "DEBIAN").chmod(0o755)
        subprocess.run(["dpkg-deb", "-Zgzip", "-b", tree], check=True, capture_output=True)
        return f"{tree}.deb"

    def install(self, package: str) -> None:
        host = Host("node2", NodeSettings(), local=True)
        packages._run_checked(self.told.append, host, self.isolate(packages.format_apt_install(package)))


@pytest.fixture
def machine(tmp_path: Path) -> Machine:
    machine = Machine(tmp_path)
    if not shutil.which("apt-get") or subprocess.run(machine.isolate("true"), shell=True).returncode:
        pytest.skip("needs apt, and the permission to mount")
    return machine


def test_unedited_file_is_upgraded_silently(machine: Machine) -> None:
    machine.install(machine.build(1))
    machine.install(machine.build(2))
    assert machine.conf.read_text() == "version 2\n" and not machine.told


@pytest.mark.parametrize("state", ["absent", "installed", "interrupted"])
def test_edited_file_is_kept_and_reported(machine: Machine, state: str) -> None:
    if state != "absent":
        machine.install(machine.build(1))
    machine.conf.write_text("edited\n")
    package = machine.build(2)
    if state == "interrupted":
        unpack = f"dpkg --unpack {package} && touch /var/lib/dpkg/updates/0000"
        subprocess.run(machine.isolate(unpack), shell=True, check=True, capture_output=True)
    machine.install(package)
    theirs = Path(f"{machine.conf}.dpkg-dist")
    assert (machine.conf.read_text(), theirs.read_text()) == ("edited\n", "version 2\n")
    [warning] = machine.told
    assert "node2" in warning.text() and str(theirs) in warning.text()


@pytest.mark.parametrize(
    ("fault", "cause"),
    [
        ({"postinst": "echo port 80 is taken >&2; exit 1"}, "port 80 is taken.*tiny"),
        ({"control": "Depends: gone\n"}, "gone"),
    ],
)
def test_failure_names_its_cause(machine: Machine, fault: dict[str, str], cause: str) -> None:
    with pytest.raises(HashellError, match=cause):
        machine.install(machine.build(1, **fault))


def test_unknown_package_is_named(machine: Machine) -> None:
    with pytest.raises(HashellError, match="nothing-like-it"):
        machine.install("nothing-like-it")
