"""Failures on one embedded node are explained on another, also when the failed node and its files are gone."""

from __future__ import annotations

import json
import os
from collections.abc import Iterator
from pathlib import Path
from unittest.mock import patch

import pytest

from tests.shell.embedded_cluster import run
from tests.support.patience import WaitTimeout, wait_until

AGENT = """#!/bin/sh
state=$HA_RSCTMP/$OCF_RESOURCE_INSTANCE
case $1:$OCF_RESOURCE_INSTANCE in
meta-data:*) echo '<resource-agent name="App"><parameters><parameter name="password"/></parameters>
    <actions><action name="stop" timeout="1s"/></actions></resource-agent>';;
start:typo) echo "INFO: login with $OCF_RESKEY_password" >&2; echo 'app.conf:3: no such option' >&2; exit 1;;
start:*) touch "$state";;
stop:stuck) [ "$OCF_RESKEY_CRM_meta_on_node" != node2 ] || { echo 'volume is busy' >&2; sleep 60; }; rm -f "$state";;
monitor:*) [ -e "$state" ] || exit 7;;
esac
"""
CONFIGURATION = """
primitive fencing stonith:fence_embedded params restart=no
property stonith-enabled=true stonith-action=off no-quorum-policy=ignore
primitive typo ocf:test:App params password=hunter22
primitive follower ocf:test:App
order after Mandatory: typo follower
primitive stuck ocf:test:App op stop timeout=2s
location home stuck 100: node2
location only typo -inf: node1
"""


@pytest.fixture
def base(tmp_path: Path) -> Iterator[Path]:
    environ = {"HOME": str(tmp_path), "HASHELL_EMBEDDED_DIR": str(tmp_path / "e"), "PATH": os.environ["PATH"]}
    agent = tmp_path / "e/resource.d/test/App"
    agent.parent.mkdir(parents=True)
    agent.write_text(AGENT)
    agent.chmod(0o755)
    with patch.dict(os.environ, environ, clear=True):
        try:
            assert run("cluster", "start", "--embedded", "2").code == 0
            assert run("cluster", "wait_for_startup", "60").code == 0
            loaded = run("-F", "configure", "load", "update", "-", stdin=CONFIGURATION)
            assert loaded.code == 0, loaded.err
            yield tmp_path / "e"
        finally:
            run("cluster", "destroy", "-y")


def ask(command: str, until: str = "") -> str:
    """Return the output of a command on node1, once it contains `until`."""
    result = None

    def is_shown() -> bool:
        nonlocal result
        result = run("-N", "node1", *command.split())
        return until in result.out

    try:
        wait_until(is_shown, f"{until!r} in the output of {command}", interval=0.5)
    except WaitTimeout as error:
        error.add_note(f"{result}\n{run('-N', 'node1', 'history', 'log').out}")
        raise
    assert result.code == 0 and "hunter22" not in result.out, result
    return result.out


def test_the_cause_is_named_on_another_node(base: Path) -> None:
    why = ask("why typo", "start-failure-is-fatal")
    assert "app.conf:3" in why.splitlines()[0] and "login with ******" in why
    assert "app.conf:3" in ask("why follower").splitlines()[0]
    assert "app.conf:3" in ask("status")
    ask("resource locate stuck", "node2")

    assert run("-F", "configure", "property", "enable-acl=true").code == 0
    print(run("-N", "node1", "-F", "resource", "ban", "stuck", "node2"))  # shown if the test fails
    ask("why stuck", "now runs on node1")
    (log,) = base.glob("**/node2/log/hashell.log")
    log.unlink()
    for command in ("why stuck", "why node2"):
        cause, chain = ask(command).split("\n", 1)
        assert "within 2s" in cause and "volume is busy" in cause
        assert chain.index("was fenced") < chain.index("runs on node1") < chain.index("cluster start node2")
    assert "volume is busy" in ask("status")
    assert "stop of stuck failed" in ask("history failover")
    assert "volume is busy" not in ask("history log"), "ACLs do not cover the log"
    assert "login with" in ask("history resource typo")
    events = json.loads(ask("--output-as=json history events all"))["events"]
    assert [e["fields"]["resource"] for e in events if e["id"] == "operation.failed"] == ["typo", "stuck"]
    assert {"quorum.gained", "fencing.succeeded", "node.lost", "operation.result"} <= {e["id"] for e in events}
    steps = json.loads(ask("--output-as=json history failover"))["steps"]
    assert ("started", "stuck") in [(step["event"], step["about"]) for step in steps]
