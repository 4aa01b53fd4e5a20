"""Installing packages on the host of a geo site, and waiting for its node."""

from __future__ import annotations

import subprocess

from tests.lab.harness.peerlab import HOME, Host, wait_for


def apt(host: Host, *words: str) -> str:
    """Run apt non-interactively on a lab host, using the outer host's network, and return its output."""
    first = (HOME / "nodes" / str(host.number) / "init.pid").read_text().strip()
    keep = ("-o", "Dpkg::Options::=--force-confold")
    done = subprocess.run(
        ["nsenter", "-t", first, "-m", "-u", "-p", "-i", "-r", "-w", "env", "-i", "PATH=/usr/sbin:/usr/bin:/sbin:/bin",
         "DEBIAN_FRONTEND=noninteractive", "apt-get", *words, "-y", *keep],
        capture_output=True, text=True, timeout=300, stdin=subprocess.DEVNULL, check=False,
    )  # fmt: skip
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def online(host: Host) -> None:
    """Wait until `hashell status` shows the host online, because these hosts have no Pacemaker tools."""
    wait_for(f"{host.name} online", lambda: f"Online: [ {host.name} ]" in host.run("hashell", "status").stdout, 120, 1)
