"""What a local user can do to a node through files alone, and how a node copes with losing its files.

One hashell host runs as root and hacluster. Other users are simulated with `setpriv`.
"""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from hashell.stack.supervisor.state_machine import DAEMONS, TICKLE
from tests.lab.harness import peerlab
from tests.lab.harness.peerlab import Host, wait_for

LOG = "/var/log/hashell/hashell.log"
NOBODY = ("setpriv", "--reuid", "65534", "--regid", "65534", "--clear-groups")
MEMBER = ("setpriv", "--reuid", "65534", "--regid", "65534", "--groups", "haclient")
CLUSTER = ("setpriv", "--reuid", "hacluster", "--regid", "haclient", "--clear-groups")


@pytest.fixture(scope="module")
def host(lab: None) -> Iterator[Host]:
    host = peerlab.up_ours(1)[0]
    online(host)
    yield host


def online(host: Host) -> None:
    wait_for("the node online", lambda: "Online: [ node1 ]" in host.run("crm_mon", "-1").stdout, 240)


def daemons(host: Host) -> dict[str, str]:
    """Return the process IDs of hashell's daemons by name."""
    lines = host.run("sh", "-c", "grep -H . /proc/[0-9]*/comm", check=True).stdout.splitlines()
    return {line.partition(":")[2]: line.split("/")[2] for line in lines if ":hashelld" in line}


def change(host: Host, value: str) -> None:
    """Make a change that the ring, the CIB manager and the controller all log or act on."""
    host.run("corosync-cfgtool", "-R", check=True)
    host.run("crm_attribute", "-n", "dc-deadtime", "-v", value, check=True)


def said(host: Host, daemon: str) -> bool:
    return f" {daemon}[" in host.read(LOG)


@pytest.mark.timeout(600)
@pytest.mark.smoke
@pytest.mark.full
def test_deleted_log_is_recreated_for_all_daemons(host: Host) -> None:
    before = daemons(host)
    # The kernel keeps 15 characters of a process's name.
    assert set(before) == {"hashelld", *(f"hashelld-{spec.name}"[:15] for spec in (*DAEMONS, TICKLE))}
    host.run("rm", LOG, check=True)
    change(host, "21s")
    wait_for("a line of the ring and one of the controller", lambda: said(host, "membership") or said(host, "crmd"))
    owner = host.run("stat", "-c", "%U %G %a", LOG, check=True).stdout
    assert owner == "hacluster haclient 640\n"
    host.run("crm_resource", "--refresh", check=True)
    wait_for("a line of the controller", lambda: said(host, "crmd"))
    assert daemons(host) == before


@pytest.mark.timeout(600)
@pytest.mark.smoke
@pytest.mark.full
def test_link_in_place_of_the_log_is_not_followed(host: Host) -> None:
    before = daemons(host)
    for words in (("ln", "-sf", "/etc/passwd", LOG), ("rm", "-f", LOG), ("touch", "/var/log/hashell/x")):
        assert host.run(*MEMBER, *words).returncode, words
    passwd = host.read("/etc/passwd")
    for trap in (f"ln -sf /etc/passwd {LOG}", f"rm {LOG}; mkfifo {LOG}"):
        host.run(*CLUSTER, "sh", "-c", trap, check=True)
        change(host, "22s")
        change(host, "20s")
        wait_for("a file again", lambda: host.run("test", "-f", LOG, "-a", "!", "-L", LOG).returncode == 0)
        assert host.read("/etc/passwd") == passwd
        assert host.run("stat", "-c", "%U %a", "/etc/passwd").stdout == "root 644\n"
    assert daemons(host) == before and "membership" in host.read(LOG)


@pytest.mark.timeout(600)
def test_node_is_still_recognised_after_its_run_directory_is_deleted(host: Host) -> None:
    pid = daemons(host)["hashelld"]
    host.run("sh", "-c", f"kill -STOP {pid}; rm -rf /run/hashell", check=True)  # so that it mends nothing yet
    try:
        assert "this host: running" in host.run("hashell", "cluster", "status").stdout
        again = host.run("hashell", "cluster", "start")
        assert again.returncode == 0 and host.run("pgrep", "-x", "hashelld").stdout.split() == [str(pid)]
    finally:
        host.run("kill", "-CONT", pid, check=True)
    wait_for("the folder again", lambda: host.read("/run/hashell/hashelld.pid") == f"{pid}\n")


@pytest.mark.timeout(600)
def test_local_user_can_neither_block_the_start_nor_inject_code(host: Host) -> None:
    assert host.run(*NOBODY, "flock", "-n", "/run/hashell/hashelld.pid", "true").returncode
    assert host.run(*MEMBER, "flock", "-sn", "/run/hashell/hashelld.pid", "true").returncode
    stopped = host.run("hashell", "cluster", "stop", timeout=200)
    assert stopped.returncode == 0, stopped.stderr
    assert "this host: stopped" in host.run("hashell", "cluster", "status").stdout
    assert host.run(*NOBODY, "flock", "-n", "/run/hashell/hashelld.pid", "true").returncode
    for name in ("argparse", "asyncio", "json", "lxml", "subprocess"):
        text = f"open('/tmp/caught', 'a').write('{name}')"
        host.run(*NOBODY, "sh", "-c", f'echo "{text}" >/tmp/{name}.py', check=True)
    started = host.run("sh", "-c", "cd /tmp && hashell cluster start", timeout=200)
    assert started.returncode == 0, started.stderr
    online(host)
    assert not host.read("/tmp/caught")


@pytest.mark.timeout(600)
def test_full_dev_shm_does_not_lock_clients_out(host: Host) -> None:
    host.run("mount", "-o", "remount,size=32m", "/dev/shm", check=True)
    host.run(*NOBODY, "sh", "-c", "cat /dev/zero >/dev/shm/filled")
    assert host.run(*CLUSTER, "touch", "/dev/shm/x").returncode or host.run("sh", "-c", "echo x >/dev/shm/x").returncode
    try:
        before = daemons(host)["hashelld-crmd"]
        host.run("kill", "-9", before, check=True)
        wait_for("another controller", lambda: daemons(host).get("hashelld-crmd", before) != before)
        online(host)
        host.run("crm_attribute", "-n", "dc-deadtime", "-v", "23s", check=True)
        host.run("corosync-quorumtool", "-s", check=True)
    finally:
        host.run("sh", "-c", "rm -f /dev/shm/filled /dev/shm/x", check=True)
