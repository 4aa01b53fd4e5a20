"""The tools on node1 of an embedded three-node cluster."""

from __future__ import annotations

import os
import shlex
import subprocess
import sys
from collections.abc import Iterator
from unittest.mock import patch

import pytest
from lxml import etree

from hashell.cli import main
from hashell.client.sources import LiveSource, find_source
from hashell.ra.bundled_agents import TOOLS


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
