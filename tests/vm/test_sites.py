"""examples/site-nfs.crm on bare hosts. tests/vm/test_storage.py runs the standard faults on its result."""

from __future__ import annotations

import shlex
import time

import pytest

from tests.lab.harness.redfish import PASSWORD
from tests.support.patience import wait_until
from tests.vm.bare_pair import SCRIPT
from tests.vm.pair import CLIENT, NODES, RECOVERY_TIMEOUT

DISK = "/dev/vg0/r0"
ERASING = SCRIPT.replace(f"disk={DISK}", f"disk={DISK} erase={DISK}")
# It ends at its first failed write.
WRITER = """set -e; for n in $(seq 100000); do
    echo $n | dd of=/srv/data/numbers oflag=append conv=notrunc,fsync status=none; echo $n >>/run/acknowledged; sleep 1
done""".replace("$", "$$")


def list_errors(output):
    return [line for line in output.splitlines() if "error" in line.lower()]


@pytest.mark.timeout(3000)
def test_nfs_site_erases_only_a_named_disk_and_continues_after_a_lost_host(clusters, record_property):
    pair = clusters.create_bare_pair()
    pair.run(f"mkfs.ext4 -q {DISK}", "node2")
    before = pair.list_files()

    code, output = pair.run_script()
    assert code != 0
    assert [DISK in line and "node2" in line for line in list_errors(output)] == [True]
    code, output = pair.run_script(ERASING, "--dry-run")
    assert code == 0
    assert "drbdadm create-md" in output
    assert pair.list_files() == before
    assert pair.succeeds(f"e2fsck -fn {DISK}", "node2")

    pair.run("cat >/run/lost.crm", "node1", ERASING)
    with pair.lab.spawn(1, "runuser -u admin -- sudo hashell -f /run/lost.crm </dev/null") as run:
        pair.wait_for("grep -qs cs: /proc/drbd", "node2")
        pair.run("sync", "node2")
        pair.power_off("node2")
        wait_until(lambda: run.poll() is not None, "the script to fail", timeout=RECOVERY_TIMEOUT)
    assert run.returncode != 0
    pair.power_on("node2")
    pair.wait_for("hashell status | grep -q 'Online:.*node1 node2'", "node1")
    began = time.monotonic()
    pair.build_site(ERASING)
    record_property("failover", f"nfs-site: the continued script took {time.monotonic() - began:.0f} s")
    assert not pair.find_health_alarms("node1")

    pair.run(f"{pair.workload.mount} echo kept >/srv/data/file; sync", CLIENT)
    before = pair.list_files()
    assert pair.run_script(ERASING)[0] == 0
    assert pair.list_files() == before

    # Even after the cluster has forgotten the resources, erase= does not apply to a replica.
    pair.run("umount /srv/data", CLIENT)
    resources = "nfs nfs-disk-clone nfs-disk nfs-files nfs-server nfs-share nfs-ip"
    pair.run(f"hashell -w -y resource stop nfs nfs-disk-clone; hashell -y configure delete {resources}", "node1")
    assert pair.run_script(ERASING)[0] == 0
    assert "kept" in pair.run(f"{pair.workload.mount} cat /srv/data/file", CLIENT)
    for node in NODES:
        assert not pair.succeeds(f"grep -rw {PASSWORD} /var/lib/pacemaker/cib", node)


@pytest.mark.timeout(3600)
def test_unchanged_nfs_script_replaces_a_dead_server_while_a_client_writes(clusters, record_property):
    pair = clusters.create_bare_pair()
    pair.build_site()
    pair.run(f"{pair.workload.mount} systemd-run --unit writer sh -c {shlex.quote(WRITER)}", CLIENT)
    pair.run("hashell -w resource move nfs-disk-clone node2", "node1")
    pair.reinstall("node2")

    pair.run("cat >/run/lost.crm", "node1", SCRIPT)
    for sign, is_lost in (("test -e /etc/hashell/ssh-users", False), ("command -v drbdadm", True)):
        with pair.lab.spawn(1, "runuser -u admin -- sudo hashell -f /run/lost.crm </dev/null") as run:
            pair.wait_for(sign, "node2")
            if is_lost:
                pair.run("sync", "node2")
                pair.power_off("node2")
            else:
                pair.run("pkill -INT -f '^[^ ]*python.* /run/lost.crm'", "node1")
            wait_until(lambda: run.poll() is not None, "the script to end", timeout=RECOVERY_TIMEOUT)
        assert run.returncode != 0
    pair.power_on("node2")
    began = time.monotonic()
    pair.build_site()
    record_property("failover", f"nfs-site: the continued replacement took {time.monotonic() - began:.0f} s")
    assert not pair.find_health_alarms("node1")
    assert "never" not in pair.run("hashell node attribute node2 show hashell-fencing-proved", "node1")

    pair.run("hashell -w resource move nfs-disk-clone node2", "node1")
    acknowledged = pair.run("systemctl is-active --quiet writer; cat /run/acknowledged", CLIENT).split()
    assert acknowledged and {*acknowledged} <= {*pair.run("cat /srv/nfs/share/numbers", "node2").split()}
    record_property("failover", f"nfs-site: node2 has all {len(acknowledged)} acknowledged writes")


@pytest.mark.smoke
@pytest.mark.timeout(2400)
def test_sbd_wizard_sets_up_fencing(clusters):
    pair = clusters.create_bare_pair()
    script = "cluster init -y -N node2 --install\nscript run sbd prepare=yes devices=/dev/vmlab/sbd watchdog=softdog\n"
    assert pair.run_script(script)[0] == 0  # the host names have a domain, which the node names lack
    assert not pair.find_health_alarms("node1")
    before = pair.list_files()
    assert pair.run_script(script)[0] == 0
    assert pair.list_files() == before

    pair.expect_reset("node2")
    pair.run("hashell -F node fence node2", "node1")
    assert pair.has_been_reset("node2")
