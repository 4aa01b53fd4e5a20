"""A running cluster refuses each unsafe setting, reports those that it has, and can run as a minority."""

from __future__ import annotations

import json
import subprocess
from collections.abc import Iterator
from unittest.mock import Mock

import pytest

from hashell.shell.commands.cluster import setup
from tests.grammar.constraint_text.constraints import configured
from tests.operations.refusals import (
    DATABASE,
    assert_request_is_refused,
    assert_script_is_refused,
    install_database,
    run_script,
)
from tests.server.harness import HASHELL, Site, served_cluster
from tests.support.patience import wait_until

CONFIGURATION = "primitive web ocf:pacemaker:Dummy"
DEVICE = "primitive one stonith:fence_embedded meta target-role=Stopped params plug=node1"
GUEST = "primitive vm ocf:test:VirtualDomain meta target-role=Stopped\nclone vms vm"
TWINS = "\n".join(f"primitive {name} ocf:test:VirtualDomain params config=/vm.xml" for name in ("vm", "copy"))
AGENT = """#!/bin/sh
test "$1" = meta-data || exit 7
echo '<resource-agent name="VirtualDomain"><parameters><parameter name="config"/></parameters></resource-agent>'
"""


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    """Provide three nodes, two of which the last test stops."""
    with served_cluster(tmp_path_factory.mktemp("site"), 3, CONFIGURATION) as running:
        agent = running.cluster.base / "resource.d/test/VirtualDomain"
        agent.parent.mkdir()
        agent.write_text(AGENT)
        agent.chmod(0o755)
        install_database(running)
        running.load(DATABASE)
        yield running


@pytest.mark.parametrize(
    ("text", "risk"),
    [
        (GUEST, "unsafe-clone"),
        (TWINS, "duplicate-resource"),
        ("op_defaults on-fail=ignore", "ignored-stop-failure"),
        (DEVICE, "no-host-list"),
        (f'{DEVICE} pcmk_host_list="node1 node2"', "same-fence-target"),
        ("property no-quorum-policy=ignore", "ignored-quorum"),
        ("property startup-fencing=false", "no-startup-fencing"),
        ("property stonith-watchdog-timeout=1s", "unsafe-timing"),
    ],
    ids=lambda value: value.split()[0],
)
def test_script_and_http_are_refused(site: Site, text: str, risk: str) -> None:
    assert_script_is_refused(site, f"configure\n{text}\ncommit force\n", risk)
    assert_request_is_refused(site, "/v1", {"text": text}, risk)


def test_wizard_refuses_one_controller_for_two_nodes(site: Site) -> None:
    controllers = 'controllers="node1=127.0.0.1 node2=127.0.0.1 node3=127.0.0.3"'
    assert_script_is_refused(site, f"script run fencing-ipmi username=a password=b {controllers}", "same-fence-target")


def test_accepted_risk_fails_health_and_blocks_no_other_change(site: Site) -> None:
    assert run_script(site, f"configure\n{DEVICE}\ncommit --accept-risk no-host-list\n").returncode == 0
    words = [*HASHELL, "--output-as=json", "cluster", "health"]
    done = subprocess.run(words, env=site.environment, capture_output=True, text=True)
    assert done.returncode != 0
    assert ("no-host-list", "problem") in [(each["id"], each["state"]) for each in json.loads(done.stdout)["checks"]]
    site.shell("configure", "rename", "one", "renamed")
    site.shell("-F", "configure", "delete", "renamed")


def test_join_is_refused_if_a_device_would_fence_the_first_node_for_the_new_one(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(setup, "fetch_cib", lambda contact: configured(f"node 1: first\n{DEVICE}").root)
    setup._confirm_further_node(session := Mock(), Mock())
    assert [risk.hazard for risk in session.confirm_risks.call_args.args[0]] == ["no-host-list"]


def test_minority_runs_after_unblock_until_the_others_return(site: Site) -> None:
    def read_votes() -> dict[str, int]:
        return json.loads(site.shell("--output-as=json", "corosync", "status"))["votes"]

    site.shell("-y", "cluster", "stop", "node2", "node3")
    assert run_script(site, "cluster unblock").returncode != 0
    assert read_votes()["expected"] == 3
    site.shell("-y", "cluster", "unblock", "--confirm-down")
    assert "node1" in site.shell("resource", "locate", "web")
    site.shell("-w", "configure", "primitive", "added", "ocf:pacemaker:Dummy")
    for node in ("node2", "node3"):
        site.shell("cluster", "start", node)
    wait_until(lambda: read_votes()["total"] == 3)
    assert (read_votes()["expected"], read_votes()["quorum"]) == (3, 2)
    assert "added" in site.shell("configure", "show")
