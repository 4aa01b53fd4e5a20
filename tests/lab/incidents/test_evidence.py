"""`why` on node1 quotes the line in which a real service on node2 gave the cause of its failure.

The last test leaves the report `services.tar.xz` in the lab's directory. `tests/analysis/recorded/hashell` has a copy
without the `*.txt` files, which describe the lab's host.
"""

from __future__ import annotations

import shutil

import pytest

from tests.lab.harness import admin, peerlab
from tests.lab.harness.website import run
from tests.lab.incidents.queries import NODE1, NODE2, ask, expect

SCREEN = 24
WORKER = """import os, time
while not os.path.exists("/run/{0}.fault"):
    time.sleep(0.2)
os.remove("/run/{0}.fault")
open("/srv/{0}/queue")
"""
CONFIGURATION = """
property stonith-enabled=false
primitive web ocf:heartbeat:nginx op monitor interval=3s timeout=60s
primitive mailer systemd:mailer op monitor interval=3s timeout=60s
primitive billing systemd:billing op monitor interval=3s timeout=60s
location home { web mailer billing } 1000: node2
"""


@pytest.fixture(scope="module", autouse=True)
def _cluster(lab: None) -> None:
    for host in admin.boot(2):
        for name, output in (("mailer", "journal"), ("billing", "append:/srv/worker.log")):
            host.write(f"/srv/{name}.py", WORKER.format(name))
            unit = f"[Service]\nExecStart=/usr/bin/python3 /srv/{name}.py\nStandardOutput={output}\n"
            host.write(f"/etc/systemd/system/{name}.service", unit)
        host.run("sh", "-c", "systemctl daemon-reload; systemctl log-target journal")
    run(NODE1, "cluster", "init", "-y", "-n", "site", "-i", admin.addresses(1)[0])
    run(NODE1, "corosync", "set", "totem.token", "10000")
    run(NODE1, "corosync", "reload")
    run(NODE2, "cluster", "join", "-y", "-c", NODE1.name)
    NODE1.write("/root/site.crm", CONFIGURATION)
    run(NODE1, "-F", "-w", "configure", "load", "update", "/root/site.crm")


@pytest.mark.parametrize(
    ("resource", "fault", "cause"),
    [
        ("mailer", "touch /run/mailer.fault", "/srv/mailer/queue'"),
        ("billing", "touch /run/billing.fault", "node2 /srv/worker.log: .*/srv/billing/queue'"),
        ("web", "echo 'server { listen 22; }' >/etc/nginx/conf.d/a.conf; kill $(cat /run/nginx.pid)", "already in use"),
    ],
    ids=["journal", "file", "agent"],
)
@pytest.mark.smoke
@pytest.mark.full
def test_cause_is_quoted_on_one_screen(resource: str, fault: str, cause: str) -> None:
    NODE2.run("sh", "-c", fault, check=True)
    assert len(expect(cause, lambda: ask("why", resource), 60).splitlines()) <= SCREEN


def test_report_holds_the_journal_of_the_units() -> None:
    run(NODE1, "report", "/root/services.tar.xz")
    shutil.copy(NODE1.place("/root/services.tar.xz"), peerlab.HOME)
    expect("/srv/mailer/queue'", lambda: ask("analyze", "/root/services.tar.xz"), 1)
