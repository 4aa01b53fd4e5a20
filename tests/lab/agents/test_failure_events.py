"""Crashes are noticed at once, and harmless changes cause no failure, with real nginx, PostgreSQL and systemd.

The monitors run once an hour, so only an event can explain a further run.
"""

from __future__ import annotations

import re
import time
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from hashell.model.events import EventId
from tests.lab.harness import extras, peerlab, remotes
from tests.lab.harness.peerlab import NET, Host, wait_for
from tests.lab.harness.stalls import EventLog

ADDRESS, ADDRESS6 = f"{NET}.100", "fd00:78::100"
#: Seconds after which a watch is in place, or an event would have caused a failure.
REACTION = 1.5
AGENTS = {
    "unit": "systemd:nginx",
    "restarting": "systemd:restarting",
    "bound": "systemd:bound",
    "ocf": "ocf:heartbeat:nginx",
    "ip": f"ocf:heartbeat:IPaddr2 params ip={ADDRESS} cidr_netmask=24",
    "ip6": f"ocf:heartbeat:IPaddr2 params ip={ADDRESS6} cidr_netmask=64 nic=eth0",
    # The executor leaves this parameter to the real agent.
    "agent-ip": f"ocf:heartbeat:IPaddr2 params ip={ADDRESS} cidr_netmask=24 flush_routes=true",
    "pgsql": "ocf:heartbeat:pgsql params pgctl=/usr/lib/postgresql/17/bin/pg_ctl pgdata=/var/lib/postgresql/17/main "
    "config=/etc/postgresql/17/main/postgresql.conf socketdir=/run/postgresql",
}
MASTER = "$(cat /run/nginx.pid)"
CRASH = f"kill -KILL {MASTER} $(pgrep -P {MASTER})"
UPGRADE = f"old={MASTER}; kill -USR2 $old; sleep 1; kill -QUIT $old; while [ -d /proc/$old ]; do sleep 0.1; done"
WORKER_CRASH = f"kill -KILL $(pgrep -P {MASTER})"
POSTMASTER = "$(head -1 /var/lib/postgresql/17/main/postmaster.pid)"
RESTARTING = "[Service]\nExecStart=sleep 1000\nRestart=always\nRestartSec=1\n"


class Node:
    """A cluster of one node with systemd, which runs one resource at a time on `target`."""

    def __init__(self, host: Host) -> None:
        self.host = self.target = host

    def hashell(self, *words: str) -> str:
        return self.host.run("hashell", "-F", *words, timeout=120, check=True).stdout

    def shell(self, command: str) -> str:
        return self.target.run("sh", "-ec", command, check=True).stdout

    @contextmanager
    def running(self, agent: str) -> Iterator[None]:
        events = self._open_log()
        location = f"location home r resource-discovery=exclusive inf: {self.target.name}"
        self.host.write("/root/r.crm", f"primitive r {AGENTS[agent]} op monitor interval=1h timeout=100s\n{location}\n")
        self.hashell("--accept-risk=unfenced-data", "configure", "load", "update", "/root/r.crm")
        try:
            self.wait_until_watched(events)
            yield
        finally:
            self.hashell("-w", "resource", "stop", "r")
            self.hashell("-w", "resource", "cleanup", "r")
            self.hashell("-w", "configure", "delete", "home", "r")

    def wait_until_watched(self, events: EventLog) -> None:
        wait_for("a successful monitor", lambda: "ok" in self._list_outcomes(events), 60, 0.05)
        time.sleep(REACTION)

    def expect_failure(self, command: str) -> float:
        """Run a command, wait for the failed monitor and the recovery, and return the seconds until the former."""
        events, began = self._open_log(), time.monotonic()
        self.shell(command)
        wait_for("a failed monitor", lambda: "failed" in self._list_outcomes(events), 30, 0.02)
        seconds = time.monotonic() - began
        print(f"noticed after {seconds:.2f} s: {command}")
        assert events.find(EventId.MONITOR_TRIGGERED, self.target)
        self.wait_until_watched(events)
        return seconds

    def expect_no_failure(self, command: str) -> None:
        events = self._open_log()
        self.shell(command)
        time.sleep(REACTION)
        assert not events.find(EventId.OPERATION_RESULT, self.target), command

    def _open_log(self) -> EventLog:
        return EventLog({self.host, self.target})

    def _list_outcomes(self, events: EventLog) -> list[str]:
        results = events.find(EventId.OPERATION_RESULT, self.target)
        return [event["outcome"] for event in results if (event["resource"], event["interval_ms"]) == ("r", "3600000")]


@pytest.fixture(scope="module")
def node(lab: None) -> Node:
    host = Host(1)
    peerlab.make_ours_with_systemd(host, 1, image=extras.server_image("postgresql"))
    remotes.give_key(host)
    host.write("/etc/systemd/system/restarting.service", RESTARTING)
    host.start_unit("systemd-user-sessions")  # for `su`
    host.start_unit("hashelld")
    node = Node(host)
    node.hashell("cluster", "wait_for_startup", "120")
    node.hashell("configure", "property", "stonith-enabled=false", "load-threshold=1000%")
    return node


def test_unit_survives_harmless_changes_and_its_crash_is_noticed(node: Node) -> None:
    with node.running("unit"):
        for verb in ("reload nginx", "restart nginx", "daemon-reload", "daemon-reexec"):
            node.expect_no_failure(f"systemctl {verb}")
        node.expect_no_failure(WORKER_CRASH)
        node.expect_no_failure(UPGRADE)
        node.expect_failure(f"kill -KILL {MASTER}")
        node.expect_failure(f"kill -TERM {MASTER}")
        node.expect_no_failure("systemctl stop nginx; sleep 1; systemctl start nginx")


def test_restart_by_systemd_is_no_failure(node: Node) -> None:
    node.host.start_unit("restarting")  # A unit that the cluster starts gets Restart=no.
    with node.running("restarting"):
        node.expect_no_failure("systemctl kill -s KILL restarting; sleep 1")
        assert node.shell("systemctl show --value -p NRestarts restarting").strip() == "1"


@pytest.mark.parametrize(("ordering", "restart"), [("After=base.service", "no"), ("", "no"), ("", "always")])
def test_death_of_a_bound_dependency_is_noticed_but_not_its_stop(node: Node, ordering: str, restart: str) -> None:
    service = "[Service]\nExecStart=sleep 1000\n"
    node.host.write("/etc/systemd/system/base.service", f"{service}Restart={restart}\nRestartSec=5\n")
    node.host.write("/etc/systemd/system/bound.service", f"[Unit]\nBindsTo=base.service\n{ordering}\n{service}")
    node.shell("systemctl daemon-reload; systemctl reset-failed")
    with node.running("bound"):
        node.expect_no_failure("systemctl restart base")
        node.expect_failure("systemctl kill -s KILL base")
        node.expect_failure("systemctl kill -s TERM base")
        node.expect_no_failure("systemctl stop base; sleep 1; systemctl start bound")


def test_ocf_nginx_survives_harmless_changes_and_its_crash_is_noticed(node: Node) -> None:
    with node.running("ocf"):
        for command in ("nginx -s reload", WORKER_CRASH, UPGRADE):
            node.expect_no_failure(command)
        node.expect_failure(CRASH)
        assert re.search(r"process \d+ \(nginx\) exited", node.hashell("why", "r"))
        assert re.search(r"process \d+ \(nginx\) exited", node.hashell("history", "resource", "r"))


def test_daemon_is_watched_after_an_executor_restart_and_after_a_start_by_hand(node: Node) -> None:
    node.shell("nginx")
    with node.running("ocf"):
        node.expect_failure(CRASH)
        events = EventLog([node.host])
        node.shell("kill -KILL $(pgrep -x hashelld-lrmd)")
        node.wait_until_watched(events)
        node.expect_failure(CRASH)


@pytest.mark.parametrize(
    ("agent", "address"), [("ip", f"{ADDRESS}/24"), ("agent-ip", f"{ADDRESS}/24"), ("ip6", f"{ADDRESS6}/64")]
)
def test_removed_address_is_noticed(node: Node, agent: str, address: str) -> None:
    with node.running(agent):
        node.expect_no_failure(f"ip address add {NET}.101/24 dev eth0; ip address del {NET}.101/24 dev eth0")
        node.expect_failure(f"ip address del {address} dev eth0")


@pytest.mark.parametrize(
    ("change", "undo"),
    [
        ("resource unmanage r", "resource manage r"),
        ("resource maintenance r on", "resource maintenance r off"),
        ("resource meta r set monitor-on-event false", "resource meta r delete monitor-on-event"),
    ],
)
def test_setting_takes_effect_at_once_and_restarts_nothing(node: Node, change: str, undo: str) -> None:
    with node.running("ocf"):
        node.expect_no_failure(f"hashell -F {change}; {CRASH}; sleep 1; nginx")
        node.hashell(*undo.split())


def test_killed_postmaster_is_noticed_within_a_second(node: Node) -> None:
    with node.running("pgsql"):
        node.expect_no_failure(f"kill -HUP {POSTMASTER}; kill -TERM $(pgrep -f 'autovacuum launche[r]')")
        assert node.expect_failure(f"kill -KILL {POSTMASTER}") < 1
        pg_ctl = "/usr/lib/postgresql/17/bin/pg_ctl -D /var/lib/postgresql/17/main -l /dev/null"
        node.expect_no_failure(f"cd /; runuser -u postgres -- {pg_ctl} restart")


def test_crash_on_a_remote_node_is_noticed(node: Node) -> None:
    remote = Host(2)
    peerlab.make_ours(remote, 1)
    remotes.give_key(remote)
    remote.write("/var/log/hashell/hashell.log", "")
    remote.run("sh", "-c", "PCMK_logfile=/var/log/hashell/hashell.log setsid hashell-remoted >/dev/null 2>&1 &")
    node.hashell("-w", "configure", "primitive", remote.name, "ocf:pacemaker:remote", "params", f"server={NET}.2")
    cluster = Node(node.host)
    cluster.target = remote
    with cluster.running("ocf"):
        cluster.expect_failure(CRASH)


def test_no_monitor_is_brought_forward_while_the_host_shuts_down(node: Node) -> None:
    # A slow unit keeps the shutdown from reaching hashelld.
    slow = "[Unit]\nAfter=hashelld.service\n[Service]\nExecStart=sleep 1000\nExecStop=sleep 1000\nTimeoutStopSec=1000\n"
    node.host.write("/etc/systemd/system/slow.service", slow)
    node.host.write("/etc/systemd/system/end.target", "[Unit]\nDefaultDependencies=no\nRequires=shutdown.target\n")
    node.host.start_unit("slow")
    with node.running("ocf"):
        node.expect_no_failure(f"systemctl start --no-block end.target; {CRASH}")
