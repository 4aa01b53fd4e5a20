"""What any release has stored opens with the current code, which also works beside the oldest supported peer."""

from __future__ import annotations

import json
import os
import shlex
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

import pytest

from hashell.model.release import OLDEST_PEER
from hashell.model.replica_list import read_lists
from hashell.model.text.xml_format import parse, pretty
from tests.compat.releases import RELEASES
from tests.status.clusters import cluster
from tests.support.hashellcommand import CIB, Result

REPO = Path(__file__).resolve().parents[2]


@dataclass
class Installation:
    """One version of hashell, run by a user with the given home directory."""

    source: Path
    home: Path

    def run(self, *lines: str) -> list[Result]:
        environ = {
            "PATH": os.environ["PATH"],
            "HOME": str(self.home),
            "PYTHONPATH": str(self.source),
            "CIB_shadow_dir": str(self.home / ".cib"),  # root's default is outside the home directory
            "HA_VARRUN": str(self.home),
        }
        if (self.home / "cib.xml").exists():
            environ["CIB_file"] = str(self.home / "cib.xml")
        command = [sys.executable, "-P", str(Path(__file__).with_name("driver.py")), *lines]
        done = subprocess.run(command, cwd=self.home, env=environ, input="", capture_output=True, text=True)
        assert done.returncode == 0, done.stderr
        answer = json.loads(done.stdout)
        assert Path(answer["package"]).parent == self.source
        return [Result(*result) for result in answer["results"]]

    def succeed(self, *lines: str) -> list[str]:
        results = self.run(*lines)
        assert not [(line, result) for line, result in zip(lines, results) if result.code]
        return [result.out for result in results]


def unpack(version: str, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a directory with a released package. The tests share it, and thus its bytecode."""
    directory = tmp_path_factory.getbasetemp() / f"release-{version}"
    if directory.exists():
        return directory
    commit = RELEASES[version]
    try:
        archive = subprocess.run(["git", "archive", commit, "hashell"], cwd=REPO, capture_output=True, check=True)
    except (OSError, subprocess.CalledProcessError):
        pytest.skip(f"needs git and commit {commit[:8]}; use a full clone, or run `git fetch --unshallow`")
    directory.mkdir()
    subprocess.run(["tar", "-x", "-C", directory], input=archive.stdout, check=True)
    return directory


# The default run takes only the first, which is the newest minor release.
@pytest.fixture(scope="module", params=sorted(RELEASES, key=lambda version: version.endswith(".0"))[::-1])
def release(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Path:
    return unpack(request.param, tmp_path_factory)


@pytest.fixture(scope="module")
def peer(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return unpack(OLDEST_PEER, tmp_path_factory)


def test_stored_files_still_open(release: Path, tmp_path: Path) -> None:
    (tmp_path / "cib.xml").write_text(CIB)
    Installation(release, tmp_path).succeed(
        "configure primitive saved ocf:pacemaker:Dummy params 'fake=a b'",
        "configure save saved.crm",
        "cib new trial",
        "-c trial configure primitive drafted ocf:pacemaker:Dummy",
        "configure template new kept virtual-ip",
        "-o core.pager=mypager options save",
    )
    shadow, templates, preferences, _, rolled_back, _, loaded = Installation(REPO, tmp_path).succeed(
        "-c trial configure show",
        "configure template list",
        "options show all",
        "-y configure rollback",
        "configure show",
        "configure load update saved.crm",
        "configure show",
    )
    assert "drafted" in shadow and "kept" in templates and "mypager" in preferences
    assert "saved" not in rolled_back and 'fake="a b"' in loaded


def test_a_released_cluster_can_be_managed_and_restarted(release: Path, tmp_path: Path) -> None:
    old, new = Installation(release, tmp_path), Installation(REPO, tmp_path)
    try:
        old.succeed(
            "cluster start --embedded 1",
            "cluster wait_for_startup 120",
            "-w configure primitive p ocf:pacemaker:Dummy",
            "report -Q before",
        )
        *_, located, history, report = new.succeed(
            "cluster restart -y",
            "cluster wait_for_startup 120",
            "-w resource start p",
            "resource locate p",
            "history peinputs",
            "-H before.tar.gz history peinputs",
        )
        assert "node1" in located and "pe-input-0" in history and "pe-input-0" in report
    finally:
        new.run("cluster destroy -y")


def test_a_cluster_can_be_downgraded(peer: Path, tmp_path: Path) -> None:
    old, new = Installation(peer, tmp_path), Installation(REPO, tmp_path)
    try:
        *_, before = new.succeed(
            "cluster start --embedded 2",
            "cluster wait_for_startup 120",
            "configure primitive s ocf:pacemaker:Stateful op monitor interval=1s role=Promoted op monitor interval=2s",
            "configure property fence-remote-without-quorum=true",
            "-w configure clone db s meta promotable=true track-replicas=true",
            "configure show xml",
        )
        assert list(read_lists(parse(before.encode()))) == ["s"]
        *_, status, after = old.succeed(
            "cluster restart -y",
            "cluster wait_for_startup 120",
            "-w resource meta db set priority 1",
            "configure verify",
            "status --output-as=xml",
            "configure show xml",
        )
        assert len(parse(status.encode()).findall("resources/clone/resource[@role='Promoted']")) == 1
        assert list(read_lists(parse(after.encode()))) == ["s"]
    finally:
        new.run("cluster destroy -y")


@pytest.mark.parametrize("is_sender_older", [True, False])
def test_monitor_reads_the_stream_of_the_other_release(peer: Path, tmp_path: Path, is_sender_older: bool) -> None:
    sender, reader = (peer, REPO) if is_sender_older else (REPO, peer)
    (tmp_path / "cib.xml").write_text(pretty(cluster(db_failed=True)))
    command = [sys.executable, "-P", "-c", "import sys; from hashell.cli import main; sys.exit(main(sys.argv[1:]))"]
    # The stand-in for ssh runs the sender on this host.
    stream = shlex.join(["env", f"PYTHONPATH={sender}", f"CIB_file={tmp_path / 'cib.xml'}", *command])
    (tmp_path / "ssh").write_text(f"#!/bin/sh\nexec {stream} monitor --stream\n")
    (tmp_path / "ssh").chmod(0o755)
    environ = {"PATH": f"{tmp_path}:{os.environ['PATH']}", "HOME": str(tmp_path), "PYTHONPATH": str(reader)}
    monitor = [*command, "monitor", "--plain", "-C", "ssh:db1"]
    done = subprocess.run(monitor, cwd=tmp_path, env=environ, input="problems\n", capture_output=True, text=True)
    assert "the database is gone" in done.stdout, done.stderr
    assert "another release" not in done.stdout, "the reader could not decode the daemons' state"
