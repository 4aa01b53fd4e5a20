"""`cluster stop` and `cluster restart` move nothing needlessly, wait for slow stops, and show what they wait for."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

import pytest

from tests.lab.deploy.commands import online, runs, shell
from tests.lab.harness import admin, peerlab
from tests.lab.harness.peerlab import Host
from tests.support.terminal import Terminal

NODES = ("node1", "node2", "node3")
_ACTIONS = "/var/tmp/actions"
_DELAY = "/var/tmp/stop-delay"
_AGENT_PATH = "/usr/lib/ocf/resource.d/test/Recorder"
_AGENT = f"""#!/bin/sh
state=/run/recorder-$OCF_RESOURCE_INSTANCE
case $1 in
meta-data) echo '<resource-agent name="Recorder"><parameters/><actions><action name="start" timeout="20s"/>
<action name="stop" timeout="20s"/><action name="monitor" timeout="20s"/></actions></resource-agent>' ;;
monitor) [ -e $state ] || exit 7 ;;
start) echo start >>{_ACTIONS}; touch $state ;;
stop) echo stop >>{_ACTIONS}; sleep $(cat {_DELAY}); rm -f $state ;;
esac
"""


@pytest.fixture(scope="module")
def hosts(lab: None) -> list[Host]:
    """Three nodes with a group whose members, `first` and `last`, prefer node1."""
    hosts = admin.boot(3)
    for host in hosts:
        host.run("mkdir", "-p", str(Path(_AGENT_PATH).parent), check=True)
        host.write(_AGENT_PATH, _AGENT)
        host.write(_DELAY, "0")
        host.run("chmod", "755", _AGENT_PATH, check=True)
    shell(hosts[0], "cluster", "init", "-y", "-N", "node2", "-N", "node3")
    hosts[0].write(
        "/root/group.crm",
        "property stonith-enabled=false\nprimitive first ocf:test:Recorder op stop timeout=300s\n"
        "primitive last ocf:test:Recorder op stop timeout=300s\ngroup g first last\nlocation home g 10000: node1\n",
    )
    shell(hosts[0], "-y", "configure", "load", "update", "/root/group.crm")
    settle(hosts)
    return hosts


def settle(hosts: list[Host]) -> None:
    online(hosts[0], *NODES)
    shell(hosts[0], "-w", "resource", "start", "g")
    assert "node1" in shell(hosts[0], "resource", "locate", "last")
    for host in hosts:
        host.write(_ACTIONS, "")


@contextmanager
def at_terminal(host: Host, *words: str) -> Iterator[Terminal]:
    # If Ctrl-C ended nsenter, the terminal would hang up before hashell could report.
    enter = ["env", "--ignore-signal=INT", str(peerlab.PEERLAB), "run", str(host.number)]
    command = [*enter, "env", "--default-signal=INT", "hashell", *words]
    with closing(Terminal(command, os.environ, Path("/"))) as terminal:
        yield terminal


def test_stopping_all_nodes_starts_nothing(hosts: list[Host]) -> None:
    shell(hosts[0], "cluster", "stop", "--all")
    assert [host.read(_ACTIONS).split() for host in hosts] == [["stop", "stop"], [], []]
    assert not any(map(runs, hosts))
    shell(hosts[0], "cluster", "start", "--all")
    settle(hosts)


def test_restarting_all_nodes_leaves_none_in_standby(hosts: list[Host]) -> None:
    shell(hosts[0], "cluster", "restart", "-y", "--all")
    settle(hosts)
    assert "standby" not in shell(hosts[0], "status")


def test_a_blocked_stop_is_announced_and_an_interrupted_restart_can_be_completed(hosts: list[Host]) -> None:
    one, two, _ = hosts
    shell(one, "-w", "resource", "unmanage", "last")
    with at_terminal(one, "cluster", "restart", "-y") as terminal:
        for text in ("does not manage last", "waiting for the cluster to stop", "does not manage last"):
            terminal.expect(text)
        terminal.send("\x03")
        terminal.expect("continues to shut down")
    shell(two, "resource", "manage", "last")
    shell(one, "cluster", "restart", "-y")
    settle(hosts)


def test_a_restart_waits_for_a_stop_that_takes_over_three_minutes(hosts: list[Host]) -> None:
    one = hosts[0]
    shell(one, "-w", "resource", "stop", "last")
    one.write(_DELAY, "185")
    with at_terminal(one, "cluster", "restart", "-y") as terminal:
        terminal.expect("stop of first on node1")
        assert terminal.end(300) == 0
    online(one, *NODES)
