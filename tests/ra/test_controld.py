"""The safety checks of the bundled controld agent, with a fake sysfs, daemon and cluster tools."""

from __future__ import annotations

import os
import secrets
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from hashell.ra.bundled_agents import TOOLS

AGENT = TOOLS.parents[1] / "ra/agents/pacemaker/controld"
OK, ERROR, MISCONFIGURED, NOT_RUNNING = 0, 1, 6, 7
ADDRESSES = "kernel/config/dlm/cluster/comms/1/addr_list"


class Node:
    """Each cluster option, and the output of dlm_tool, is a file in `root`."""

    def __init__(self, root: Path) -> None:
        self.root = root
        self.daemon = f"dlm{secrets.token_hex(4)}"
        self.write(ADDRESSES, "")
        self.write("status", "stateful_merge_wait=0 ")
        self.install("dlm_tool", "cat status")
        self.install("crm_attribute", 'cat "$4" 2>/dev/null || echo "$8"')
        self.install("crm_node", "echo alpha")
        self.install("stonith_admin", 'echo "$1 $2" >fenced')
        self.install_daemon(delay=0)

    def write(self, name: str, text: str) -> Path:
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def install(self, name: str, script: str) -> None:
        self.write(name, f"#!/bin/sh\n{script}\n").chmod(0o755)

    def install_daemon(self, delay: float) -> None:
        serve = f"sleep {delay}; echo 192.0.2.1 >{ADDRESSES}; while [ -e status ]; do sleep 0.2; done"
        self.install(self.daemon, f"command -v dlm_stonith >helper; ({serve}) >/dev/null 2>&1 &")

    def run(self, action: str, **parameters: str) -> subprocess.CompletedProcess[str]:
        environment = {f"OCF_RESKEY_{name}": value for name, value in {"daemon": self.daemon, **parameters}.items()}
        environment |= {"PATH": f"{self.root}:{os.defpath}", "HASHELL_SYSFS": str(self.root)}
        return subprocess.run([AGENT, action], cwd=self.root, env=environment, capture_output=True, text=True)

    def is_fenced(self) -> bool:
        path = self.root / "fenced"
        return path.exists() and path.read_text() == "--reboot alpha\n"


@pytest.fixture
def node(tmp_path: Path) -> Iterator[Node]:
    yield Node(tmp_path)
    (tmp_path / "status").unlink()  # ends the daemon


@pytest.mark.parametrize(
    ("options", "code"),
    [
        ({}, OK),
        ({"stonith-enabled": "false"}, MISCONFIGURED),
        ({"fencing-enabled": "Off"}, MISCONFIGURED),
        ({"fencing-enabled": "false", "stonith-enabled": "true"}, MISCONFIGURED),
        ({"fencing-enabled": "yes", "stonith-enabled": "false"}, OK),
    ],
)
def test_start_requires_fencing(node, options, code):
    for name, value in options.items():
        node.write(name, value)
    assert node.run("start").returncode == code
    assert node.run("start", allow_stonith_disabled="true").returncode == OK


@pytest.mark.parametrize(
    ("newer", "older", "code"), [("true", "", OK), ("true", "false", OK), ("false", "true", MISCONFIGURED)]
)
def test_allow_fencing_disabled_overrides_the_older_parameter(node, newer, older, code):
    node.write("stonith-enabled", "false")
    assert node.run("start", allow_fencing_disabled=newer, allow_stonith_disabled=older).returncode == code


def test_unreadable_option_fails_the_start_on_this_node_only(node):
    node.install("crm_attribute", "exit 102")
    assert node.run("start").returncode == ERROR


def test_unique_clone_is_refused(node):
    assert node.run("start", CRM_meta_globally_unique="true").returncode == MISCONFIGURED


@pytest.mark.parametrize("policy", ["stop", "freeze", "Freeze"])
def test_start_warns_unless_the_policy_is_freeze(node, policy):
    node.write("no-quorum-policy", policy)
    assert ("no-quorum-policy" in node.run("start").stderr) == (policy == "stop")


def test_start_waits_until_the_kernel_has_the_addresses(node):
    node.install_daemon(delay=1.5)
    assert node.run("start").returncode == OK
    assert (node.root / ADDRESSES).read_text()


def test_start_fails_if_the_daemon_exits(node):
    node.install(node.daemon, "exit 0")
    assert node.run("start").returncode == ERROR


def test_daemon_gets_the_bundled_fence_helper(node):
    node.install("dlm_stonith", "exit 1")
    node.run("start")
    assert (TOOLS / "dlm_stonith").samefile((node.root / "helper").read_text().strip())


@pytest.mark.parametrize("action", ["monitor", "start"])
def test_lockspace_without_a_daemon_fences_the_node(node, action):
    assert (node.run("monitor").returncode, node.is_fenced()) == (NOT_RUNNING, False)
    node.write("kernel/dlm/data/id", "1")
    assert (node.run(action).returncode, node.is_fenced()) == (ERROR, True)


@pytest.mark.parametrize("in_use", [False, True])
def test_stateful_merge_fails_and_fences_a_node_with_lockspaces(node, in_use):
    node.run("start")
    if in_use:
        node.write("kernel/dlm/data/id", "1")
    assert (node.run("monitor").returncode, node.is_fenced()) == (OK, False)
    node.write("status", "stateful_merge_wait=1 ")
    assert (node.run("monitor").returncode, node.is_fenced()) == (ERROR, in_use)
