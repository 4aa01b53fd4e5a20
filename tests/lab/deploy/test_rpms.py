"""hashell's RPMs, installed with `rpm` on a Debian host that stands in for Enterprise Linux or SUSE.

Stand-ins replace SELinux's programs and the RPMs of Pacemaker and Corosync. The tests share one host and run in order.
"""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path

import pytest

from tests.lab.deploy.units import STATE_FILE, is_serving, read_pid, run, stop_and_start, wait_running
from tests.lab.harness import admin, extras
from tests.lab.harness.packaged import build_rpms
from tests.lab.harness.peerlab import Host

pytestmark = [pytest.mark.timeout(900), pytest.mark.programs({"rpmbuild": "rpm"})]
# The host's dependencies are Debian packages, which the RPM database does not know.
RPM = "rpm --dbpath /var/lib/rpm --nodeps"
#: What each distribution's systemd macros run on removal, and after an upgrade.
SCRIPTLETS = {
    "el9": (
        "systemctl --no-reload disable --now NAME.service",
        "systemctl set-property NAME.service Markers=+needs-restart; systemctl reload-or-restart --marked",
    ),
    "suse": ("systemctl --no-reload disable NAME.service; systemctl stop NAME.service", "systemctl try-restart NAME"),
}
SPEC = """Name: NAME
Version: 1
Release: 1
Summary: A stand-in
License: none
BuildArch: noarch
%description
%files
%post
systemctl --no-reload preset NAME.service
%preun
if [ $1 = 0 ]; then {removal}; fi
%postun
if [ $1 -ge 1 ]; then {upgrade}; fi
"""


@pytest.fixture(scope="module")
def node(lab: None) -> Host:
    packages, layer, host = build_rpms(), extras.rpm_layer(), Host(1)
    admin.switch_on(host)
    admin.copy_layer(layer, host)
    shutil.copytree(packages, host.place("/srv/rpms"))
    for name in ("selinuxenabled", "semanage", "restorecon"):
        host.write(f"/usr/local/sbin/{name}", f'#!/bin/sh\necho {name} "$@" >>/root/selinux-calls\n')
    run(host, "chmod 755 /usr/local/sbin/* && cp /usr/local/sbin/* /usr/sbin/")
    host.run("sh", "-c", f"{RPM} -i /srv/rpms/hashell-[0-9]* /srv/rpms/hashelld-*", timeout=600, check=True)
    return host


def test_installation_labels_the_daemon_and_starts_nothing(node: Host) -> None:
    assert "semanage fcontext -a -t cluster_exec_t /usr/sbin/hashelld\nrestorecon" in node.read("/root/selinux-calls")
    run(node, "systemctl preset hashelld")
    assert node.run("systemctl", "is-enabled", "hashelld").stdout.strip() == "disabled" and read_pid(node) == "0"


def test_the_installed_node_runs_a_resource(node: Host) -> None:
    run(node, "hashell cluster init -y -q -n rpm -i 192.0.2.11 && hashell configure property stonith-enabled=false")
    run(node, f"hashell configure primitive database ocf:heartbeat:Dummy state={STATE_FILE}")
    wait_running(node)


@pytest.mark.parametrize("system", SCRIPTLETS)
@pytest.mark.parametrize("name", ["pacemaker", "corosync"])
def test_scriptlets_of_other_rpms_leave_the_node_running(node: Host, tmp_path: Path, name: str, system: str) -> None:
    removal, upgrade = SCRIPTLETS[system]
    for release in "12":
        spec = SPEC.format(removal=removal, upgrade=upgrade).replace("Release: 1", f"Release: {release}")
        (tmp_path / "spec").write_text(spec.replace("NAME", name))
        subprocess.run(["rpmbuild", "-bb", "--quiet", "--define", f"_topdir {tmp_path}", tmp_path / "spec"], check=True)
    shutil.copytree(tmp_path / "RPMS/noarch", node.place("/srv/others"), dirs_exist_ok=True)
    before = read_pid(node)
    for words in (f"-i /srv/others/{name}-1-1.*", f"-U /srv/others/{name}-1-2.*", f"-e {name}"):
        assert "scriptlet failed" not in run(node, f"{RPM} {words} 2>&1")
        assert read_pid(node) == before and is_serving(node), words
        wait_running(node)


def test_restart_of_the_proxies_does_not_cancel_the_next_scriptlets_stop(node: Host) -> None:
    """A unit that is slow to stop keeps the stop job queued until the timer of the earlier restart has fired."""
    before = read_pid(node)
    run(node, "systemd-run -u slow -p After=pacemaker.service -p 'ExecStop=/bin/sleep 4' sleep infinity")
    run(node, "exec 9>/run/.rpm.lock; systemctl try-restart corosync && systemctl stop slow corosync")
    wait_running(node)
    assert read_pid(node) == before


def test_the_administrator_can_still_stop_the_node(node: Host) -> None:
    stop_and_start(node, "systemctl stop pacemaker", "systemctl start pacemaker")


def test_an_unreadable_installation_is_reported_and_prevents_a_start(node: Host) -> None:
    library = run(node, "echo /usr/lib/hashell/lib/python*/site-packages/re2")
    run(node, f"chmod 700 {library}")
    health = node.run("hashell", "cluster", "health", timeout=120)
    assert health.returncode and library in health.stdout
    assert library in node.run("hashell", "cluster", "migrate", "--check", "--to", "hashell", timeout=120).stderr
    run(node, "systemctl stop hashelld")
    refused = node.run("hashelld")
    assert refused.returncode == 4 and library in refused.stderr
    run(node, f"chmod 755 {library} && systemctl start hashelld")
    wait_running(node)


def test_removal_stops_the_node_and_removes_the_label(node: Host) -> None:
    assert "scriptlet failed" not in run(node, f"{RPM} -e hashelld hashell 2>&1")
    assert not is_serving(node) and not node.run("pgrep", "hashelld").stdout
    assert node.read("/root/selinux-calls").endswith("semanage fcontext -d /usr/sbin/hashelld\n")
    assert node.run("test", "-e", "/usr/lib/hashell").returncode
