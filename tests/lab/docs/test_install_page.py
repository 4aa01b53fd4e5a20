"""The documented package installation, upgrade and removal on two bare hosts, from a signed repository."""

from __future__ import annotations

import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.docs.walkthroughs import Walkthrough
from tests.lab.harness import admin, extras, peerlab
from tests.lab.harness.packaged import PLACE, offer, repository
from tests.lab.harness.peerlab import REPO, Host

pytestmark = pytest.mark.timeout(1800)
PAGE = REPO / "docs/operate/upgrading.md"


@pytest.fixture
def signed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """Yield the repository, signed with a temporary key."""
    home = tmp_path / "gnupg"
    home.mkdir(mode=0o700)
    monkeypatch.setenv("GNUPGHOME", str(home))
    words = ("gpg", "--batch", "--quiet", "--passphrase", "", "--quick-generate-key", "lab@hashell.invalid", "ed25519")
    subprocess.run(words, check=True)
    try:
        yield repository("", "lab@hashell.invalid")
    finally:
        subprocess.run(["gpgconf", "--kill", "all"], check=True)


def test_pip_installation_can_be_replaced_by_packages(lab: None) -> None:
    """This runs the documented command on a single node, so resources cannot move."""
    host = Host(4)
    admin.switch_on(host)
    for layer in (extras.bare_packages_layer(), peerlab.library_layer()):
        admin.copy_layer(layer, host)
    host.run("hashell", "cluster", "init", "-y", "-n", "pip", timeout=300, check=True)
    generator = "/etc/systemd/system-generators/hashell-units"
    assert host.run("test", "-e", generator).returncode == 0
    offer(host)
    section = PAGE.read_text().partition("## Switching from pip to packages")[2]
    command = re.search(r"node1# (hashell cluster upgrade .*?)\n```", section, re.DOTALL)
    assert command is not None
    host.run("sh", "-c", command[1].replace("-y", "-y --maintenance", 1), timeout=600, check=True)
    unit = host.run("systemctl", "show", "-p", "FragmentPath,ActiveState,UnitFileState", "hashelld", check=True).stdout
    assert {"FragmentPath=/usr/lib/systemd/system/hashelld.service", "ActiveState=active", "UnitFileState=enabled"} == {
        *unit.split()
    }
    assert host.run("test", "-e", generator).returncode == 1, "it would override the package's generator"
    assert "Online: [ node4 ]" in host.run("/usr/bin/hashell", "status", check=True).stdout


@pytest.mark.programs({"gpg": "gnupg"})
def test_documented_package_commands_work(lab: None, signed: Path) -> None:
    hosts = {"node1": Host(1), "node2": Host(2)}
    for host in hosts.values():
        admin.switch_on(host)
        admin.copy_layer(extras.bare_packages_layer(), host)
        host.write("/etc/apt/sources.list", "")
    admin.exchange_keys(list(hosts.values()))
    subprocess.run(["cp", "-a", str(signed), str(hosts["node1"].place(PLACE))], check=True)
    Walkthrough.PACKAGES.run(hosts)
