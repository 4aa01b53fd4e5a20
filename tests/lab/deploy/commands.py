"""Commands that build and inspect a cluster on lab hosts."""

from __future__ import annotations

import re

from tests.lab.harness.peerlab import Host, wait_for


def secured(server: Host) -> int:
    """Return how many nodes have presented a certificate signed by the server."""
    return server.run("corosync-qnetd-tool", "-l", "-v").stdout.count("Yes (client certificate verified)")


CONF = "/etc/corosync/corosync.conf"


def shell(host: Host, *words: str, code: int = 0) -> str:
    """Run a hashell command, assert its exit code, and return its output."""
    result = host.run("hashell", *words, timeout=400)
    assert "internal error" not in result.stderr and "Traceback" not in result.stderr, result.stderr
    assert result.returncode == code, f"{host.name}: {words}: {result.returncode}\n{result.stdout}{result.stderr}"
    return result.stdout + result.stderr


def online(host: Host, *names: str) -> None:
    wait_for(
        f"{' '.join(names)} online on {host.name}",
        lambda: f"Online: [ {' '.join(names)} ]" in host.run("crm_mon", "-1").stdout,
        180,
    )


def votes(host: Host) -> dict[str, str]:
    text = host.run("corosync-quorumtool", "-s").stdout
    return dict(re.findall(r"^([A-Z][\w ]*\w): +(.*?) *$", text, re.MULTILINE))


def runs(host: Host) -> bool:
    return host.run("hashell", "cluster", "status").returncode == 0
