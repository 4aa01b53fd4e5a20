"""The shell and the API never take what an ACL hides for something absent, and the tools keep the data records."""

from __future__ import annotations

import io
import os
import shlex
from collections.abc import Iterator
from contextlib import redirect_stderr, redirect_stdout
from unittest.mock import patch

import pytest

from hashell import api, cli
from hashell.agenttools.__main__ import main as run_tool
from hashell.client.live_cluster import LiveCluster
from hashell.client.sources import find_source
from hashell.model.exit_codes import ExitCode
from tests.support.patience import wait_until

SETUP = """
primitive db ocf:pacemaker:Stateful op monitor interval=60s
clone dbs db meta promotable=true
primitive web ocf:pacemaker:Dummy params passwd=hunter2 fake=one
primitive idle ocf:pacemaker:Dummy meta target-role=Stopped
location home web 5: node1
role no-history write xpath:/cib deny xpath:"//lrm_resource[@id='web']"
role no-status read xpath:/cib deny tag:status
role no-settings read xpath:/cib deny ref:home deny xpath:"//nvpair[@name='fake' or @name='batch-limit']"
role no-password read xpath:/cib deny xpath:"//nvpair[@name='passwd']" deny tag:acls
role narrow deny xpath:/cib write ref:idle
acl_target owner narrow
acl_target historian no-history
acl_target auditor no-status
acl_target tenant no-settings
acl_target operator no-password
property enable-acl=true batch-limit=7
"""


@pytest.fixture(scope="module", autouse=True)
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    home = tmp_path_factory.mktemp("acls")
    (home / "setup.crm").write_text(SETUP)
    with patch.dict(os.environ, HOME=str(home), HASHELL_EMBEDDED_DIR=str(home / "embedded")):
        try:
            assert cli.main(["cluster", "start", "--embedded", "1"]) == 0
            assert cli.main(["cluster", "wait_for_startup", "60"]) == 0
            assert cli.main(["-w", "configure", "load", "update", str(home / "setup.crm")]) == 0
            os.environ["HASHELL_SETTINGS"] = find_source(node="node1").settings.to_json()
            yield
        finally:
            cli.main(["cluster", "destroy", "-y"])


def run_as(user: str, line: str) -> tuple[int, str]:
    """Run a command under a user's ACLs, to which the owner of an embedded cluster is not subject."""
    connect = LiveCluster.open
    with (
        patch.object(LiveCluster, "open", lambda source, _user="": connect(source, user)),
        redirect_stdout(io.StringIO()) as output,
        redirect_stderr(output),
    ):
        return cli.main(shlex.split(line)), output.getvalue()


@pytest.mark.parametrize(
    ("user", "line"),
    [
        *(("historian", f"resource {each}") for each in ("status", "status web", "locate", "operations", "scores")),
        *(("historian", each) for each in ("status", "status xml", "why web", "monitor --once", "simulate")),
        ("historian", "resource restart web"),
        ("historian", "resource cleanup web"),
        *(("auditor", each) for each in ("node show", "resource failcount web show node1", "site ticket show t")),
        *(("tenant", each) for each in ("why web", "resource constraints web", "resource param web show fake")),
        *(("tenant", each) for each in ("configure get_property batch-limit", "configure show home", "verify")),
        ("tenant", "node attribute node1 show rack"),
        ("operator", "resource param web show passwd"),
    ],
)
def test_a_hidden_answer_is_unknown_and_fails(user: str, line: str) -> None:
    code, text = run_as(user, line)
    assert code == ExitCode.INSUFFICIENT_PRIV and "unknown" in text
    assert not any(word in text for word in ("NOT running", "Stopped", "offline", "not set", "hunter2"))


@pytest.mark.parametrize(
    ("user", "line", "answer"),
    [
        ("operator", "status", "Stopped"),
        ("operator", "why idle", "target-role"),
        ("tenant", "resource status idle", "NOT running"),
        ("tenant", "resource status web", "node1"),
    ],
)
def test_an_answer_that_is_visible_is_given(user: str, line: str, answer: str) -> None:
    code, text = run_as(user, line)
    assert code == 0 and answer in text


def test_a_user_who_sees_one_resource_can_change_it_but_not_await_the_result() -> None:
    assert "idle" in run_as("owner", "configure show")[1]
    assert run_as("owner", "-F resource param idle set fake two")[0] == 0
    assert run_as("owner", "-F resource start idle")[0] == 0
    assert run_as("owner", "-w resource stop idle")[0] == ExitCode.INSUFFICIENT_PRIV


def test_the_api_reports_a_resource_with_hidden_history_as_unknown() -> None:
    with api.connect(user="historian") as cluster:
        status = cluster.status()
        states = {each.id: each.state for each in status.resources}
        assert status.partial and states["web"] == "Unknown" and "Promoted" in states.values()
        with pytest.raises(api.HashellError) as error:
            cluster.why("web")
        assert error.value.exit_code == ExitCode.INSUFFICIENT_PRIV


def test_replacing_a_section_of_a_live_cluster_keeps_the_list_of_current_replicas(capsys) -> None:
    def read(call: str) -> str:
        capsys.readouterr()
        run_tool(shlex.split(call))
        return capsys.readouterr().out

    wait_until(lambda: read("crm_attribute -q -n current-replicas-db") == "node1\n", timeout=60)
    older = read("cibadmin -Q -o crm_config").replace('value="node1"', 'value="node2"').replace('"7"', '"8"')
    assert run_tool(["cibadmin", "--replace", "-o", "crm_config", "-X", older]) == 0
    assert [read(f"crm_attribute -q -n {name}") for name in ("current-replicas-db", "batch-limit")] == [
        "node1\n",
        "8\n",
    ]
    assert run_tool(["crm_attribute", "-n", "current-replicas-db", "-v", "node2"]) == ExitCode.UNSAFE


def test_a_tool_changes_nothing_without_quorum_unless_it_is_forced(monkeypatch) -> None:
    async def lacks_quorum(_cluster: LiveCluster) -> bool:
        return True

    monkeypatch.setattr(LiveCluster, "lacks_quorum", lacks_quorum)
    for call in ("crm_standby -N node1 -v off", "crm_resource -r idle --meta -p priority -v 1"):
        assert run_tool(shlex.split(call)) == ExitCode.UNSAFE
        assert run_tool(shlex.split(f"{call} --force")) == 0
