"""The existing nodes must keep quorum until the joining host has started."""

from __future__ import annotations

import json
import subprocess
from dataclasses import dataclass

import pytest

from hashell.client.host import Host
from hashell.deploy import cluster_join
from hashell.model.diagnostics import HashellError
from hashell.settings import NodeSettings
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.stack.corosyncconf.template import generate_corosync_conf


@dataclass(frozen=True)
class Contact(Host):
    """A node whose ring has these votes."""

    expected: int = 0
    total: int = 0
    listed: int = 0

    def run(self, command: str, data: bytes | None = None) -> subprocess.CompletedProcess[bytes]:
        names = {n: f"node{n}" for n in range(1, (self.listed or self.expected) + 1)}
        votes = {"names": names, "votes": {"expected": self.expected, "total": self.total}}
        return subprocess.CompletedProcess(command, 0, json.dumps(votes).encode(), b"")


@pytest.mark.parametrize(
    ("expected", "total", "listed", "refused"),
    [
        (2, 2, 3, ""),
        (3, 2, 4, "2 of 3 votes are present"),
        (2, 2, 4, "2 of 3 votes are present"),  # the ring has not read of one whose join was broken off
        (3, 2, 3, ""),  # it was listed before, and its vote is missed already
    ],
)
def test_a_join_does_not_cost_the_others_their_quorum(expected: int, total: int, listed: int, refused: str) -> None:
    text = CorosyncText(generate_corosync_conf("office", {f"node{n}": f"192.0.2.{n}" for n in range(1, listed + 1)}))
    contact = Contact("node1", NodeSettings(), expected=expected, total=total)
    if not refused:
        cluster_join._check_votes(contact, text)
        return
    with pytest.raises(HashellError, match=refused):
        cluster_join._check_votes(contact, text)


def test_a_listed_node_may_rejoin_an_unblocked_minority() -> None:
    text = CorosyncText(generate_corosync_conf("office", {f"node{n}": f"192.0.2.{n}" for n in (1, 2, 3)}))
    cluster_join._check_votes(Contact("node1", NodeSettings(), expected=1, total=1, listed=3), text)
    with pytest.raises(HashellError):
        cluster_join._check_votes(Contact("node1", NodeSettings(), expected=1, total=1, listed=2), text)


@pytest.mark.parametrize(("views", "seconds", "has_joined"), [([[1], [], [1, 3]], 60, True), ([[1]], -1, False)])
def test_voter_has_joined_only_once_a_node_sees_it(monkeypatch, views, seconds, has_joined):
    names = {"1": "peer", "3": cluster_join.local_hostname()}
    answers = (json.dumps({"names": names, "members": members}).encode() for members in views)
    monkeypatch.setattr(Contact, "run", lambda _, command: subprocess.CompletedProcess(command, 0, next(answers)))
    monkeypatch.setattr(cluster_join, "_ONLINE_SECONDS", seconds)
    monkeypatch.setattr(cluster_join, "_POLL_SECONDS", 0)
    warnings = []
    assert cluster_join.wait_for_vote(warnings.append, Contact("peer", NodeSettings())) == has_joined
    assert len(warnings) == (0 if has_joined else 1)
