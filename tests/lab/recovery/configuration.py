"""Loading a configuration into a lab cluster."""

from __future__ import annotations

from tests.lab.harness.peerlab import Host


def load(host: Host, text: str, *options: str) -> None:
    host.write("/root/config.crm", text)
    host.run("hashell", "-F", *options, "configure", "load", "update", "/root/config.crm", check=True, timeout=120)
