"""The results of `cluster health` on a lab host, read from its JSON output."""

from __future__ import annotations

import json

from hashell.health.results import Check
from tests.lab.harness.peerlab import Host


def read_checks(host: Host, id: str = "", user: str = "") -> list[Check]:
    """Run `cluster health` as root or as `user`, and return its results: all of them, or those of the check `id`."""
    prefix = ("runuser", "-u", user, "--") if user else ()
    result = host.run(*prefix, "hashell", "--output-as=json", "cluster", "health", timeout=300)
    checks = map(Check.from_dict, json.loads(result.stdout)["checks"])
    return [check for check in checks if id in ("", check.id)]


def read_states(host: Host, id: str, user: str = "") -> set[str]:
    """Return the states that the check `id` reports, such as {"ok"}."""
    return {check.state for check in read_checks(host, id, user)}


def list_alarms(host: Host) -> list[Check]:
    """Return the failed and unknown checks of a cluster at rest, except for those that report disabled fencing."""
    host.run("crm_resource", "--wait", timeout=300, check=True)
    alarms = [check for check in read_checks(host) if check.state in ("problem", "unknown")]
    setting = host.run("hashell", "configure", "get_property", "stonith-enabled").stdout.strip()
    return [check for check in alarms if setting != "false" or "fencing" not in f"{check.id} {check.message}"]
