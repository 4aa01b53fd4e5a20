"""Adding and removing nodes over ssh is atomic and serialised."""

from __future__ import annotations

import re
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest

from tests.lab.deploy.commands import CONF, online, runs, shell
from tests.lab.harness import admin
from tests.lab.harness.peerlab import Host

_PROGRAM = "/usr/local/bin/hashelld"
_QNETD = "corosync-qnetd"


@pytest.fixture(scope="module")
def hosts(lab: None) -> list[Host]:
    return admin.boot(4)


@contextmanager
def broken(host: Host) -> Iterator[None]:
    """Prevent hashelld from starting on a host."""
    host.run("mv", _PROGRAM, f"{_PROGRAM}.kept", check=True)
    host.write(_PROGRAM, "#!/bin/sh\nexit 5\n")
    host.run("chmod", "755", _PROGRAM, check=True)
    try:
        yield
    finally:
        host.run("mv", f"{_PROGRAM}.kept", _PROGRAM, check=True)


def test_init_is_rolled_back_on_all_hosts_if_one_fails(hosts: list[Host]) -> None:
    one, two, three, _ = hosts
    before = [host.read(CONF) for host in hosts]
    own = one.run("hostname", "-I").stdout.split()[0]
    others = two.run("hostname", "-I").stdout.split()[0]
    for address, message in ((own, "assigned to this host"), (others, "in use")):
        assert message in shell(one, "cluster", "init", "-y", "-A", address, code=1)
    with broken(three):
        told = shell(one, "cluster", "init", "-y", "-N", "node2", "-N", "node3", code=1)
    assert "node3: hashelld did not start" in told and "all hosts were restored" in told
    assert [host.read(CONF) for host in hosts] == before and not any(map(runs, hosts))


def test_init_accepts_the_local_host_in_the_node_list(hosts: list[Host]) -> None:
    shell(hosts[0], "cluster", "init", "-y", "-N", "node1", "-N", "node2")
    online(hosts[0], "node1", "node2")


def test_two_concurrent_joins_both_succeed(hosts: list[Host]) -> None:
    with ThreadPoolExecutor() as pool:
        joins = [
            pool.submit(shell, host, "cluster", "join", "-y", "-c", contact)
            for host, contact in ((hosts[2], "node1"), (hosts[3], "node2"))
        ]
        assert sum("waiting for another change" in join.result() for join in joins) == 1
    online(hosts[0], "node1", "node2", "node3", "node4")
    assert re.findall(r"nodeid: (\d)", hosts[1].read(CONF)) == ["1", "2", "3", "4"]


def test_a_join_that_fails_leaves_the_others_as_they_were(hosts: list[Host]) -> None:
    one, two, _, four = hosts
    shell(one, "cluster", "remove", "-y", "node4")
    before = one.read(CONF)
    four.run("ip", "addr", "add", "10.99.9.9/32", "dev", "lo", check=True)
    assert "cannot reach any node on link" in shell(
        four, "cluster", "join", "-y", "-c", "node1", "-i", "10.99.9.9", code=1
    )
    with broken(four):
        assert "all hosts were restored" in shell(four, "cluster", "join", "-y", "-c", "node1", code=1)
    assert one.read(CONF) == two.read(CONF) == before and not four.read(CONF)
    online(two, "node1", "node2", "node3")


def test_invalid_corosync_conf_aborts_restart_and_reload(hosts: list[Host]) -> None:
    one, two, *_ = hosts
    good = two.read(CONF)
    two.write(CONF, good.replace("version: 2", "version: 3"))
    for words in (("cluster", "restart", "--all"), ("corosync", "reload")):
        assert "node2: corosync.conf" in shell(one, *words, code=78)
    online(one, "node1", "node2", "node3")
    two.write(CONF, good)


def test_mismatched_key_aborts_a_restart(hosts: list[Host]) -> None:
    one, two, *_ = hosts
    key = "/etc/corosync/authkey"
    one.run("sh", "-c", f"head -c 256 /dev/urandom >{key}", check=True)
    for words in (("corosync", "reload"), ("cluster", "restart", "-y"), ("cluster", "restart", "-y", "--all")):
        assert key in shell(one, *words, code=1)
    shell(one, "cluster", "copy", key)
    shell(one, "corosync", "reload")
    online(two, "node1", "node2", "node3")


def test_adding_a_quorum_device_requires_and_starts_its_server(hosts: list[Host]) -> None:
    one, _, _, four = hosts
    before = one.read(CONF)
    four.run("systemctl", "stop", _QNETD)
    four.run("systemctl", "mask", _QNETD, check=True)
    device = ("cluster", "init", "qdevice", "--qnetd-hostname", "node4")
    assert "corosync-qnetd is not running on node4" in shell(one, *device, code=1)
    assert one.read(CONF) == before
    four.run("systemctl", "unmask", _QNETD, check=True)
    assert "node4: corosync-qnetd is started" in shell(one, *device)
    assert four.run("systemctl", "is-active", _QNETD).stdout.strip() == "active"
