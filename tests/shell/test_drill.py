"""The nodes that `cluster drill --unproved` touches, and the advice of its summary."""

from __future__ import annotations

from pathlib import Path
from unittest.mock import Mock

import pytest

from hashell.client.host import Host
from hashell.grammar.edit.nodes import set_node_attribute
from hashell.model.fencing_proofs import PROOF_ATTRIBUTE, UNPROVED, format_proof
from hashell.model.hints import commands_in
from hashell.settings import NodeSettings
from hashell.shell.commands.cluster import drill
from hashell.shell.session import Session
from tests.operations.site import FENCING, Site
from tests.shell.runningcib import let_run
from tests.support.hashellcommand import Hashell

PROVED = format_proof(1_700_000_000)
OTHERS = ["node2", "node3"]


@pytest.mark.parametrize(
    ("records", "evacuated", "fenced"),
    [
        ((None, None, None), ["node1"], OTHERS),
        ((None, PROVED, None), [], ["node3"]),
        ((None, None, UNPROVED), [], OTHERS),
        ((UNPROVED, PROVED, UNPROVED), [], ["node3"]),
        ((None, PROVED, PROVED), [], []),
        ((UNPROVED, PROVED, PROVED), [], []),
        ((PROVED, PROVED, PROVED), [], []),
    ],
)
def test_only_a_new_cluster_has_its_local_node_evacuated(
    hashell: Hashell, cib_file: Path, monkeypatch: pytest.MonkeyPatch, records, evacuated, fenced
) -> None:
    site, turns = Site(hashell, cib_file), {False: [], True: []}
    site.load(f"{FENCING}primitive web ocf:pacemaker:Dummy")
    site.write(lambda cib: [set_node_attribute(cib, f"node{n}", PROOF_ATTRIBUTE, v) for n, v in enumerate(records, 1)])
    let_run(cib_file, web="node1")
    hosts = [Host(name, NodeSettings(), local=name == "node1") for name in ("node1", *OTHERS)]
    monkeypatch.setattr(Session, "is_file", False)
    monkeypatch.setattr(drill, "all_hosts", lambda environ: hosts)
    monkeypatch.setattr(drill, "resource_hosts", list)
    monkeypatch.setattr(drill, "require_health", Mock())
    monkeypatch.setattr(drill.main_loop, "rank", lambda cluster, host: 0)
    monkeypatch.setattr(
        drill, "_confirm_and_run", lambda _, chosen, __, fences: turns[fences].extend(host.name for host in chosen)
    )
    result = hashell("cluster", "drill", "-y", "--unproved")
    assert result.code == 0 and "warning" not in result.err, result
    assert (turns[False], turns[True]) == (evacuated, fenced)
    assert "hashell node clearstate NODE" in commands_in(result.out)
    if not fenced:
        assert ("hashell cluster drill node1" in commands_in(result.out)) is (records[0] != PROVED)
