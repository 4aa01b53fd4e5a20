"""A changing command reports its result once, after the commit."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from lxml import etree

from tests.shell.runningcib import let_run
from tests.support.hashellcommand import Hashell

PRIMITIVE = "primitive p ocf:pacemaker:Dummy op monitor interval=10s\n"
BAN = "location off p -inf: node1\n"


@pytest.fixture(autouse=True)
def running(hashell: Hashell, cib_file: Path) -> None:
    assert hashell("configure", *PRIMITIVE.split()).code == 0
    let_run(cib_file, p="node1")


@pytest.mark.parametrize(
    ("line", "stdin", "code", "changed"),
    [
        ("configure load update -", PRIMITIVE, 0, False),
        ("configure load update -", BAN, 0, True),
        ("configure load update -", "primitive q ocf:pacemaker:Dummy params nosuch=1", 1, False),
        (f"configure {BAN}", "", 0, True),
        (f"configure {PRIMITIVE}", "", 1, False),
        ("configure delete --force p nosuch", "", 1, False),
        ("--keep-going configure delete --force p nosuch", "", 1, True),
        ("resource stop p", "", 0, True),
        ("resource clear p", "", 0, False),
        ("resource stop nosuch", "", 1, False),
        ("maintenance on", "", 0, True),
        ("", f"configure\n{BAN}", 0, True),
        ("", f"configure\n{BAN}commit\n", 0, True),
        ("", f"configure\n{BAN}commit --plan\n", 0, False),
        ("", "configure\norder o p p\nup\n", 1, False),
    ],
)
def test_one_json_document(hashell: Hashell, cib_file: Path, line: str, stdin: str, code: int, changed: bool) -> None:
    before = cib_file.read_text()
    result = hashell("--output-as=json", *line.split(), stdin=stdin)
    document = json.loads(result.out)
    assert document["code"] == result.code == code
    assert document["changed"] == (cib_file.read_text() != before) == changed


@pytest.mark.parametrize("line", ["resource stop p", "node standby node2", "configure property batch-limit=3"])
def test_a_repeated_command_changes_nothing(hashell: Hashell, line: str) -> None:
    documents = [etree.XML(hashell("--output-as=xml", *line.split()).out) for _ in range(2)]
    assert [each.get("changed") for each in documents] == ["true", "false"]


@pytest.mark.parametrize("ending", ["", "diff", "up", "cd ..", "quit"])
def test_an_implicit_commit_is_reported_on_stderr(hashell: Hashell, cib_file: Path, ending: str) -> None:
    result = hashell(stdin=f"configure\n{BAN}{ending}\n")
    assert result.code == 0 and "committed" in result.err and 'id="off"' in cib_file.read_text()


@pytest.mark.parametrize("ending", ["commit", "commit --plan", "refresh"])
def test_other_endings_leave_stderr_empty(hashell: Hashell, ending: str) -> None:
    assert hashell(stdin=f"configure\n{BAN}{ending}\n").err == ""


@pytest.mark.parametrize("nodes", ["", "node 2: node2\n"])
def test_push_keeps_the_entries_of_cluster_nodes(hashell: Hashell, nodes: str) -> None:
    hashell("node", "attribute", "node1", "set", "master-p", "1001")
    text = f"{nodes}{PRIMITIVE}property stonith-enabled=false\n"
    document = json.loads(hashell("--output-as=json", "configure", "load", "push", "-", stdin=text).out)
    assert (document["code"], document["changed"]) == (0, False)


def test_a_running_cluster_gets_no_new_ordering_cycle(hashell: Hashell, cib_file: Path) -> None:
    before = cib_file.read_text()
    cycle = "configure\nprimitive q ocf:pacemaker:Dummy\norder x p q\norder y q p\n"
    assert hashell(stdin=cycle).code == 1
    assert hashell(stdin=f"cib new trial\n{cycle}commit force\n").code == 0
    assert hashell("cib", "commit", "trial").code == 1
    assert cib_file.read_text() == before
