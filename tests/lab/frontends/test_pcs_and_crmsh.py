"""pcs, crmsh and Ansible build and operate a web cluster on hosts whose only cluster tools are in `hashell-tools`."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from dataclasses import dataclass

import pytest
from lxml import etree

from tests.lab.databases.cluster import Cluster
from tests.lab.frontends import playbook
from tests.lab.harness import peerlab
from tests.lab.harness.admin import switch_on
from tests.lab.harness.packaged import build_image
from tests.lab.harness.peerlab import Host, wait_for
from tests.lab.harness.redfish import PASSWORD, SYSTEMS, USER
from tests.lab.harness.web_service import ADDRESS, NGINX

pytestmark = pytest.mark.timeout(1800)
#: The lab installs no recommended packages, so it names pacemaker-common, which has schemas but no programs.
PACKAGES = ("hashell", "hashelld", "hashell-tools", "pacemaker-common", "pcs", "crmsh")
TOKEN_MS = 10_000


@dataclass(frozen=True)
class Commands:
    """One front end's commands for each step."""

    device: str
    build: tuple[str, ...]
    move: str
    maintenance: str
    fail_count: str
    cleanup: str
    configuration: str
    others: dict[str, str]  #: further commands, each with a part of its output
    fence: str


PCS = Commands(
    device="pcs stonith create {name} fence_redfish {parameters} --agent-validation",
    build=(
        "pcs property set stonith-enabled=true stonith-timeout=PT2M",
        "pcs resource defaults update resource-stickiness=100",
        "pcs cluster cib web.xml",
        f"pcs -f web.xml resource create ip IPaddr2 ip={ADDRESS} cidr_netmask=24",
        "pcs -f web.xml resource create web ocf:heartbeat:nginx op monitor interval=5s",
        "pcs -f web.xml resource group add site ip web",
        "pcs cluster cib-push web.xml --config",
    ),
    move="pcs resource move site {node}",
    maintenance="pcs property set maintenance-mode={value}",
    fail_count="pcs resource failcount show web node={node}",
    cleanup="pcs resource cleanup web",
    configuration="pcs config",
    others={
        "pcs status --full": "Resource Group: site",
        "pcs resource status web": "Started",
        "pcs property config --all": "no-quorum-policy=stop",
        "pcs resource restart web --wait=120": "restarted",
        "for each in Dummy IPaddr2 Stateful webserver; do pcs resource describe ocf:hashell:$each || exit; done": "",
        "pcs cluster verify --full": "",
        "pcs stonith history show": "0 events",
        "pcs resource debug-monitor ip || true": "Operation force-check",
        "pcs constraint location site rule 'date lt 2001-01-01' && pcs constraint --all": "expired",
    },
    fence="pcs stonith fence {node}",
)
CRMSH = Commands(
    device="crm configure primitive {name} stonith:fence_redfish params {parameters}",
    build=(
        "crm configure property stonith-enabled=true",
        "crm configure rsc_defaults resource-stickiness=100",
        "crm cib new web",
        f"crm -c web configure primitive ip IPaddr2 params ip={ADDRESS} cidr_netmask=24",
        "crm -c web configure primitive web ocf:heartbeat:nginx op monitor interval=5s",
        "crm -c web configure group site ip web",
        "crm cib commit web",
    ),
    move="crm resource move site {node}",
    maintenance="crm maintenance {value}",
    fail_count="crm resource failcount web show {node}",
    cleanup="crm resource cleanup web",
    configuration="crm configure show",
    others={
        "crm status": "Resource Group: site",
        "crm configure verify": "",
        "crm resource constraints site": "cli-prefer-site",
        "crm resource clear site": "",
        "crm ra info stonith:fence_redfish": "pcmk_host_list",
        "crm corosync reload": "",
    },
    fence="crm --force node fence {node}",
)


def run(host: Host, command: str) -> str:
    done = host.run("sh", "-c", f"cd /root; {command}", timeout=300)
    output = done.stdout + done.stderr
    print(f"{host.name}# {command}\n{output}", flush=True)
    assert done.returncode == 0 and "Traceback" not in output and "ERROR" not in output, output
    return output


def read_status(host: Host) -> etree._Element:
    return etree.fromstring(host.run("crm_mon", "--output-as=xml", check=True).stdout)


def visit(host: Host) -> str:
    """Return the name of the node that serves the site, or ""."""
    return host.run("curl", "-s", "-m", "2", f"http://{ADDRESS}/").stdout.strip()


@pytest.fixture(scope="module")
def image(lab: None) -> str:
    return build_image("nginx-light", PACKAGES)


@pytest.fixture
def cluster(image: str) -> Iterator[Cluster]:
    """Two nodes without resources or fencing, which refuse SSH logins as root."""
    with Cluster.start(2, image, TOKEN_MS) as started:
        for host in started.hosts:
            host.write("/etc/nginx/nginx.conf", NGINX % host.name)
            host.write("/etc/ssh/sshd_config.d/no-root.conf", "PermitRootLogin no\n")
            host.run("systemctl", "reload", "ssh", check=True)
            assert "permitrootlogin no" in host.run("sshd", "-T", check=True).stdout
        run(started.hosts[0], "crm_attribute -n stonith-enabled -v false && cibadmin -R -o resources -X '<resources/>'")
        yield started


def list_devices(cluster: Cluster) -> dict[str, str]:
    """Return the parameters of each node's fence device, by device name."""
    controller = cluster.controller
    return {
        f"fence-{host.name}": (
            f"pcmk_host_list={host.name} ip={controller.address} ipport={controller.port} ssl_insecure=1 "
            f"systems_uri={SYSTEMS}/{host.number} username={USER} password={PASSWORD}"
        )
        for host in cluster.hosts
    }


def build(cluster: Cluster, commands: Commands) -> None:
    first = cluster.hosts[0]
    for name, parameters in list_devices(cluster).items():
        run(first, commands.device.format(name=name, parameters=parameters))
    for command in commands.build:
        run(first, command)


@pytest.mark.parametrize("commands", [PCS, CRMSH], ids=["pcs", "crmsh"])
def test_front_end_builds_and_operates_the_web_cluster(cluster: Cluster, commands: Commands) -> None:
    build(cluster, commands)
    name = wait_for("the site", lambda: visit(cluster.hosts[0]))
    admin, server = sorted(cluster.hosts, key=lambda host: host.name != name)

    run(admin, commands.move.format(node=server.name))
    wait_for("the move", lambda: visit(admin) == server.name)

    for value, managed in (("on", "false"), ("off", "true")):
        run(admin, commands.maintenance.format(value=value))
        assert read_status(admin).xpath("//resource[@id='web']/@managed") == [managed]

    run(server, "crm_resource --wait && nginx -s stop")
    wait_for("the failure", lambda: read_status(admin).xpath("//resource_history[@fail-count]"), step=2)
    wait_for("the recovery", lambda: visit(admin) == server.name)
    assert run(admin, commands.fail_count.format(node=server.name)).strip().endswith((": 1", "=1"))
    run(admin, commands.cleanup)
    wait_for("the clean-up", lambda: not read_status(admin).xpath("//failure | //*[@fail-count]"), step=2)

    configuration = run(admin, commands.configuration)
    assert all(part in configuration for part in (ADDRESS, "fence_redfish", "stonith-enabled=true"))
    for command, expected in commands.others.items():
        assert expected in run(admin, command)

    # A lab host boots within seconds. If it rejoined, the site could start there again.
    run(server, "systemctl disable hashelld")
    run(admin, commands.fence.format(node=server.name))
    wait_for("the failover", lambda: visit(admin) == admin.name)
    wait_for("the power-on, which the failover does not wait for", cluster.list_fenced)
    assert cluster.list_fenced() == [server.name]


def start_pcsd(hosts: list[Host]) -> None:
    """Let pcs on the first host start the nodes."""
    for host in hosts:
        run(host, f"echo hacluster:{PASSWORD} | chpasswd && systemctl start systemd-user-sessions pcsd")
    run(hosts[0], f"pcs host auth -u hacluster -p {PASSWORD} {' '.join(host.name for host in hosts)}")


def check_online_changes_only_the_time(host: Host) -> None:
    """Check that the only change which `state: online` reports is the current time in `pcs cluster status`."""
    run(host, "crm_resource --wait")
    output = playbook.play(host, "--tags=online")
    before, after = re.findall(r'(?m)^[-+] +"value": (".*")', output)
    stable = [re.sub("Last updated: .*", "", json.loads(status)) for status in (before, after)]
    assert playbook.count_changes(output) == 1
    assert sorted(stable[0].splitlines()) == sorted(stable[1].splitlines())  # pcs lists the nodes as they answer


def test_second_run_of_an_ansible_play_changes_nothing(cluster: Cluster) -> None:
    host = cluster.hosts[0]
    playbook.install(host)
    run(host, "pcs property set stonith-enabled=true")  # the collection has no module for properties
    variables = json.dumps({"address": ADDRESS, "devices": list_devices(cluster)})
    for option, changes in ((f"--extra-vars={variables}", 3), ("--tags=maintenance", 1)):
        assert playbook.count_changes(playbook.play(host, option)) == changes
        configuration = host.run("cibadmin", "-Q", "-o", "configuration", check=True).stdout
        assert playbook.count_changes(playbook.play(host, option)) == 0
        assert host.run("cibadmin", "-Q", "-o", "configuration").stdout == configuration
        assert visit(host)
    assert read_status(host).xpath("//resource[@id='web']/@managed") == ["false"]

    start_pcsd(cluster.hosts)
    playbook.play(host, "--tags=online")
    assert read_status(host).xpath("//resource[@id='web']/@managed") == ["true"]
    check_online_changes_only_the_time(host)
    assert not cluster.list_fenced()


@pytest.mark.usefixtures("lab")
def test_ansible_state_online_reports_a_change_on_pacemaker_too() -> None:
    peerlab.down()
    host = Host(1)
    switch_on(host)
    host.write("/etc/corosync/corosync.conf", peerlab.peerlab("conf", "1", "knet", str(TOKEN_MS)))
    host.start_unit("pacemaker")
    playbook.install(host)
    start_pcsd([host])
    wait_for("an idle DC", lambda: "S_IDLE" in host.run("crmadmin", "-S", host.name).stdout, step=1)
    check_online_changes_only_the_time(host)
