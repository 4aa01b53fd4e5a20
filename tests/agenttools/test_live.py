"""The tools on node1 of an embedded three-node cluster."""

from __future__ import annotations

import os
import shlex
import signal
import subprocess
import sys
from collections.abc import Iterator
from unittest.mock import patch

import pytest
from lxml import etree

from hashell import api
from hashell.cli import main
from hashell.client.sources import LiveSource, find_source
from hashell.ra.bundled_agents import TOOLS
from tests.support.patience import wait_until


@pytest.fixture(scope="module", autouse=True)
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    home = tmp_path_factory.mktemp("tools")
    with patch.dict(os.environ, HOME=str(home), HASHELL_EMBEDDED_DIR=str(home / "embedded")):
        try:
            assert main(["cluster", "start", "--embedded", "3"]) == 0
            assert main(["cluster", "wait_for_startup", "60"]) == 0
            source = find_source(node="node1")
            assert isinstance(source, LiveSource)
            os.environ.update(HASHELL_SETTINGS=source.settings.to_json(), HASHELL_PYTHON=sys.executable)
            run("crm_resource --wait -T 60")
            yield
        finally:
            main(["cluster", "destroy", "-y"])


def run(call: str, code: int = 0) -> str:
    tool, *words = shlex.split(call)
    done = subprocess.run([TOOLS / tool, *words], capture_output=True, text=True)
    assert done.returncode == code and "Traceback" not in done.stderr, done.stderr
    return done.stdout


def test_node_names_are_case_insensitive() -> None:
    run("crm_attribute -N NODE2 -l reboot -n lsn -v 7 --wait cluster")
    assert run("attrd_updater -n lsn -QA") == 'name="lsn" host="node2" value="7"\n'
    assert run("crm_attribute -N Node2 -l reboot -n lsn -Gq") == "7\n"
    assert run("crmadmin -S NODE2").startswith("Controller on node2 ")
    run("crm_attribute -N node9 -l reboot -n lsn -v 7", 105)


def test_tools_read_the_cluster_of_their_node() -> None:
    assert run("crm_node -l -p -VVV") == "node1 node2 node3\n"
    assert run("corosync-cmapctl totem.cluster_name") == "totem.cluster_name (str) = embedded\n"
    assert "1 node1 (local)\n" in run("corosync-quorumtool -s")
    assert "Online: [ node1 node2 node3 ]" in run("crm_simulate -LS")
    assert run("stonith_admin -l node1") == "fencing\n1 fence device found\n"


def test_restart_honours_its_node_and_timeout() -> None:
    def read_start() -> etree._Element:
        return etree.XML(run("cibadmin -Q")).find(".//lrm_rsc_op[@operation_key='job_start_0']")

    assert main(["-w", "configure", "primitive", "job", "ocf:hashell:Dummy"]) == 0
    before = read_start()
    node = before.get("on_node")
    run(f"crm_resource --restart -r job --node {'node2' if node == 'node1' else 'node1'}", 105)
    run(f"crm_resource --restart -r job --node {node} --timeout 100")
    assert read_start().get("transition-key") != before.get("transition-key")

    assert main(["resource", "param", "job", "set", "op_sleep", "3"]) == 0
    run("crm_resource --restart -r job --timeout 2", 124)
    assert "target-role" not in run("cibadmin -Q -o resources")
    assert main(["-w", "resource", "param", "job", "delete", "op_sleep"]) == 0


def _read_starts(name: str) -> dict[str, str]:
    """Return the transition key of the latest start of a resource, for each node where it runs."""
    starts = etree.XML(run("cibadmin -Q")).iterfind(f".//lrm_rsc_op[@operation_key='{name}_start_0']")
    return {each.get("on_node"): each.get("transition-key") for each in starts}


def _define_clone(name: str) -> None:
    assert main(["configure", "primitive", name, "ocf:hashell:Dummy", "meta", "target-role=Stopped"]) == 0
    assert main(["configure", "clone", f"{name}s", name]) == 0
    assert main(["-w", "-y", "resource", "start", f"{name}s"]) == 0


@pytest.mark.parametrize("subject", ["web", "proxys"])
def test_restart_of_one_instance_leaves_the_others_and_the_constraints(subject: str) -> None:
    name = subject.removesuffix("s")
    _define_clone(name)
    run(f"crm_resource --ban -r {subject} -N node2 --promoted")
    before, constraints = _read_starts(name), run("cibadmin -Q -o constraints")
    run(f"crm_resource --restart -r {subject} -N node2")
    after = _read_starts(name)
    assert len(after) == 3 and [node for node in after if after[node] != before[node]] == ["node2"]
    assert run("cibadmin -Q -o constraints") == constraints


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_interrupted_restart_of_an_instance_leaves_no_ban(number: signal.Signals) -> None:
    name = number.name.lower()
    _define_clone(name)
    assert main(["-w", "resource", "param", name, "set", "op_sleep=3"]) == 0
    constraints = run("cibadmin -Q -o constraints")
    command = [TOOLS / "crm_resource", "--restart", "-r", f"{name}s", "-N", "node3"]
    with subprocess.Popen(["env", "--default-signal", *command]) as restart:
        wait_until(lambda: run("cibadmin -Q -o constraints") != constraints)
        restart.send_signal(number)
    assert restart.returncode != 0
    assert run("cibadmin -Q -o constraints") == constraints
    run("crm_resource --wait -T 60")
    assert len(_read_starts(name)) == 3


def test_instance_that_moves_in_its_restart_is_reported_as_running(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["configure", "primitive", "pair", "ocf:hashell:Dummy", "meta", "target-role=Stopped"]) == 0
    assert main(["configure", "clone", "pairs", "pair", "meta", "clone-max=2", "resource-stickiness=100"]) == 0
    assert main(["-w", "-y", "resource", "start", "pairs"]) == 0
    before = _read_starts("pair")
    [spare] = {"node1", "node2", "node3"} - {*before}
    capsys.readouterr()
    assert main(["resource", "restart", "pairs", "--node", min(before)]) == 0
    assert f"restarted pairs on {spare}" in capsys.readouterr().out


def test_restart_of_the_promoted_instance_leaves_one_primary(capsys: pytest.CaptureFixture[str]) -> None:
    monitors = ["op", "monitor", "interval=10s", "role=Promoted", "op", "monitor", "interval=11s", "role=Unpromoted"]
    assert (
        main(["configure", "primitive", "db", "ocf:pacemaker:Stateful", *monitors, "meta", "target-role=Stopped"]) == 0
    )
    assert main(["configure", "clone", "dbs", "db", "meta", "promotable=true"]) == 0
    assert main(["-w", "-y", "resource", "start", "dbs"]) == 0

    def list_primaries() -> list[str]:
        return etree.XML(run("crm_mon --output-as=xml")).xpath("//resource[@id='db'][@role='Promoted']/node/@name")

    [primary] = wait_until(list_primaries)
    assert main(["-w", "resource", "restart", "dbs", "--node", primary]) == 0
    assert (f"now promoted on {list_primaries()[0]}" in capsys.readouterr().out) is (list_primaries() != [primary])
    assert len(list_primaries()) == 1 and run("crm_resource -W -r dbs").count("is running on") == 3


def test_plan_of_an_instance_restart_names_only_that_instance() -> None:
    _define_clone("cache")
    with api.connect() as connection:
        plan = connection.plan_action("restart", "caches", "node2")
    assert [(step.action, step.node) for step in plan.steps] == [("stop", "node2"), ("start", "node2")]
    assert not plan.changes


def test_restart_with_a_wrong_node_or_no_clone_changes_nothing() -> None:
    _define_clone("dns")
    assert main(["-w", "resource", "ban", "dnss", "node1"]) == 0
    assert main(["-w", "configure", "primitive", "single", "ocf:hashell:Dummy"]) == 0
    [place] = _read_starts("single")
    before = run("cibadmin -Q -o configuration"), _read_starts("dns"), _read_starts("single")
    for name, node in (("dnss", "node1"), ("dnss", "node9"), ("dnss", ""), ("single", place)):
        assert main(["resource", "restart", name, f"--node={node}"]) == 1
    assert (run("cibadmin -Q -o configuration"), _read_starts("dns"), _read_starts("single")) == before


def test_online_node_cannot_be_confirmed_as_fenced() -> None:
    run("stonith_admin --confirm NODE2", 1)
    assert "never" in run("stonith_admin --last node2")


def test_fenced_node_is_in_the_history_and_does_not_reply() -> None:
    run("stonith_admin --tolerance 5s --tag drbd --fence NODE3")
    history = etree.XML(run("stonith_admin -H '*' --output-as xml"))
    assert history.xpath("//fence_event[@target='node3'][@action='off'][contains(@client, 'drbd')]/@status") == [
        "success"
    ]
    assert run("crmadmin -t 500ms -S node3", 113) == ""
