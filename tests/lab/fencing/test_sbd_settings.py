"""What hashell reads from a real diskless sbd, with its settings in /etc/sysconfig as on Red Hat."""

from __future__ import annotations

from tests.lab.fencing.watchdog_cluster import SBD
from tests.lab.harness import extras, peerlab, shareddisk
from tests.lab.harness.peerlab import Host, wait_for

SETTINGS = "/etc/sysconfig/sbd"


def resets_in(host: Host) -> int:
    code = "from hashell.stack.watchdog import sbd; print(sbd.resets_in())"
    return int(host.run("env", f"PYTHONPATH={peerlab.HOST_LIB}", "python3", "-P", "-c", code, check=True).stdout)


def test_the_timeout_is_that_of_the_running_sbd(lab: None) -> None:
    host = Host(1)
    peerlab.make_ours(host, 1, image=f"{extras.sbd_layer()}:{peerlab._image()}")
    host.run("sed", "-i", f"s,/etc/default/sbd,{SETTINGS},", "/usr/lib/systemd/system/sbd.service", check=True)
    host.run("mkdir", "-p", "/etc/sysconfig", check=True)
    host.write(SETTINGS, 'SBD_WATCHDOG_TIMEOUT=30\nSBD_OPTS="-T -1 90"\n')
    with shareddisk.watchdogs([host], 90):
        host.run("sh", "-c", SBD.replace("/etc/default/sbd", SETTINGS), check=True)
        assert resets_in(host) == 0, "sbd opens the watchdog only when the cluster is up"
        peerlab.start_ours(host)
        wait_for("the timeout from SBD_OPTS", lambda: resets_in(host) == 90000, 80)
        host.write(SETTINGS, "SBD_WATCHDOG_TIMEOUT=5\n")
        assert resets_in(host) == 0
        host.run("rm", SETTINGS, check=True)
        assert resets_in(host) == 0
