"""`resource secret` on an embedded cluster of three nodes and a remote node, with injected node failures."""

from __future__ import annotations

import os
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path
from unittest.mock import patch

import pytest
from lxml import etree

from hashell.client.diagnostics import failed
from hashell.client.host import Host
from hashell.client.live_cluster import LiveCluster
from hashell.ra.secrets import SecretMissing, encode_secret, resolve
from hashell.shell.interactive import PrivateHistory, history_file
from tests.shell.embedded_cluster import run
from tests.support.patience import wait_until

NODES = ("node1", "node2", "node3", "remotes/remote1")
DUMMY = "ocf:pacemaker:Dummy"


def succeed(line: str, stdin: str = "") -> str:
    result = run(*line.split(), stdin=stdin)
    assert result.code == 0, result
    return result.out + result.err


def fail(line: str, stdin: str = "") -> str:
    result = run(*line.split(), stdin=stdin)
    assert result.code != 0, result
    return result.out + result.err


def configure(*statements: str) -> None:
    succeed("-f -", "\n".join(["configure", *statements, "commit"]))


def directory(node: str) -> Path:
    return Path(os.environ["HASHELL_EMBEDDED_DIR"], node, "state/lrm/secrets")


def read(node: str, resource: str) -> str | None:
    try:
        return resolve({"fake": "lrm://"}, resource, directory(node))["fake"]
    except SecretMissing:
        return None


def stored(resource: str) -> set[str | None]:
    return {read(node, resource) for node in NODES}


def break_node(monkeypatch: pytest.MonkeyPatch, node: str, operation: str = "") -> None:
    real = Host.run

    def run_on(host: Host, command: str, data: bytes | None = None) -> subprocess.CompletedProcess[bytes]:
        if host.name == node and command.startswith(f": {operation}"):
            raise failed(f"{node} cannot be reached")
        return real(host, command, data)

    monkeypatch.setattr(Host, "run", run_on)


def wait_for_all_nodes() -> None:
    """Wait until a restarted node has joined, so that the next test does not commit during the join."""
    wait_until(lambda: "Online: [ node1 node2 node3 ]" in run("status").out, interval=0.2)
    succeed("cluster wait_for_startup 120")


@pytest.fixture(scope="module", autouse=True)
def home(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    base = tmp_path_factory.mktemp("secret")
    environ = {"HOME": str(base), "HASHELL_EMBEDDED_DIR": str(base / "embedded"), "PATH": os.environ["PATH"]}
    with patch.dict(os.environ, environ, clear=True):
        try:
            succeed("cluster start --embedded 3 --remotes 1")
            succeed("cluster wait_for_startup 120")
            yield base
        finally:
            run("cluster", "destroy", "-y")


def create(name: str, value: str = "") -> None:
    configure(f"primitive {name} {DUMMY} meta target-role=Stopped")
    if value:
        succeed(f"resource secret {name} set fake", value)


def test_a_line_break_is_refused_for_fence_devices_only() -> None:
    succeed("-F configure rsc_template switch stonith:fence_x")
    succeed("-F configure primitive outlet @switch meta target-role=Stopped")
    for owner in ("outlet", "switch"):
        error = fail(f"resource secret {owner} set fake", "Hush\nHush")
        assert "line break" in error and "Hush" not in error
    assert stored("outlet") == {None}
    succeed("-F configure delete outlet switch")
    create("multiline", "one\ntwo")
    assert stored("multiline") == {"one\ntwo"}


def test_values_come_from_stdin_or_a_file_and_stay_out_of_command_lines(tmp_path: Path) -> None:
    create("piped")
    value = "Hush 'a' \"$(b)\" \\n é"
    with patch("subprocess.Popen", wraps=subprocess.Popen) as started:
        assert "Hush" not in succeed("--output-as=json resource secret piped set fake", value + "\n")
    assert started.called and "Hush" not in str(started.call_args_list)
    assert stored("piped") == {value} and succeed("resource secret piped get fake") == value + "\n"
    (tmp_path / "value").write_bytes(b"\xef\xbb\xbfother\r\n")
    succeed(f"resource secret piped set fake --file {tmp_path}/value")
    for bad in ("", "--file", "--file /nonexistent", "--file /dev/zero", "a b", "lrm://", "a --from node1"):
        fail(f"resource secret piped set fake {bad}")
    assert stored("piped") == {"other"}
    succeed("resource secret piped delete fake")
    assert stored("piped") == {None} and "lrm://" not in succeed("configure show piped")


@pytest.mark.parametrize("operation", ["read", "write"])
@pytest.mark.parametrize("old", ["", "old"])
def test_a_failing_node_changes_nothing(monkeypatch: pytest.MonkeyPatch, operation: str, old: str) -> None:
    name = operation + old
    create(name, old)
    before = succeed("configure show")
    break_node(monkeypatch, "node2", operation)
    assert "node2" in fail(f"resource secret {name} set fake new")
    assert stored(name) == {old or None} and succeed("configure show") == before


@pytest.mark.parametrize("applied", [False, True])
def test_files_follow_the_outcome_of_a_failed_commit(monkeypatch: pytest.MonkeyPatch, applied: bool) -> None:
    name, real = f"commit{applied}", LiveCluster._commit
    create(name)

    async def commit(cluster: LiveCluster, old: etree._Element, new: etree._Element) -> None:
        assert stored(name) == {"new"}
        if applied:
            await real(cluster, old, new)
        raise failed("no answer")

    monkeypatch.setattr(LiveCluster, "_commit", commit)
    fail(f"resource secret {name} set fake new")
    assert stored(name) == {"new" if applied else None}


def test_check_and_health_find_what_sync_repairs(monkeypatch: pytest.MonkeyPatch) -> None:
    create("drift", "one")
    shutil.rmtree(directory("remotes/remote1") / "drift")
    assert "remote1: missing" in fail("resource secret drift check fake")
    assert "remote1: missing" in fail("cluster health")
    succeed("resource secret sync")
    assert stored("drift") == {"one"}
    for name, data in zip(("fake", "fake.sign"), encode_secret("two")):
        (directory("node3") / "drift" / name).write_bytes(data)
    assert "node3: differs" in fail("cluster health")
    for verb in ("sync", "show", "unstash", "check"):
        fail(f"resource secret drift {verb} fake")
    succeed("resource secret drift sync fake --from node3")
    assert stored("drift") == {"two"}
    succeed("resource secret check")
    break_node(monkeypatch, "node2")
    assert "node2: unknown" in fail("resource secret drift check fake")
    assert "cannot check the secrets on node2" in fail("cluster health")
    fail("resource secret drift set fake three --skip-unreachable")  # node2 is online
    fail("resource secret drift delete fake")
    assert stored("drift") == {"two"}


def test_stash_erases_the_value_from_the_users_files(home: Path) -> None:
    line = f"primitive plain {DUMMY} params fake=Sesame meta target-role=Stopped"
    configure(line)
    cached = home / ".cache/hashell/records/of-1-x/cib.xml"
    cached.parent.mkdir(parents=True)
    cached.write_text(line)
    history = PrivateHistory(str(history_file()))
    for entry in ("status", line, "sec plain set pin Hush"):
        history.append_string(entry)
    assert history.get_strings() == ["status", line]

    def leaks() -> list[Path]:
        return [path for path in home.glob(".*/**/*") if path.is_file() and b"Sesame" in path.read_bytes()]

    assert len(leaks()) == 3
    output = succeed("resource secret plain stash fake")
    assert "Sesame" not in output and "pengine" in output and not leaks()
    assert list(history.load_history_strings()) == ["status"]
    assert "Sesame" not in succeed("-d -R -f -", "resource secret plain set fake Sesame")
    assert "Sesame" not in fail("-f -", "resource secret plain set fake 'Sesame")
    succeed("cluster wait_for_startup 120")
    succeed("-y configure rollback")
    fail("configure show plain")
    succeed("resource secret plain delete fake")
    assert stored("plain") == {None}


def test_templates_groups_and_clones_supply_their_primitives() -> None:
    configure(
        f"rsc_template base {DUMMY} params fake=shared",
        "primitive user1 @base",
        *(f"primitive {name} {DUMMY}" for name in ("member", "instance")),
        f"primitive own {DUMMY} params fake=own",
        "group team member own",
        "clone many instance meta globally-unique=true clone-max=2",
    )
    assert "secret base stash" in fail("resource secret user1 stash fake")
    succeed("resource secret base stash fake")
    configure("primitive user2 @base")
    assert stored("user1") == stored("user2") == {"shared"}
    succeed("resource secret user2 set fake special")
    succeed("resource secret base unstash fake")
    assert (stored("user1"), stored("user2")) == ({None}, {"special"})
    succeed("resource secret team set fake grouped")
    assert (stored("member"), stored("own")) == ({"grouped"}, {None})
    succeed("resource secret many set fake cloned")
    assert (directory("node2") / "instance:1/fake").read_text() == "cloned\n"


def test_rename_moves_the_secret_or_is_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    create("first", "kept")
    succeed("cluster wait_for_startup 120")
    succeed("configure rename first second")
    assert stored("second") == {"kept"}
    succeed("cluster wait_for_startup 120")
    break_node(monkeypatch, "node3")
    assert "node3" in fail("configure rename second third")
    assert stored("third") == {None} and "lrm://" in succeed("configure show second")


def test_committing_a_shadow_cib_copies_secrets_or_names_the_node_left_out(monkeypatch: pytest.MonkeyPatch) -> None:
    create("draft", "Hush")
    succeed("cib new trial")
    succeed("-c trial configure rename draft final")
    assert stored("final") == {None}
    succeed("cluster wait_for_startup 120")
    assert "Hush" not in succeed("cib commit trial")
    assert stored("final") == {"Hush"}
    succeed("-c trial configure rename final partial")
    succeed("cluster wait_for_startup 120")
    break_node(monkeypatch, "node3")
    assert "to node3" in succeed("cib commit trial")
    assert [node for node in NODES if read(node, "partial") != "Hush"] == ["node3"]
    monkeypatch.undo()
    succeed("resource secret partial sync fake")
    assert stored("partial") == {"Hush"}


def test_a_rename_does_not_silently_adopt_the_secret_of_a_deleted_resource() -> None:
    create("retired", "old")
    create("successor", "new")
    succeed("cluster wait_for_startup 120")
    replacement = "configure\ndelete retired\nrename successor retired\ncommit"
    assert "fake of successor" in fail("-f -", replacement)
    succeed("resource secret retired set fake new")
    succeed("-f -", replacement)
    assert stored("retired") == {"new"}


def test_a_skipped_node_is_banned_until_it_returns(monkeypatch: pytest.MonkeyPatch) -> None:
    create("late", "old")
    succeed("-y cluster stop node3")
    succeed("cluster wait_for_startup 120")  # node3 may have been the DC
    break_node(monkeypatch, "node3")
    wait_until(
        lambda: run("resource", "secret", "late", "set", "fake", "new", "--skip-unreachable").code == 0, interval=0.2
    )
    ban = "secret-pending-late.fake-on-node3"
    fail(f"configure delete {ban}")
    succeed(f"-F configure delete {ban}")
    monkeypatch.undo()
    assert ban in succeed("configure show") and read("node3", "late") == "old"
    assert "node3: out of date" in fail("resource secret late check fake")
    assert succeed("resource secret late show fake") == "new\n"
    succeed("cluster start node3")
    wait_until(lambda: ban not in succeed("configure show"), interval=0.2)
    assert stored("late") == {"new"}
    wait_for_all_nodes()


def test_a_starting_node_fetches_a_missing_secret_without_a_ban() -> None:
    create("lost", "value")
    succeed("-y cluster stop node2")
    shutil.rmtree(directory("node2") / "lost")
    succeed("cluster start node2")
    wait_until(lambda: read("node2", "lost") == "value", interval=0.2)
    wait_for_all_nodes()


def test_nodes_added_to_an_embedded_cluster_get_the_secrets() -> None:
    create("grown", "value")
    succeed("-y cluster stop --all")
    succeed("cluster start --embedded 4 --remotes 2")
    assert read("node4", "grown") == read("remotes/remote2", "grown") == "value"
