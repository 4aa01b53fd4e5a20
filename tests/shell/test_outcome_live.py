"""Plans and -w agree with what an embedded cluster does."""

from __future__ import annotations

import difflib
import json
from pathlib import Path

import pytest

from tests.shell.embedded_cluster import cluster, run  # noqa: F401
from tests.support.patience import wait_until

#: p runs on node2 only as long as that node has its attribute.
BASE = """\
property stonith-enabled=false no-quorum-policy=ignore
primitive p ocf:pacemaker:Dummy op monitor interval=10s
location fallback p 10: node1
location preferred p rule 100: defined favourite
"""
BAN = "location off p -inf: node2\n"


def succeed(line: str, stdin: str = "") -> str:
    result = run("-w", *line.split(), stdin=stdin)
    assert result.code == 0, result.err
    return result.out


@pytest.fixture(autouse=True)
def configured(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("same.crm").write_text(BASE)
    Path("ban.crm").write_text(BASE + BAN)
    succeed("configure", "erase --force\nload update same.crm\nnode node2 attributes favourite=1\ncommit\n")
    assert "node2" in succeed("resource locate p")


@pytest.mark.parametrize(
    ("script", "moves"),
    [
        ("configure load push same.crm", False),
        ("configure load replace same.crm", False),
        ("configure load push ban.crm", True),
        ("configure\nload update ban.crm\ncommit replace", True),
        ("configure erase nodes", True),
        ("configure filter 'grep -v ^node.2'", True),
        (f"cib new trial\nconfigure {BAN}cib commit trial", True),
    ],
)
def test_the_cluster_follows_the_plan(script: str, moves: bool) -> None:
    assert ("stops 0, moves 1" in succeed("", script + "\n")) == moves
    assert succeed("resource locate p").split()[5:] == ["node1" if moves else "node2"]


def test_a_failed_start_fails_every_retry() -> None:
    Path("bad.crm").write_text("primitive bad ocf:pacemaker:Dummy params state=/nonexistent/state\n")
    for line, changed in [
        ("configure load update bad.crm", True),
        ("configure load update bad.crm", False),
        ("resource start bad", True),
        ("resource cleanup bad", True),
    ]:
        result = run("-w", "--output-as=json", *line.split())
        document = json.loads(result.out)
        assert (result.code, document["code"], document["changed"]) == (1, 1, changed), line
    succeed("resource restart p")
    succeed("resource param bad delete state")


def test_an_unmanaged_resource_does_not_reach_the_requested_state() -> None:
    succeed("resource unmanage p")
    assert run("-w", "resource", "stop", "p").code == 1
    succeed("resource manage p")


def test_a_stalled_transition_has_not_settled() -> None:
    text = "primitive a ocf:pacemaker:Dummy\nprimitive b ocf:pacemaker:Dummy\norder x a b\norder y b a\ncommit force\n"
    result = run("-w", "configure", stdin=text)
    assert result.code == 1 and "has settled" not in result.out


def test_clones_are_checked_by_their_own_and_their_members_names() -> None:
    monitors = "op monitor interval=10s op monitor interval=9s role=Promoted"
    succeed("configure", f"primitive s ocf:pacemaker:Stateful {monitors}\nclone db s meta promotable=true\ncommit\n")
    for line in ("demote db", "promote s", "stop s", "start db", "stop db"):
        succeed(f"resource {line}")
    succeed("configure location nowhere db rule -inf: defined #uname")
    assert [run("-w", "resource", "start", name).code for name in ("db", "s")] == [1, 1]


def test_commands_on_hosts_report_whether_they_changed_anything() -> None:
    for line, code, changed in [
        ("cluster start node2", 0, False),
        ("cluster start nosuch", 105, False),
        ("cluster migrate --to hashell", 1, False),
        ("corosync set totem.token nonsense", 78, False),
        ("corosync set totem.token 4321", 0, True),
        ("corosync set totem.token 4321", 0, False),
        ("corosync push", 0, False),
        ("corosync reload", 0, True),
        ("corosync reload", 0, False),
        ("cluster run false", 1, True),
        ("cluster stop -y node2", 0, True),
        ("cluster stop -y node2", 0, False),
        ("cluster start node2", 0, True),
    ]:
        result = run(*line.split(), "--output-as", "json")
        document = json.loads(result.out)
        assert (result.code, document["code"], document["changed"]) == (code, code, changed), line
    wait_until(lambda: "node2" in run("resource", "locate", "p").out, "node2 to rejoin", interval=0.2)
    ring = json.loads(run("--output-as=json", "corosync", "status").out)
    assert (ring["command"], ring["code"]) == ("corosync status", 0) and ring["lines"] and ring["links"]


def test_dry_run_predicts_each_step_of_a_script() -> None:
    script = (
        "configure rsc_defaults resource-stickiness=500\nresource move p node1\nresource stop p\nconfigure rename p q\n"
    )
    before = succeed("configure show")
    predicted = json.loads(succeed("--dry-run --output-as=json", script + "node standby node1 reboot"))
    assert succeed("configure show") == before and "standby" not in succeed("node show")
    assert [each["line"] for each in predicted["not_simulated"]] == [5]
    steps = [(plan["line"], step.split()[0]) for plan in predicted["plans"] for step in plan["steps"]]
    assert steps == [(2, "move"), (3, "stop")]
    succeed("--strict", script)
    after = succeed("configure show")
    assert predicted["diff"] == list(difflib.unified_diff(before.splitlines(), after.splitlines(), lineterm=""))[2:]


def test_dry_run_predicts_a_refusal() -> None:
    script = "resource ban p node1\nresource ban p node2\n"
    for option in ("--dry-run", "-w"):
        error = json.loads(run(option, "--output-as=json", stdin=script).err.splitlines()[-1])
        assert (error["code"], error["place"]["line"]) == ("H114", 2)
