"""Commands for lab hosts with shared-disk fencing."""

from __future__ import annotations

from collections.abc import Sequence

from hashell.model.options.self_fencing import LEFT_RUNNING
from tests.lab.harness.peerlab import Host, wait_for


def active(host: Host) -> bool:
    return host.run("systemctl", "is-active", "sbd").stdout.strip() == "active"


def list_holders(hosts: Sequence[Host], resource: str) -> list[str]:
    """Return the hosts that have the state file of a Dummy resource, whatever the cluster reports."""
    return [host.name for host in hosts if host.run("find", "/run", "-name", f"Dummy-{resource}.state").stdout.strip()]


def end_maintenance_without(stopped: Host, host: Host) -> None:
    """End the maintenance through `host`, and wait until `status` reports that the stopped node is not fenced."""

    def read_refusal() -> str:
        status = " ".join(host.run("hashell", "status").stdout.split())
        return status if LEFT_RUNNING in status else ""

    host.run("crm_attribute", "--name", "maintenance-mode", "--update", "false", check=True)
    assert f"`hashell cluster start {stopped.name}`" in wait_for("the refusal", read_refusal, 120, 1)
