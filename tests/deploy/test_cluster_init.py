"""Decisions made before any host is changed for a new cluster. The lab tests create real clusters."""

from __future__ import annotations

import subprocess
from collections.abc import Sequence
from pathlib import Path
from typing import cast

import pytest

from hashell.client.diagnostics import failed
from hashell.client.host import Host, is_local_address
from hashell.deploy import cluster_init, cluster_join, node_control
from hashell.deploy.cluster_init import conf_text, ensure_authkey
from hashell.deploy.cluster_join import JoinTarget
from hashell.deploy.corosync.conf_validation import validate_conf
from hashell.deploy.host_setup.addresses import check_address_free
from hashell.deploy.local_cluster import LocalCluster
from hashell.deploy.setup_options import Options
from hashell.model.diagnostics import HashellError
from hashell.model.quorum.votes import Votes
from hashell.settings import NodeSettings
from hashell.shell.commands.cluster.setup import parse_options
from hashell.stack.corosyncconf.editor import CorosyncEditor
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText, parse_configured_cluster
from hashell.stack.corosyncconf.template import generate_corosync_conf
from hashell.status.membership.output_formats import status_json
from hashell.status.membership.ring_status import RingView
from tests.deploy.host_setup.fake_host import Machine
from tests.support.hashellcommand import parse_words

TWO = {"node1": "192.0.2.11", "node2": "192.0.2.12"}


def test_failed_start_does_not_quote_the_reason_of_an_earlier_start(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The journal is queried only for entries since this start."""
    conf = tmp_path / "corosync.conf"
    conf.touch()
    monkeypatch.setattr(node_control, "NodeSettings", lambda: NodeSettings(corosync_conf=conf))
    asked: list[list[str]] = []

    def run(words: list[str], **_: object) -> subprocess.CompletedProcess[str]:
        asked.append(words)
        said = "" if "-S" in words else "error: of last year\n"
        return subprocess.CompletedProcess(words, int(words[0] == "systemctl"), said, "")

    monkeypatch.setattr(subprocess, "run", run)
    monkeypatch.setattr(node_control, "has_unit", lambda: True)
    with pytest.raises(HashellError, match="no reason was given"):
        node_control.start(lambda _: None)
    assert [words[0] for words in asked[:2]] == ["systemctl", "journalctl"]


@pytest.mark.parametrize(
    ("nodes", "words", "is_mentioned"),
    [(TWO, [], True), (TWO, ["--qnetd-hostname", "h"], False), ({**TWO, "node3": "192.0.2.13"}, [], False)],
)
def test_start_alone_is_mentioned_only_for_two_votes(
    nodes: dict[str, str], words: list[str], is_mentioned: bool
) -> None:
    options = parse_options(parse_words("cluster init", words), "init")
    notes: list[object] = []
    cluster_init._announce(CorosyncText(conf_text([nodes], options)), options, notes.append)
    assert ("start-alone" in str(notes)) == is_mentioned


def test_each_heuristics_command_gets_a_unique_name() -> None:
    words = ["--qnetd-hostname", "h", "--qdevice-heuristics", "/usr/bin/test -f /a;/usr/bin/test -f /b"]
    options = parse_options(parse_words("cluster init", words), "init")
    assert options.heuristics == {
        "mode": "sync",
        "exec_test0": "/usr/bin/test -f /a",
        "exec_test1": "/usr/bin/test -f /b",
    }
    text = CorosyncText(validate_conf(conf_text([{"node1": "192.0.2.11"}], options), bundled=True))
    assert text.get("quorum.device.heuristics.exec_test1") == ["/usr/bin/test -f /b"]


def test_a_new_ring_is_encrypted_unless_a_transport_without_encryption_is_named() -> None:
    text = CorosyncEditor(conf_text([TWO], Options()))
    assert [*text.get("totem.transport"), *text.get("totem.crypto_cipher"), *text.get("totem.crypto_hash")] == [
        "knet",
        "aes256",
        "sha256",
    ]
    assert not text.is_open()
    assert CorosyncEditor(conf_text([TWO], Options(transport="udpu"))).is_open()


def test_existing_key_is_reused_only_if_private_and_long_enough(tmp_path: Path) -> None:
    settings = NodeSettings(authkey=tmp_path / "corosync" / "authkey")
    first = ensure_authkey(settings)
    assert len(first) == 256 and settings.authkey.stat().st_mode & 0o777 == 0o400
    assert ensure_authkey(settings) == first
    settings.authkey.chmod(0o644)
    second = ensure_authkey(settings)
    assert second != first and settings.authkey.stat().st_mode & 0o777 == 0o400
    settings.authkey.chmod(0o600)
    settings.authkey.write_bytes(b"short")
    assert len(ensure_authkey(settings)) == 256


def test_joining_takes_the_key_that_the_ring_uses(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    settings = NodeSettings(
        corosync_conf=tmp_path / "corosync.conf", authkey=tmp_path / "authkey", run_dir=tmp_path, state_dir=tmp_path
    )
    text = CorosyncEditor(generate_corosync_conf("office", TWO))
    text.set("totem.keyfile", str(tmp_path / "ring.key"))
    monkeypatch.setattr(cluster_join, "this_host", lambda: Host("node2", settings, local=True))
    monkeypatch.setattr(cluster_join.certificates, "copy_bundle", lambda *hosts: None)
    contact = Machine("node1", settings)
    contact.answers.clear()
    contact.answers["cat"] = (1, b"")
    with pytest.raises(HashellError, match="cluster traffic is encrypted|ring.key"):
        cluster_join._install_cluster_files(JoinTarget(contact, text, [], None), str(text))
    assert not settings.corosync_conf.exists()
    contact.answers["cat"] = (0, b"k" * 256)
    cluster_join._install_cluster_files(JoinTarget(contact, text, [], None), str(text))
    key = tmp_path / "ring.key"
    assert key.read_bytes() == b"k" * 256 and key.stat().st_mode & 0o777 == 0o400 and not settings.authkey.exists()


def _three(monkeypatch: pytest.MonkeyPatch) -> tuple[JoinTarget, Machine, str]:
    """node4 is about to join node1, node2 and node3."""
    settings = NodeSettings()
    monkeypatch.setattr(cluster_join, "local_hostname", lambda: "node4")
    contact = Machine("node1", settings)
    contact.answers.clear()
    contact.written.clear()
    monkeypatch.setattr(cluster_join, "Host", Machine)
    found = JoinTarget(
        contact, CorosyncText(generate_corosync_conf("office", {**TWO, "node3": "192.0.2.13"})), ["192.0.2.14"], None
    )
    return found, contact, found.new_conf()


def _ring(votes: int, members: Sequence[int]) -> str:
    """Return a node's ring status as JSON. Its node list has a fourth node once that has joined."""
    names = {node: f"node{node}" for node in (1, 2, 3, *members)}
    view = RingView(
        here=1,
        names=names,
        transport="knet",
        token=1.0,
        configured_token=1.0,
        coefficient=0.0,
        members=tuple(members),
        votes=Votes(3, votes, 2, dict.fromkeys(names, 1)),
    )
    return status_json(view)


_COROSYNC = """Quorum information
------------------
Nodes:            {0}

Votequorum information
----------------------
Expected votes:   3
Highest expected: 3
Total votes:      {0}
Quorum:           2
"""


@pytest.mark.parametrize("corosync", [False, True])
@pytest.mark.parametrize(("total", "force", "joins"), [(3, False, True), (2, False, False), (2, True, True)])
def test_join_that_would_cost_quorum_needs_force(
    monkeypatch: pytest.MonkeyPatch, total: int, force: bool, joins: bool, corosync: bool
) -> None:
    found, contact, conf = _three(monkeypatch)
    said = _COROSYNC.format(total) if corosync else _ring(total, (1, 2))
    contact.answers["if command -v hashell >/dev/null; then hashell corosync status"] = 0, said.encode()
    read: list[Host] = []
    monkeypatch.setattr(cluster_join.conf_updates, "reload", lambda host, checks_timing: read.append(host))
    if joins:
        cluster_join._update_peers(found, conf, Options(force=force))
    else:
        with pytest.raises(HashellError, match="2 of 3 votes are present.*lose quorum"):
            cluster_join._update_peers(found, conf, Options(force=force))
    assert bool(read) is joins


@pytest.mark.parametrize("state", ["dead", "member"])
def test_failed_join_restores_the_other_nodes_configuration(monkeypatch: pytest.MonkeyPatch, state: str) -> None:
    """The exception is a node that has joined their ring, which must be stopped first."""
    found, contact, _ = _three(monkeypatch)
    contact.answers["hashell corosync status --output-as=json"] = (
        0,
        _ring(3, (1, 2, 3, 4) if state == "member" else (1, 2, 3)).encode(),
    )
    read: list[Host] = []
    monkeypatch.setattr(cluster_join.conf_updates, "reload", read.append)
    monkeypatch.setattr(cluster_join, "is_cluster_running", lambda _: False)

    def refuse(_: object) -> None:
        raise failed("no start")

    monkeypatch.setattr(cluster_join.node_control, "start", refuse)
    with pytest.raises(HashellError, match="no start"):
        cluster_join._start(cast("LocalCluster", None), found, lambda _: None)
    assert read == ([contact] if state == "dead" else [])
    assert set(contact.written.values()) == ({str(found.text).encode()} if read else set())


def test_a_sample_file_is_no_cluster() -> None:
    assert (
        parse_configured_cluster(generate_corosync_conf("debian", {"node1": "127.0.0.1"})) is None
        and parse_configured_cluster("") is None
    )
    assert parse_configured_cluster(generate_corosync_conf("office", {"node1": "192.0.2.11"})) is not None


def test_local_addresses_are_recognized() -> None:
    assert is_local_address("127.0.0.1") and not is_local_address("203.0.113.77")


@pytest.mark.parametrize(
    ("address", "message"),
    [
        ("127.0.0.1", "already assigned to this host"),
        ("198.51.100.12", "already assigned to node2"),
        ("203.0.113.77", "is not in any network of this host"),
    ],
)
def test_cluster_address_in_use_is_refused(address: str, message: str) -> None:
    with pytest.raises(HashellError, match=message):
        check_address_free(address, {"node1": "198.51.100.11", "node2": "198.51.100.12"})


def test_address_cannot_be_used_for_two_links_or_nodes() -> None:
    for link in (
        {"node1": "192.0.2.11", "node2": "198.51.100.12"},
        {"node1": "198.51.100.11", "node2": "192.0.2.12"},
        {"node1": "198.51.100.11", "node2": "198.51.100.11"},
    ):
        with pytest.raises(HashellError, match="would be used by two links or nodes"):
            conf_text([TWO, link], Options())
    text = CorosyncEditor(conf_text([TWO, {"node1": "198.51.100.11", "node2": "198.51.100.12"}], Options()))
    with pytest.raises(HashellError, match=r"192\.0\.2\.13 would be used by two links"):
        text.add_node("node3", "192.0.2.13", ["192.0.2.13"])
    text.update_link(1, {"node1": "198.51.100.12", "node2": "198.51.100.11"}, {})
    assert text.links()[1] == {"node1": "198.51.100.12", "node2": "198.51.100.11"}
    with pytest.raises(HashellError, match="two links"):
        text.update_link(1, {"node1": "192.0.2.11"}, {})


@pytest.mark.parametrize(("pid", "remedy"), [(7, "cluster stop"), (None, "cluster migrate --to hashell")])
def test_a_cluster_that_runs_is_not_replaced(monkeypatch: pytest.MonkeyPatch, pid: int | None, remedy: str) -> None:
    """For a Pacemaker cluster, the advice is to migrate it, because stopping it would stop its services."""
    monkeypatch.setattr(cluster_init, "is_cluster_running", lambda settings: True)
    monkeypatch.setattr(cluster_init, "running_pid", lambda settings: pid)
    with pytest.raises(HashellError, match=remedy):
        cluster_init.check_stopped(None)


def test_remote_start_timeout_exceeds_the_units_timeout(monkeypatch: pytest.MonkeyPatch) -> None:
    timeouts = {}

    def run(host: Host, command: str, data: bytes | None = None) -> subprocess.CompletedProcess[bytes]:
        timeouts[command] = host.seconds
        return subprocess.CompletedProcess(command, 0, b"", b"")

    monkeypatch.setattr(Host, "run", run)
    monkeypatch.setattr(cluster_init, "ensure_authkey", lambda _settings: b"key")
    cluster_init._set_up_peer(Host("beta", NodeSettings()), CorosyncText(""), Options(), lambda _event: None)
    unit = Path(cluster_init.__file__).with_name("host_setup").joinpath("hashelld.service").read_text()
    assert timeouts[cluster_init.START] > int(unit.partition("TimeoutStartSec=")[2].split()[0])
