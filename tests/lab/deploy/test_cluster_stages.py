"""Cluster setup in crmsh's stages, on hosts without ssh trust between them."""

from __future__ import annotations

import json

import pytest

from tests.lab.deploy.commands import CONF, online, runs, shell
from tests.lab.harness import admin
from tests.lab.harness.peerlab import Host
from tests.lab.harness.ring import NET

pytestmark = pytest.mark.timeout(900)


@pytest.fixture(scope="module")
def hosts(lab: None) -> list[Host]:
    """Return two hosts: node2 can log in to node1, but not the reverse."""
    one, two = admin.boot(2)
    two.run("sh", "-c", "rm /root/.ssh/authorized_keys /root/.ssh/known_hosts", check=True)
    one.run("rm", "/root/.ssh/known_hosts", check=True)
    return [one, two]


def enabled(host: Host, unit: str) -> str:
    return host.run("systemctl", "is-enabled", unit).stdout.strip()


def test_init_by_stages(hosts: list[Host]) -> None:
    one = hosts[0]
    assert "cluster init corosync writes it" in shell(one, "cluster", "init", "cluster", "-y", code=1)
    for stage in ("ssh", "csync2", "firewalld"):
        shell(one, "cluster", "init", stage, "-y")
    assert one.run("ssh", "-o", "BatchMode=yes", "node1", "true").returncode == 0
    shell(one, "cluster", "init", "corosync", "-y", "-n", "office", "-i", "eth0")
    assert "cluster_name: office" in one.read(CONF) and not runs(one)
    shell(one, "cluster", "init", "cluster", "-y")
    online(one, "node1")
    shell(one, "cluster", "init", "admin", "-A", f"{NET}.99")
    shown = shell(one, "configure", "show")
    assert f"ip={NET}.99" in shown and "stonith-enabled=false" in shown


def test_init_enables_hashelld_and_disables_pacemaker_and_corosync(hosts: list[Host]) -> None:
    """The image has Debian's Pacemaker and Corosync, which are enabled with their packages."""
    assert [enabled(hosts[0], unit) for unit in ("hashelld", "pacemaker", "corosync")] == [
        "enabled",
        "disabled",
        "disabled",
    ]


def test_join_sets_up_ssh_access_in_both_directions(hosts: list[Host]) -> None:
    one, two = hosts
    assert one.run("ssh", "-o", "BatchMode=yes", "node2", "true").returncode == 255
    told = shell(two, "cluster", "join", "-c", "node1", "-y")
    assert "ssh keys between node2 and node1" in told
    online(one, "node1", "node2")
    assert one.run("ssh", "-o", "BatchMode=yes", "node2", "true").returncode == 0
    assert enabled(two, "hashelld") == "enabled"
    assert "ssh keys between" not in shell(two, "cluster", "join", "-c", "node1", "-y")


def test_a_repeated_command_reports_no_change(hosts: list[Host]) -> None:
    def has_changed(line: str) -> bool:
        result = hosts[0].run("hashell", "-y", "--output-as=json", "cluster", *line.split(), check=True)
        return bool(json.loads(result.stdout)["changed"])

    hosts[0].run("sh", "-c", "echo text >/root/copied", check=True)
    for line in ("disable --all", "enable --all", "copy /root/copied", "stop node2", "start --all"):
        assert [has_changed(line), has_changed(line)] == [True, False], line
    assert not has_changed("init ssh -N root@node2") and not has_changed("rename office")
    online(hosts[0], "node1", "node2")


def test_a_split_brain_heals(hosts: list[Host]) -> None:
    """The routes are restored automatically. The options -f, --split-brain-iptables and -l are crmsh's."""
    two = hosts[1]
    told = shell(two, "cluster", "crash_test", "--split-brain-iptables", "-f")
    assert "this host is cut off from" in told and "node1 " in told and "recovered after" in told
    assert "unreachable" not in two.run("ip", "route").stdout
    online(two, "node1", "node2")


def test_setting_a_cipher_also_sets_a_hash(hosts: list[Host]) -> None:
    one = hosts[0]
    for key in ("crypto_hash", "crypto_cipher"):
        shell(one, "corosync", "set", f"totem.{key}", "none")
    shell(one, "corosync", "set", "totem.crypto_cipher", "aes256")
    assert "crypto_hash: sha256" in one.read(CONF)


def test_diff_compares_against_the_local_host(hosts: list[Host]) -> None:
    assert "-node1" in shell(hosts[0], "cluster", "diff", "/etc/hostname", "node2")


def test_init_configures_two_links_on_all_hosts(hosts: list[Host]) -> None:
    """Each host uses its address in the link's network, regardless of what its name resolves to."""
    one, two = hosts
    shell(one, "-F", "cluster", "remove", "node2", "node1")
    shell(one, "cluster", "init", "-yq", "-nparis", "-i", "192.0.2.11", "-i", "198.51.100.11", "-N", "node2")
    online(two, "node1", "node2")
    assert "ring0_addr: 192.0.2.12" in two.read(CONF) and "ring1_addr: 198.51.100.12" in two.read(CONF)


def test_a_password_is_asked_for_at_a_terminal(hosts: list[Host]) -> None:
    """The password is needed once, and keys are used afterwards."""
    one, two = hosts
    two.run("sh", "-c", "rm -r /root/.ssh", check=True)
    one.run(
        "sh",
        "-c",
        "rm -f /root/.ssh/authorized_keys /root/.ssh/known_hosts /run/nologin;"
        "echo root:secret | chpasswd;"
        "echo PermitRootLogin yes >>/etc/ssh/sshd_config; systemctl restart ssh",
        check=True,
    )
    assert "node1 cannot be reached" in shell(two, "cluster", "join", "ssh", "-c", "node1", code=1)
    two.write("/root/askpass", "#!/bin/sh\necho secret\n")
    two.run("chmod", "755", "/root/askpass", check=True)
    two.run(
        "env",
        "SSH_ASKPASS=/root/askpass",
        "SSH_ASKPASS_REQUIRE=force",
        "script",
        "-qec",
        "hashell cluster join ssh -c node1",
        "/dev/null",
        timeout=120,
        check=True,
    )
    for host, other in ((one, two), (two, one)):
        assert host.run("ssh", "-o", "BatchMode=yes", other.name, "true").returncode == 0
