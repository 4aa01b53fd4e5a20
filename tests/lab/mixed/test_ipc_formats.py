"""Local IPC in both directions with Pacemaker releases before and after the format change of 3.0.1."""

from __future__ import annotations

import html
import re
from collections.abc import Iterator

import pytest

from tests.lab.harness import extras, peerlab
from tests.lab.harness.peerlab import HOME, Host, wait_for

CONFIG = """property stonith-enabled=false dc-deadtime=2s
primitive db ocf:pacemaker:Stateful
clone db-clone db meta promotable=true
"""
#: About 4 MB in all. Multi-byte characters fall on the boundaries between parts.
DESCRIPTIONS = [f"{number}-" + f"größe{number:03}" * 2000 for number in range(200)]
TEMPLATES = "".join(
    f'<template id="t{number}" class="ocf" provider="pacemaker" type="Dummy" description="{text}"/>'
    for number, text in enumerate(DESCRIPTIONS)
)


@pytest.fixture(params=["stable", "testing", "sid"])
def host(lab: None, request: pytest.FixtureRequest) -> Iterator[Host]:
    """Return an idle host with hashell and the Pacemaker of one Debian suite."""
    host, image = Host(1), peerlab._image()
    if request.param != "stable":
        image = f"{extras.pacemaker_layer(request.param)}:{image}"
    peerlab.make_ours(host, 1, image=image)
    assert ("3.0.0" in run(host, "crm_mon --version")) == (request.param == "stable")
    host.write("/root/config.crm", CONFIG)
    host.write("/root/large.xml", f"<resources>{TEMPLATES}</resources>")
    yield host
    peerlab.down()


def run(host: Host, command: str) -> str:
    return host.run("sh", "-c", command, check=True).stdout


def configure(host: Host) -> None:
    wait_for("node1 online", lambda: "Online: [ node1 ]" in host.run("crm_mon", "-1").stdout, 90, 1)
    run(host, "hashell configure load update /root/config.crm")
    wait_for("the promotion", lambda: "Promoted: [ node1 ]" in run(host, "crm_mon -1"), 60, 1)


def has_all_descriptions(xml: str) -> bool:
    return re.findall(r'description="([^"]*)"', html.unescape(xml)) == DESCRIPTIONS


def test_pacemaker_tools_on_hashell_daemons(host: Host) -> None:
    peerlab.start_ours(host)
    configure(host)
    assert run(host, "crm_node -n").strip() == "node1"
    assert "node1" in run(host, "crmadmin -D")
    assert "running" in run(host, "crmadmin -P")
    assert 'value="7"' in run(host, "attrd_updater -n load -U 7 --wait=local && attrd_updater -n load -Q")
    assert run(host, "crm_attribute -n batch-limit -v 9 && crm_attribute -n batch-limit -Gq").strip() == "9"
    assert "fence devices" in run(host, "stonith_admin -L")
    run(host, "crm_resource --refresh -r db")

    run(host, "crm_mon --daemonize --output-as=xml --output-to=/root/mon.xml >/dev/null 2>&1")
    wait_for("the first report of crm_mon", lambda: 'standby="false"' in host.read("/root/mon.xml"), 30)
    run(host, "cibadmin --modify -o resources -x /root/large.xml")
    assert has_all_descriptions(run(host, "cibadmin -Q"))
    run(host, "crm_attribute -N node1 -n standby -v on")
    wait_for("crm_mon to follow the large diff", lambda: 'standby="true"' in host.read("/root/mon.xml"), 60)
    assert "unreadable" not in run(host, "cat /var/log/hashelld.out")


def test_hashell_on_pacemaker_daemons(host: Host) -> None:
    conf = HOME / "corosync-formats.conf"
    conf.write_text(host.read("/etc/corosync/corosync.conf"))
    peerlab.peerlab("start", "1", str(conf))
    configure(host)
    status = run(host, "hashell status")
    assert "Promoted: [ node1 ]" in status
    assert "Pacemaker is running" in status
    run(host, "hashell node status-attr node1 set load 7")
    wait_for("the attribute", lambda: 'value="7"' in host.run("attrd_updater", "-n", "load", "-Q").stdout, 30)
    run(host, "hashell resource refresh db")

    run(host, "setsid hashell monitor --stream >/root/stream 2>/root/stream.err &")
    wait_for("the first CIB of the stream", lambda: "db-clone" in host.read("/root/stream"), 60)
    lines = (f'rsc_template t{n} ocf:pacemaker:Dummy description="{text}"\n' for n, text in enumerate(DESCRIPTIONS))
    host.write("/root/large.crm", "".join(lines))
    run(host, "hashell configure load update /root/large.crm")
    assert has_all_descriptions(run(host, "hashell configure show xml"))
    assert has_all_descriptions(run(host, "cibadmin -Q"))
    wait_for("the stream to follow the large diff", lambda: "t199" in host.read("/root/stream"), 60, 1)
    assert not host.read("/root/stream.err")
    log = run(host, "cat /var/log/pacemaker/pacemaker.log")
    assert not re.findall(r".*(?:assertion|Decompression|incompatible|reading IPC message|XML Error).*", log)
