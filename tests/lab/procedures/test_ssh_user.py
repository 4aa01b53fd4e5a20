"""A site with `PermitRootLogin no`, whose administrator types `sudo hashell`. The tests share a cluster, in order."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from hashell.client.ssh import USERS_FILE
from hashell.model.fencing_proofs import PROOF_ATTRIBUTE, UNPROVED
from tests.lab.harness import admin, extras
from tests.lab.harness.peerlab import Host
from tests.lab.harness.website import Website, controllers

pytestmark = pytest.mark.timeout(900)
ONE, TWO = Host(1), Host(2)
ARCHIVE, RULE, AUTHORIZED = "/root/cluster.tar.gz", "/etc/sudoers.d/admin", "/home/admin/.ssh/authorized_keys"
WIPE = "rm -rf /etc/corosync /etc/hashell /var/lib/pacemaker/cib/* /root/.ssh"


def run(host: Host, command: str, *, user: str = "admin", code: int = 0) -> str:
    """Run a command in a user's login shell, check its exit code, and return its output."""
    result = host.run("runuser", "-l", user, "-c", command, timeout=400)
    output = result.stdout + result.stderr
    print(f"{user}@{host.name}$ {command}\n{output}", flush=True)
    assert result.returncode == code and "Traceback" not in output
    return output


def with_agent(command: str) -> str:
    """Return a command that runs with node1's administrator key, which ssh finds only in the agent."""
    return f"ssh-agent sh -c 'ssh-add -q ~/laptop; {command}; exit $?'"


@contextmanager
def without(host: Host, path: str) -> Iterator[None]:
    host.run("mv", path, "/root/aside", check=True)
    try:
        yield
    finally:
        host.run("mv", "/root/aside", path, check=True)


@pytest.fixture(scope="module")
def site(lab: None) -> Iterator[Website]:
    site = Website(admin.boot(2, extras.fence_layer(), extras.sudo_layer(), extras.shells_layer()))
    keys = ""
    for host, key in ((ONE, "laptop"), (TWO, ".ssh/id_ed25519")):
        admin.forbid_root_login(host)
        # The tests provoke so many failed logins that sshd would block the node.
        host.write("/etc/ssh/sshd_config.d/penalties.conf", "PerSourcePenalties no\n")
        host.write(RULE, "admin ALL=(root) NOPASSWD: ALL\n")
        run(host, "rm -r /root/.ssh; systemctl restart ssh", user="root")
        keys += run(host, f"mkdir -m 700 .ssh; ssh-keygen -q -t ed25519 -N '' -f {key}; cat {key}.pub")
    for host in site.hosts:
        run(host, f"umask 077; printf %s '{keys}' >{AUTHORIZED}")
    switches = controllers(2, site.switch_on)
    try:
        run(ONE, with_agent("sudo hashell cluster init -y -i 192.0.2.11 -N node2"))
        site.wait_online()
        site.add_fencing()
        run(ONE, "sudo hashell -w configure primitive job ocf:pacemaker:Dummy op monitor interval=30s")
        yield site
    finally:
        for switch in switches:
            switch.close()


@pytest.mark.smoke
@pytest.mark.full
def test_commands_work_on_each_node_through_sudo_and_as_root(site: Website) -> None:
    assert "Permission denied" in run(ONE, "ssh -o BatchMode=yes node2 true", user="root", code=255)
    run(TWO, "sudo hashell cluster health")
    assert run(TWO, "sudo hashell cluster run 'echo $(id -un) $PWD' node1").endswith("root /root\n")
    run(TWO, "sudo hashell cluster rotate-key -y")
    run(TWO, "sudo hashell resource secret power-node1 unstash password")
    run(TWO, "sudo hashell resource secret power-node1 stash password")
    cron = "env -i HOME=/root PATH=/usr/bin:/bin $(command -v hashell)"
    assert "from node2" in run(ONE, f"{cron} cluster backup {ARCHIVE}", user="root")
    assert "/node2/" in run(ONE, "sudo hashell report /root/report && sudo tar -tf /root/report.tar.gz")


def test_commands_work_with_tcsh_as_the_login_shell(site: Website) -> None:
    run(TWO, "usermod -s /usr/bin/tcsh admin", user="root")
    try:
        run(ONE, "sudo hashell cluster ssh-user admin")
        assert run(ONE, "sudo hashell cluster run 'echo a!b\necho $(id -un)' node2").split()[-2:] == ["a!b", "root"]
        assert "/node2/" in run(ONE, "sudo hashell report /root/tcsh && sudo tar -tf /root/tcsh.tar.gz")
    finally:
        run(TWO, "usermod -s /bin/bash admin", user="root")


@pytest.mark.parametrize(
    ("host", "path", "remedy"),
    [(TWO, RULE, "NOPASSWD"), (TWO, AUTHORIZED, "ssh-copy-id admin@node2"), (ONE, "/root/.ssh/known_hosts", "accept")],
    ids=["sudo", "key", "host-key"],
)
def test_failed_login_stops_no_node_and_gives_its_remedy(site: Website, host: Host, path: str, remedy: str) -> None:
    with without(host, path):
        for command in ("stop -y --all", "backup /root/other.tar.gz", "health --no-devices"):
            assert remedy in run(ONE, f"sudo hashell cluster {command}", code=1)
    assert "Online: [ node1 node2 ]" in site.mon()


def test_user_is_changed_only_if_its_logins_work(site: Website) -> None:
    for user, cause in (("mistyped", "no such user"), ("nobody", "NOPASSWD"), ("root", "Permission denied")):
        assert cause in run(ONE, f"sudo hashell cluster ssh-user {user}", code=1)
    assert [host.read(str(USERS_FILE)) for host in site.hosts] == ["admin\n"] * 2
    assert "not tested" in run(ONE, "sudo hashell cluster ssh-user admin root@witness")
    run(ONE, f"sudo hashell cluster restore -y {ARCHIVE}")
    assert run(TWO, "sudo hashell cluster ssh-user").split() == ["admin", "root@witness"]


def test_upgrade_runs_its_command_as_root_on_each_node(site: Website) -> None:
    run(TWO, "sudo hashell cluster upgrade -y --run 'id -un >/root/patched'")
    assert [host.read("/root/patched") for host in site.hosts] == ["root\n"] * 2


def test_replacement_adopts_the_user_and_loses_the_proof_of_a_drill(site: Website) -> None:
    run(ONE, "sudo hashell cluster drill -y")
    explanation = run(ONE, "sudo hashell why node2")
    assert "not searched" not in explanation
    # sudo also logs hashell's own scripts, which are no evidence. The administrator's recent commands may be quoted.
    assert explanation.count("COMMAND=") == explanation.count("COMMAND=/usr/local/bin/hashell ")
    assert PROOF_ATTRIBUTE in run(ONE, "sudo hashell configure show")
    run(ONE, "sudo hashell cluster stop -y node2")
    run(TWO, f"{WIPE} /etc/ssh/ssh_host_*; ssh-keygen -A; systemctl restart ssh", user="root")
    assert "cluster drill node2" in run(TWO, "sudo hashell cluster replace -y -c node1")
    assert TWO.read(str(USERS_FILE)) == ONE.read(str(USERS_FILE))
    assert f"{PROOF_ATTRIBUTE}={UNPROVED}" in run(ONE, "sudo hashell configure show")


def test_stopped_and_wiped_cluster_is_restored_with_its_user(site: Website) -> None:
    run(ONE, "sudo hashell cluster stop -y --all")
    for host in site.hosts:
        run(host, f"! systemctl is-active hashelld && {WIPE}", user="root")
    run(ONE, with_agent(f"sudo hashell cluster restore -y {ARCHIVE}"))
    site.wait_online()
    for host in site.hosts:
        run(host, "hashell cluster run true", user="root")


def test_removal_names_the_keys_that_remain_authorized(site: Website) -> None:
    assert "~admin/.ssh/authorized_keys" in run(ONE, "sudo hashell cluster remove -y node2")
