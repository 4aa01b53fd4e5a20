"""The token timeout, the agents and the status of the hosts in the lease tests."""

from __future__ import annotations

import os

from tests.lab.harness.peerlab import Host

AGENTS = "/usr/lib/ocf/resource.d/heartbeat"


def mon(host: Host) -> str:
    return host.run("crm_mon", "-1", "--failcounts").stdout


TOKEN = float(os.environ.get("HASHELL_TOKEN", "300")) / 1000
