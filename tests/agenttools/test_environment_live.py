"""Every tool honours CIB_file, CIB_shadow and CIB_user, or refuses to change an embedded cluster."""

from __future__ import annotations

import io
import os
import shlex
import tarfile
from collections.abc import Iterator
from contextlib import redirect_stdout
from pathlib import Path
from types import ModuleType
from unittest.mock import patch

import pytest

from hashell import cli
from hashell.agenttools.__main__ import main
from hashell.client.sources import LiveSource, find_source
from hashell.ra.bundled_agents import TOOLS

SETUP = """
primitive db ocf:pacemaker:Stateful op monitor interval=60s
clone dbs db meta promotable=true
primitive web ocf:pacemaker:Dummy
role reader read xpath:/cib
role writer write xpath:/cib
acl_target guest reader
acl_target admin writer
property enable-acl=true
"""
READ_ONLY = {"crm_diff", "crm_mon", "crm_node", "crmadmin", "pacemakerd", "ping_hosts"}
READ_ONLY |= {"crm_error", "crm_rule", "crm_verify", "iso8601"}
CIB_EDITS = [
    """cibadmin -M -X '<primitive id="web" description="changed"/>'""",
    "crm_attribute -n batch-limit -v 7",
    "crm_attribute -n fencing-timeout -v 77",
    "crm_master -r web -N node1 -v 7",
    "crm_resource -r web --meta -p priority -v 7",
    "crm_resource -r web --ban -N node2",
    "crm_ticket -t site --grant --force",
    "crm_ticket -t site --standby",
    "crm_resource -r web --element -p description -v other",
    "crm_standby -N node2 -v off",
]
FILE_EDITS = [
    *CIB_EDITS,
    "crm_attribute -N node1 -l reboot -n rack -v 7",
    "crm_master -r web -N node1 -l reboot -v 7",
    "crm_simulate --live-check --in-place --ticket-grant other",
]
COMMIT = "crm_shadow --force --commit draft"
HANDLER = "drbd_fence_peer --unfence"
DAEMON_REQUESTS = [
    *(f"attrd_updater -n rack {change}" for change in ("-U 7", "-B 7 -d 1", "-Y -d 1", "-D", "-R")),
    *(f"crm_resource -r web --{change}" for change in ("cleanup", "refresh", "fail", "restart", "force-stop")),
    "set_attributes",
    "cibsecret set web passwd 7",
    "corosync-cfgtool -R",
    "corosync-cmapctl -s quorum.cancel_wait_for_all u8 1",
    "crm_failcount -D -r web -N node1",
    "crm_node --force --remove node3",
    "crm_report -f 1H",
    "corosync-quorumtool -e 2",
    *(f"stonith_admin {change} node2" for change in ("--cleanup -H", "-U", "-C", "-B", "-F")),
    "dlm_stonith -n 2",
]


@pytest.fixture(scope="module", autouse=True)
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    home = tmp_path_factory.mktemp("tools")
    (home / "setup.crm").write_text(SETUP)
    with patch.dict(os.environ, HOME=str(home), HASHELL_EMBEDDED_DIR=str(home / "embedded"), CIB_shadow_dir=str(home)):
        try:
            with patch.dict(os.environ, CIB_user="guest"):
                assert cli.main(["cluster", "start", "--embedded", "2"]) == 0
            assert cli.main(["cluster", "wait_for_startup", "60"]) == 0
            assert cli.main(["-w", "configure", "load", "update", str(home / "setup.crm")]) == 0
            source = find_source(node="node1")
            assert isinstance(source, LiveSource)
            os.environ["HASHELL_SETTINGS"] = source.settings.to_json()
            yield
        finally:
            cli.main(["cluster", "destroy", "-y"])


def run(call: str, **variables: str) -> tuple[int, str]:
    with (
        patch.dict(os.environ, variables),
        patch("sys.stdin", io.StringIO("rack 7\n")),
        patch("os.execve", side_effect=AssertionError("the tool started another program")),
        redirect_stdout(io.StringIO()) as output,
    ):
        return main(shlex.split(call)), output.getvalue()


def read_live() -> list[str]:
    """Return everything that the tested calls could change, without the bookkeeping of the daemons."""
    parts = ("//configuration", "//tickets", "//lrm_resource[@id='web']", "//nvpair[@value='7']")
    return [run("stonith_admin -H '*'")[1], *(run(f'cibadmin -Q -A "{part}"')[1] for part in parts)]


@pytest.fixture
def copy() -> Path:
    path = Path.home() / "shadow.copy"
    path.write_text(run("cibadmin -Q")[1])
    return path


def test_every_tool_is_covered() -> None:
    assert READ_ONLY | {call.split()[0] for call in FILE_EDITS + DAEMON_REQUESTS + [HANDLER, COMMIT]} == set(
        os.listdir(TOOLS)
    )


def test_handler_of_drbd_refuses_a_copy_and_a_restricted_user(copy: Path) -> None:
    # Without a refusal, this call succeeds, because there is no constraint to remove.
    assert run(HANDLER, DRBD_RESOURCE="r0")[0] == 0
    assert run(HANDLER, DRBD_RESOURCE="r0", CIB_file=str(copy))[0] == 1
    assert run(HANDLER, DRBD_RESOURCE="r0", CIB_user="guest")[0] == 1


def test_tool_without_a_declaration_is_refused(copy: Path) -> None:
    with patch.dict("sys.modules", {"hashell.agenttools.crm_node": ModuleType("new")}):
        assert run("crm_node", CIB_file=str(copy))[0] == 64
        assert run("crm_node", CIB_user="guest")[0] == 4


def test_agents_do_not_inherit_the_variables() -> None:
    assert "Promoted" in run("crm_resource -r dbs --locate")[1]


@pytest.mark.parametrize("variable", ["CIB_file", "CIB_shadow"])
@pytest.mark.parametrize("call", FILE_EDITS + DAEMON_REQUESTS)
def test_change_goes_to_the_copy_or_is_refused(copy: Path, call: str, variable: str) -> None:
    live, before = read_live(), copy.read_text()
    code, _ = run(call, **{variable: str(copy) if variable == "CIB_file" else "copy"})
    assert read_live() == live
    assert (code == 0) == (copy.read_text() != before) == (call in FILE_EDITS)


@pytest.mark.parametrize("call", FILE_EDITS)
def test_read_only_user_cannot_change_a_file(copy: Path, call: str) -> None:
    before = copy.read_text()
    assert run(call, CIB_file=str(copy), CIB_user="guest")[0] == 4
    assert copy.read_text() == before


@pytest.mark.parametrize("call", [call for call in FILE_EDITS + DAEMON_REQUESTS if "simulate" not in call])
def test_read_only_user_cannot_change_the_cluster(call: str) -> None:
    live = read_live()
    assert run(call, CIB_user="guest")[0] == (1 if call.startswith("corosync") else 4)
    assert read_live() == live


@pytest.mark.parametrize(
    "call",
    ["crm_node -n", "crmadmin -D", "crm_mon -1", "stonith_admin -L", "attrd_updater -n master-db", "crm_simulate -LS"],
)
def test_queries_still_work(copy: Path, call: str) -> None:
    assert run(call, CIB_file=str(copy))[0] == run(call, CIB_user="guest")[0] == 0


def test_caller_who_cannot_act_as_the_user_can_only_read() -> None:
    with patch("hashell.agenttools.cib_access.may_act_as", return_value=False):
        assert run("cibadmin -Q", CIB_user="admin")[0] == 0
        assert run("crm_attribute -n batch-limit -v 8", CIB_user="admin")[0] == 4


def test_shadow_is_committed_to_the_selected_file_and_as_the_selected_user(copy: Path) -> None:
    assert run("crm_shadow --batch --create draft")[0] == 0
    assert run("crm_attribute -n migration-limit -v 3", CIB_shadow="draft")[0] == 0
    live = read_live()
    assert run(COMMIT, CIB_user="guest")[0] == 4
    assert run(COMMIT, CIB_file=str(copy))[0] == 0
    assert read_live() == live and "migration-limit" in copy.read_text()
    assert run(COMMIT, CIB_shadow="draft")[0] == 0
    assert run("crm_attribute -n migration-limit -q") == (0, "3\n")


def test_only_a_stopped_node_is_removed() -> None:
    assert run("crm_node --force --remove NODE2")[0] == 107
    assert run("""cibadmin -C -o nodes -X '<node id="9" uname="old"/>'""")[0] == 0
    assert run("crm_node --force --remove old")[0] == 0
    assert run("crmadmin -qN")[1].split() == ["node1", "node2"]


def test_links_are_reported() -> None:
    code, output = run("corosync-cfgtool -s")
    states = [line.split()[-1] for line in output.splitlines() if "nodeid:" in line]
    assert (code, states) == (0, ["localhost", "connected"])
    assert run("corosync-cfgtool -s -i 5")[0] == 1


def test_secret_that_looks_like_an_option_stays_out_of_the_cib(capfd: pytest.CaptureFixture[str]) -> None:
    assert run("cibsecret set web passwd '--s3 cret'")[0] == 0
    assert run("crm_resource -r web -g passwd")[1] == "lrm://\n"
    capfd.readouterr()
    assert run("cibsecret get web passwd")[0] == 0
    assert capfd.readouterr().out == "--s3 cret\n"


def test_report_has_the_name_that_pcs_expects(tmp_path: Path) -> None:
    assert run(f"crm_report -f '2020-01-31 14:30' {tmp_path}/site")[0] == 0
    with tarfile.open(tmp_path / "site.tar.bz2", "r:bz2") as archive:
        assert "site/node2/cib.xml" in archive.getnames()
    assert run(f"crm_report -f 1H {tmp_path}/site")[0] == 1


def test_permitted_user_makes_changes(copy: Path) -> None:
    for call in CIB_EDITS:
        assert run(call, CIB_file=str(copy), CIB_user="admin")[0] == run(call, CIB_user="admin")[0] == 0, call
    assert run("attrd_updater -n row -U 1", CIB_user="hacluster")[0] == 0
