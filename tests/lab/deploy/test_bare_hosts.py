"""`sudo hashell cluster init` on hosts that forbid root logins, of which only the first has hashell's package files.

The tests share the hosts, in order.
"""

from __future__ import annotations

import json
import re
import shlex
import shutil
import signal
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.lab.harness import admin, extras, packaged, peerlab
from tests.lab.harness.peerlab import Host, wait_for

pytestmark = pytest.mark.timeout(900)
ONE, TWO, VOTER = HOSTS = Host(1), Host(2), Host(3)
CONF, KEY, RULE = "/etc/corosync/corosync.conf", "/etc/corosync/authkey", "/etc/sudoers.d/admin"
INIT = "hashell cluster init -y -n web -i 192.0.2.11 -N node2 --voter node3 --install"
ASKPASS = '#!/bin/sh\necho "$1" >>/root/prompts\necho lab-password\n'
BLOCK = ("ipproto", "udp", "dport", "5405", "blackhole")


def run(command: str, *, code: int | None = 0) -> str:
    """Run a command as node1's administrator, check its exit code, and return its output."""
    result = ONE.run("runuser", "-l", "admin", "-c", command, timeout=400)
    output = result.stdout + result.stderr
    print(f"$ {command}\n{output}", flush=True)
    assert code in (None, result.returncode) and "Traceback" not in output
    return output


def prepare(host: Host) -> None:
    admin.switch_on(host)
    for layer in (extras.bare_packages_layer(), extras.sudo_layer()):
        admin.copy_layer(layer, host)
    # The second layer has replaced dpkg's list of the installed packages.
    shutil.copy(extras.bare_packages_layer() / "var/lib/dpkg/status", host.place("/var/lib/dpkg/status"))
    host.write("/etc/apt/sources.list", "")
    admin.forbid_root_login(host)
    host.write(RULE, "admin ALL=(root) NOPASSWD: ALL\n")
    host.run("sh", "-ec", "echo admin:lab-password | chpasswd; rm -rf /etc/corosync; ssh-keygen -A", check=True)
    host.start_unit("ssh")


@pytest.fixture(scope="module", autouse=True)
def _hosts(lab: None) -> None:
    for host in HOSTS:
        prepare(host)
    files = [path for path in packaged.repository("").glob("pool/*/*.deb") if re.match("hashelld?_", path.name)]
    for path in files:
        shutil.copy(path, ONE.place("/tmp"))
    packaged.apt(ONE, "install", *(f"/tmp/{path.name}" for path in files))
    ONE.run("sh", "-c", "rm /tmp/*.deb", check=True)


def interrupt(when: str, host: Host, action: signal.Signals | None) -> str:
    """Run `cluster init` until a shell condition holds on a host. Then signal the command, or else cut the power."""
    with ThreadPoolExecutor() as pool:
        # A test run in the background ignores SIGINT.
        command = f"echo $$ >/run/init.pid; exec setsid env --default-signal {INIT}"
        output = pool.submit(run, f"sudo sh -c '{command}'", code=None)
        host.run("sh", "-c", f"until {when}; do sleep 0.05; done", timeout=300, check=True)
        if action is None:
            host.kill()
        else:
            ONE.run("bash", "-c", f"kill -{action.value} -- -$(cat /run/init.pid)", check=True)
        return output.result()


def assert_complete() -> None:
    for host in HOSTS:
        assert host.read(CONF) == ONE.read(CONF) and host.place(KEY).read_bytes() == ONE.place(KEY).read_bytes()
        host.run("sh", "-c", "systemctl is-active hashelld && systemctl is-enabled hashelld", check=True)
    assert "stonith-enabled=false" in run("sudo hashell configure show")
    assert count_votes() == 3


def count_votes() -> int:
    status = ONE.run("hashell", "corosync", "status", "--output-as=json")
    return int(json.loads(status.stdout)["votes"]["total"])


def dissolve() -> None:
    state = "/etc/corosync/* /var/lib/pacemaker/cib/* /var/lib/corosync/*"
    for host in reversed(HOSTS):
        host.run("sh", "-ec", f"systemctl disable --now hashelld; rm -rf {state}", timeout=200, check=True)


def test_one_report_lists_everything_and_the_password_is_the_callers() -> None:
    ONE.write("/root/askpass", ASKPASS)
    ONE.run("chmod", "755", "/root/askpass", check=True)
    TWO.write(RULE, "admin ALL=(ALL) ALL\n")
    VOTER.write(CONF, peerlab.peerlab("conf", "3", "udpu", "1000"))
    command = f"sudo env SSH_ASKPASS=/root/askpass SSH_ASKPASS_REQUIRE=force {INIT.replace('--install', '-N node9')}"
    report = run(f"script -qec {shlex.quote(command)} /dev/null", code=1)
    assert re.findall(r"\w+@\w+", ONE.read("/root/prompts")) == ["admin@node2", "admin@node3"]
    report = " ".join(re.sub(r"\x1b\[[\d;]*m", "", report).split())
    for problem in (
        "node9 cannot be reached",
        "node3 is in cluster",
        "node3: hashelld not found",
        "nothing was changed",
    ):
        assert problem in report
    rule = re.search(r"on node2, add this sudo rule with visudo: (.*?: ALL)", report)
    assert rule is not None and not ONE.place(CONF).exists()
    TWO.write(RULE, f"{rule[1]}\n")


def test_nothing_is_installed_while_a_problem_remains_and_tolerated_faults_are_warnings() -> None:
    names = TWO.read("/etc/hosts")
    TWO.write("/etc/hosts", names.replace("node3", "other"))
    TWO.run("ip", "rule", "add", *BLOCK, check=True)
    report = run(f"sudo {INIT}", code=1)
    TWO.run("ip", "rule", "del", *BLOCK, check=True)
    TWO.write("/etc/hosts", names)
    VOTER.place(CONF).unlink()
    assert report.count("error:") == 1 and "warning: node2 resolves node3 to no address" in report
    assert re.findall(r"warning: (\w+) .* UDP port 5405 from (\w+)", report) == [("node1", "node2"), ("node3", "node2")]
    assert not TWO.place("/usr/bin/hashell").exists()


def test_init_continues_after_ctrl_c_during_the_installation() -> None:
    interrupt("test -e /usr/lib/hashell", TWO, signal.SIGINT)
    assert not ONE.place(CONF).exists()
    assert "warning" not in run(f"sudo {INIT}")
    assert_complete()
    for host in HOSTS:
        assert not host.run("dpkg", "--verify", "hashell", "hashelld").stdout


def test_further_package_is_supplied_once_this_host_has_it() -> None:
    program = (
        "from hashell.client.host import parse_ssh_host; from hashell.deploy.host_setup import packages; "
        "packages.install_package(print, [parse_ssh_host('node2')], 'hashell-tools')"
    )
    install = f"sudo /usr/lib/hashell/bin/python3 -c {shlex.quote(program)}"
    shutil.copy(next(packaged.repository("").glob("pool/*/hashell-tools_*.deb")), ONE.place("/home/admin"))
    refusal = ONE.run("sh", "-c", install).stderr
    remedy = re.search(r"apt-get install \S+\.deb", refusal)
    assert remedy is not None, refusal
    run(f"sudo {remedy[0]} -y")
    node = TWO.run("pgrep", "-ox", "hashelld").stdout
    run(install)
    assert "node1" in TWO.run("crm_node", "-l").stdout and TWO.run("pgrep", "-ox", "hashelld").stdout == node


def test_second_run_changes_nothing() -> None:
    state = ("sh", "-c", "stat -c '%n %y' /etc/corosync/*; pgrep -ox hashelld")
    before = [host.run(*state).stdout for host in HOSTS]
    assert "left unchanged" in run(f"sudo {INIT}")
    assert [host.run(*state).stdout for host in HOSTS] == before


def test_voter_keeps_quorum_from_the_start() -> None:
    TWO.run("systemctl", "stop", "hashelld", timeout=200, check=True)
    wait_for("two votes", lambda: count_votes() == 2)
    run("sudo hashell -w configure primitive job ocf:heartbeat:Dummy")
    assert "node1" in run("sudo hashell resource locate job")


def test_init_continues_after_sigkill_and_completes_a_half_configured_package() -> None:
    dissolve()
    VOTER.run(
        "sh", "-ec", r"sed -i '/^Package: hashelld$/,/^Status/s/ok installed/ok half-configured/' /var/lib/dpkg/status"
    )
    interrupt("systemctl is-active -q hashelld", TWO, signal.SIGKILL)
    assert not VOTER.run("dpkg", "--audit", "hashelld").stdout
    assert "continuing" in run(f"sudo {INIT}")
    assert_complete()


def test_ctrl_c_during_the_start_rolls_back_and_the_next_run_succeeds() -> None:
    dissolve()
    interrupt("systemctl is-active -q hashelld", VOTER, signal.SIGINT)
    assert not [path for host in HOSTS for path in host.place("/etc/corosync").iterdir()]
    run(f"sudo {INIT}")
    assert_complete()


@pytest.mark.parametrize(
    ("when", "outcome"),
    [(f"test -e {CONF}", "rollback incomplete"), ("systemctl is-enabled -q hashelld", "node2 is incomplete")],
    ids=["written", "started"],
)
def test_init_continues_after_a_host_was_lost(when: str, outcome: str) -> None:
    dissolve()
    assert outcome in interrupt(when, TWO, None)
    admin.switch_on(TWO)
    admin.start_enabled(TWO)
    assert "continuing" in run(f"sudo {INIT}")
    assert_complete()
