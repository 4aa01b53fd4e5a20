"""The life cycle of a cluster over ssh: init, join, stop, remove, and geo sites.

Four hosts with systemd and sshd. The tests depend on each other, and between them run the manual's examples that need
real hosts, exactly as printed.
"""

from __future__ import annotations

import pytest

from tests.lab.deploy.commands import CONF, online, runs, shell, votes
from tests.lab.harness import admin
from tests.lab.harness.examples import WALK, ExampleRunner
from tests.lab.harness.peerlab import Host, wait_for

pytestmark = pytest.mark.timeout(900)


@pytest.fixture(scope="module")
def typist(lab: None) -> ExampleRunner:
    return ExampleRunner(admin.boot(4))


@pytest.fixture(scope="module")
def hosts(typist: ExampleRunner) -> list[Host]:
    """Return hosts 1 to 4, indexed by their numbers."""
    return [Host(0), *typist.hosts.values()]


# -- making it ---------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (("-c", "node1"), "node1 is not in a cluster"),
        (("-c", "node2"), "node2 is the local host"),
        (("-c", "nosuchhost"), "nosuchhost cannot be reached"),
        (("-c", "node9"), "node9 cannot be reached"),
    ],
)
def test_join_fails_if_the_contact_is_not_a_cluster_node(
    hosts: list[Host], words: tuple[str, ...], message: str
) -> None:
    before = hosts[2].read(CONF)
    told = shell(hosts[2], "cluster", "join", "-y", *words, code=1)
    assert message in told and told.count("error:") == 1
    assert hosts[2].read(CONF) == before


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (("-i", "203.0.113.1"), "203.0.113.1 is not an address of this host"),
        (("-i", "eth7"), "interface eth7 has no address"),
        (("-N", "node9"), "node9 cannot be reached"),
        (("-s", "/dev/sdz"), "apt-get install sbd fence-agents-sbd"),
        (("-S",), "diskless fencing needs no sbd"),
        (("--qdevice-algo", "lms"), "require a quorum server"),
        (("--qnetd-hostname", "node4", "--qdevice-algo", "best"), "ffsplit"),
        (("--qnetd-hostname", "node4", "--qdevice-tls", "never"), "required"),
        (("-A", "nonsense"), "is not an address"),
    ],
)
def test_init_rejects_invalid_options_and_changes_nothing(
    hosts: list[Host], words: tuple[str, ...], message: str
) -> None:
    before = hosts[1].read(CONF)
    told = shell(hosts[1], "cluster", "init", "-y", *words, code=1)
    assert message in told and told.count("error:") == 1
    assert hosts[1].read(CONF) == before and not runs(hosts[1])


def test_init_and_join_make_a_cluster_of_three(hosts: list[Host], typist: ExampleRunner) -> None:
    typist.type("cluster/init")
    assert "crm_feature_set" in hosts[1].run("cibadmin", "-Q").stdout
    told = typist.type("cluster/join")
    assert "to cluster office of node1, node2:" in told and "node3 (192.0.2.13) joined cluster office" in told
    online(hosts[1], "node1", "node2", "node3")
    online(hosts[3], "node1", "node2", "node3")
    assert {key: votes(hosts[2])[key] for key in ("Expected votes", "Total votes", "Quorum")} == {
        "Expected votes": "3",
        "Total votes": "3",
        "Quorum": "2",
    }
    assert "is the same on node1, node2, node3" in shell(hosts[1], "corosync", "diff")


def test_a_node_that_joined_has_its_attributes(hosts: list[Host]) -> None:
    """They are written under its id, which the others know although they started before it was listed."""
    wait_for("no mixed versions", lambda: "MIXED" not in hosts[1].run("crm_mon", "-1").stdout, 60)
    hosts[2].run("attrd_updater", "-n", "colour", "-U", "red", check=True)
    wait_for("the attribute in the CIB", lambda: 'value="red"' in hosts[3].run("cibadmin", "-Q").stdout, 60)


def test_repeated_init_and_join_change_nothing(hosts: list[Host]) -> None:
    before = [host.read(CONF) for host in hosts[1:4]]
    again = shell(hosts[1], "cluster", "init", "-y", "-n", "office", "-i", "192.0.2.11")
    assert "already exists on this host" in again
    assert "node3 is a node of cluster office already" in shell(hosts[3], "cluster", "join", "-c", "node1", "-y")
    assert [host.read(CONF) for host in hosts[1:4]] == before
    online(hosts[2], "node1", "node2", "node3")


def test_a_node_is_not_added_where_its_vote_would_cost_the_others_the_quorum(hosts: list[Host]) -> None:
    """Two of three nodes are up, which would be too few of four until the fourth has started."""
    shell(hosts[3], "-y", "cluster", "stop")
    before = [host.read(CONF) for host in hosts[1:5]]
    told = shell(hosts[4], "cluster", "join", "-c", "node1", "-y", code=1)
    assert "2 of 3 votes are present" in told and "all hosts were restored" in told
    assert [host.read(CONF) for host in hosts[1:5]] == before
    assert (votes(hosts[1])["Expected votes"], votes(hosts[1])["Quorum"]) == ("3", "2")
    shell(hosts[3], "cluster", "start")
    online(hosts[1], "node1", "node2", "node3")


def test_init_and_join_refuse_to_replace_a_running_cluster(hosts: list[Host]) -> None:
    assert "office" in shell(hosts[1], "cluster", "init", "-y", "-n", "other", "-i", "192.0.2.11", code=1)
    assert "node1 is in cluster office, not in paris" in shell(
        hosts[4], "cluster", "join", "-c", "node1", "-n", "paris", "-y", code=1
    )
    shell(hosts[4], "cluster", "init", "-y", "-q", "-n", "single", "-i", "192.0.2.14")
    told = shell(hosts[4], "cluster", "join", "-c", "node1", "-y", code=1)
    assert "is in cluster single, but node1 is in office" in told and "cluster remove -F node4" in told
    shell(hosts[4], "-F", "cluster", "remove", "node4")
    assert not runs(hosts[4]) and not hosts[4].read(CONF)


def test_health_reports_only_the_missing_fencing(hosts: list[Host]) -> None:
    """Fencing is left to the administrator."""
    told = shell(hosts[2], "cluster", "health", code=1)
    assert told.count("PROBLEM") == 2 and "PROBLEM no fencing device" in told


# -- all nodes at once -------------------------------------------------------------------------------------------


def test_stop_and_start_another_node(hosts: list[Host]) -> None:
    for _ in range(2):
        shell(hosts[1], "cluster", "stop", "node3")
        assert not runs(hosts[3])
    online(hosts[1], "node1", "node2")
    for _ in range(2):
        shell(hosts[1], "cluster", "start", "node3")
    online(hosts[1], "node1", "node2", "node3")
    assert "node7 is not a node of the cluster" in shell(hosts[1], "cluster", "stop", "node7", code=1)


def test_copy_diff_and_run_reach_all_nodes(hosts: list[Host], typist: ExampleRunner) -> None:
    hosts[1].write("/etc/motd", "welcome\n")
    assert "-welcome" in shell(hosts[1], "cluster", "diff", "/etc/motd")
    typist.type("cluster/copy")
    typist.type("cluster/install-tools")
    assert hosts[2].read("/etc/motd") == hosts[3].read("/etc/motd") == "welcome\n"
    assert "/etc/motd is the same on node1, node2, node3" in shell(hosts[1], "cluster", "diff", "/etc/motd")
    told = shell(hosts[1], "cluster", "run", "hostname")
    assert all(f"node{n}: done\n  node{n}" in told for n in (1, 2, 3))


def test_ssh_user_is_root_by_default(typist: ExampleRunner) -> None:
    assert typist.type("cluster/ssh-user").split() == ["root"]


def test_key_rotation_restore_and_replacement_keep_all_nodes(hosts: list[Host], typist: ExampleRunner) -> None:
    key = hosts[1].read("/etc/corosync/authkey")
    for name in ("rotate-key", "backup", "restore"):
        typist.type(f"cluster/{name}")
    shell(hosts[1], "cluster", "stop", "-y", "node3")
    typist.type("cluster/replace")
    online(hosts[1], "node1", "node2", "node3")
    assert key != hosts[1].read("/etc/corosync/authkey") == hosts[3].read("/etc/corosync/authkey")


def test_rolling_migrate_and_upgrade_succeed(hosts: list[Host], typist: ExampleRunner) -> None:
    assert "node1 runs hashell" in typist.type("cluster/migrate")
    assert "done, and the cluster is healthy" in typist.type("cluster/upgrade")


def test_enable_and_disable_control_the_start_at_boot(hosts: list[Host], typist: ExampleRunner) -> None:
    typist.type("cluster/enable")
    for host in hosts[1:4]:
        assert host.run("systemctl", "is-enabled", "hashelld").stdout.strip() == "enabled"
    shell(hosts[1], "cluster", "stop", "--all")
    assert not any(map(runs, hosts[1:4]))
    shell(hosts[1], "cluster", "start", "--all")
    online(hosts[3], "node1", "node2", "node3")
    for host in hosts[1:4]:
        assert host.run("systemctl", "is-active", "hashelld").stdout.strip() == "active"
    typist.type("cluster/disable")
    assert hosts[2].run("systemctl", "is-enabled", "hashelld").stdout.strip() == "disabled"
    assert runs(hosts[2])


def test_join_is_refused_while_a_node_is_unreachable(hosts: list[Host]) -> None:
    """A node that does not learn of the new one would reject it later."""
    hosts[3].run("systemctl", "stop", "ssh", check=True)
    before = [hosts[number].read(CONF) for number in (1, 4)]
    try:
        told = shell(hosts[4], "cluster", "join", "-c", "node1", "-y", code=1)
    finally:
        hosts[3].start_unit("ssh")
    assert "node3 cannot be reached" in told and "ssh node3 true" in told
    assert [hosts[number].read(CONF) for number in (1, 4)] == before


# -- smaller, and with two links ---------------------------------------------------------------------------------


def test_a_node_that_runs_something_in_maintenance_is_not_removed(hosts: list[Host]) -> None:
    shell(hosts[1], "configure", "primitive", "kept", "ocf:pacemaker:Dummy")
    shell(hosts[1], "-F", "configure", "property", "stonith-enabled=false")
    shell(hosts[1], "-w", "resource", "move", "kept", "node3")
    shell(hosts[1], "resource", "maintenance", "kept", "on")
    for host in (hosts[1], hosts[3]):
        assert "kept would keep running on node3" in shell(host, "-F", "cluster", "remove", "node3", code=1)
    assert runs(hosts[3]) and "node3" in hosts[2].read(CONF)
    shell(hosts[1], "resource", "maintenance", "kept", "off")
    shell(hosts[1], "-w", "resource", "stop", "kept")
    shell(hosts[1], "configure", "delete", "kept")


def test_remove_shrinks_the_cluster_and_deletes_the_nodes_files(hosts: list[Host], typist: ExampleRunner) -> None:
    assert "include the local node" in shell(hosts[1], "cluster", "remove", "-y", "node1", code=1)
    typist.type("cluster/remove")
    online(hosts[1], "node1", "node2")
    assert "node3" not in hosts[2].read(CONF) and "two_node: 1" in hosts[2].read(CONF)
    seen = votes(hosts[1])
    assert (seen["Expected votes"], seen["Total votes"]) == ("2", "2") and "2Node" in seen["Flags"]
    assert not runs(hosts[3])
    left = hosts[3].run("sh", "-c", "ls /etc/corosync/corosync.conf /etc/corosync/authkey /var/lib/pacemaker/cib")
    assert not left.stdout


def test_a_node_that_was_removed_comes_back_with_its_attributes(hosts: list[Host]) -> None:
    """Attributes that the others write during its join must not be deleted as stale."""
    for _ in range(3):
        shell(hosts[3], "cluster", "join", "-c", "node1", "-y")
        hosts[3].run("attrd_updater", "-n", "colour", "-U", "blue", check=True)

        def known() -> bool:
            found = hosts[1].run("cibadmin", "-Q", "-A", "//node_state[@uname='node3']/transient_attributes").stdout
            return "#feature-set" in found and 'value="blue"' in found

        wait_for("the attributes of node3", known, 60)
        assert "MIXED" not in hosts[1].run("crm_mon", "-1").stdout
        shell(hosts[1], "cluster", "remove", "-y", "node3")


def test_remote_node_can_be_added_and_removed(typist: ExampleRunner) -> None:
    assert "remote node node3 is online" in typist.type("cluster/add-remote")
    assert "remote node node3 was removed from the cluster" in typist.type("cluster/remove-remote")


def test_links_can_be_added_and_removed_at_runtime(hosts: list[Host], typist: ExampleRunner) -> None:
    def links() -> str:
        return hosts[1].run("corosync-cfgtool", "-n").stdout

    def in_force() -> None:
        shell(hosts[1], "corosync", "push")
        shell(hosts[1], "corosync", "reload")

    shell(hosts[1], "corosync", "set", "totem.transport", "knet")
    shell(hosts[1], "corosync", "push")
    shell(hosts[1], "cluster", "restart", "--all")
    online(hosts[1], "node1", "node2")
    typist.type("corosync/link/add")
    in_force()
    wait_for("two links", lambda: links().count("enabled connected") == 2, 60)
    assert "198.51.100.11->198.51.100.12" in links()
    typist.type("corosync/link/update")
    shell(hosts[1], "corosync", "link", "update", "1", "options", "mcastport=5409", "knet_link_priority=3")
    in_force()
    wait_for("the other port", lambda: "198.51.100.11:5409" in hosts[1].run("ss", "-nul").stdout, 30)
    wait_for("two links again", lambda: links().count("enabled connected") == 2, 60)
    typist.type("corosync/link/remove")
    in_force()
    wait_for("one link", lambda: "198.51.100" not in links() and "enabled connected" in links(), 60)
    online(hosts[2], "node1", "node2")


# -- sites -------------------------------------------------------------------------------------------------------


def test_geo_sites_and_their_arbitrator_share_a_key(hosts: list[Host], typist: ExampleRunner) -> None:
    for host in hosts[1:]:
        host.write("/etc/hosts", host.read("/etc/hosts") + "192.0.2.11 paris1\n192.0.2.13 rome1\n")
    shell(hosts[3], "cluster", "init", "-y", "-q", "-n", "rome", "-i", "192.0.2.13")
    shell(hosts[1], "cluster", "rename", "paris")
    sites = ("-s", "paris=192.0.2.10 rome=192.0.2.20")
    assert "paris1 is not in a geo cluster" in shell(hosts[3], "cluster", "geo_join", "-c", "paris1", *sites, code=1)
    typist.type("cluster/geo_init")
    assert hosts[1].read("/etc/booth/booth.conf") == hosts[2].read("/etc/booth/booth.conf") != ""
    key = hosts[1].run("sha256sum", "/etc/booth/authkey").stdout
    assert "part of a geo cluster already" in shell(hosts[1], "cluster", "geo_init", *sites, code=1)
    assert hosts[1].run("sha256sum", "/etc/booth/authkey").stdout == key
    assert "rome1 is not in a geo cluster" in shell(hosts[2], "cluster", "geo_init_arbitrator", "-c", "rome1", code=1)
    assert "this host is not the arbitrator" in shell(
        hosts[3], "cluster", "geo_init_arbitrator", "-c", "paris1", code=1
    )
    typist.type("cluster/geo_join")
    typist.type("cluster/geo_init_arbitrator")
    assert hosts[4].run("systemctl", "is-active", "booth-arbitrator").stdout.strip() == "active"
    assert hosts[3].run("sha256sum", "/etc/booth/authkey").stdout == key


def test_ticket_granted_by_booth_reaches_the_cib(hosts: list[Host]) -> None:
    """booth runs at both sites, consults the arbitrator, and writes to hashell's CIB."""
    for host in (hosts[1], hosts[3]):
        shell(host, "-w", "resource", "start", "g-booth")
        wait_for(
            f"booth on {host.name}",
            lambda host=host: "booth-site\t(ocf:pacemaker:booth-site):\t Started" in host.run("crm_mon", "-1").stdout,
            90,
        )
    manager = next(h for h in hosts[1:3] if "192.0.2.10/" in h.run("ip", "addr").stdout)
    wait_for("the ticket at paris", lambda: manager.run("booth", "grant", "-w", "ticket-a").returncode == 0, 120, 2)
    wait_for("the ticket in the CIB", lambda: "granted" in hosts[2].run("crm_ticket", "-L").stdout, 120)
    assert "192.0.2.10" in hosts[4].run("booth", "list").stdout


def test_every_example_was_typed(typist: ExampleRunner) -> None:
    assert typist.typed == [name for name, _ in WALK]
