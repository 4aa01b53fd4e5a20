"""Ansible with the collection `community.general` on a lab host, and the play `web_cluster.yml`."""

from __future__ import annotations

import re
import shutil
import subprocess
import sys
import zipfile
from importlib.metadata import version
from pathlib import Path

from tests.lab.harness import extras
from tests.lab.harness.peerlab import HOME, Host

#: A release with all four Pacemaker modules.
_RELEASE = "12.3.0"
_PLACE = "/opt/ansible"


def download() -> Path:
    """Return a directory with ansible-core for the hosts' Python and the collection, which is created once."""
    directory = HOME / f"ansible-{_RELEASE}"
    if (directory / ".ready").exists():
        return directory
    shutil.rmtree(directory, ignore_errors=True)
    pip = [sys.executable, "-m", "pip", "-qq"]
    target = ["--only-binary=:all:", f"--python-version={extras.packages_release().python}", f"--target={directory}"]
    subprocess.run([*pip, "install", "--no-compile", *target, f"ansible-core=={version('ansible-core')}"], check=True)
    subprocess.run([*pip, "download", "--no-deps", f"--dest={directory}", f"ansible=={_RELEASE}"], check=True)
    (wheel,) = directory.glob("*.whl")
    with zipfile.ZipFile(wheel) as archive:
        names = [name for name in archive.namelist() if name.startswith("ansible_collections/community/general/")]
        archive.extractall(directory, names)
    wheel.unlink()
    (directory / ".ready").touch()
    return directory


def install(host: Host) -> None:
    shutil.copytree(download(), host.place(_PLACE))
    host.write("/root/play.yml", Path(__file__).with_name("web_cluster.yml").read_text())


def play(host: Host, *options: str) -> str:
    """Run the play on a host, and return its output."""
    environment = ("LC_ALL=C.UTF-8", f"PYTHONPATH={_PLACE}", "ANSIBLE_PIPELINING=1")
    command = ("python3", "-m", "ansible", "playbook", "--diff", "/root/play.yml", *options)
    done = host.run("env", *environment, *command, timeout=600)
    print(done.stdout, flush=True)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def count_changes(output: str) -> int:
    """Return the number of tasks that reported a change."""
    return int(re.findall(r" changed=(\d+)", output)[-1])
