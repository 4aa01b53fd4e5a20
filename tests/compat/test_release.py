"""The commands, options, exit codes, JSON keys and stored state of earlier releases work with the current code."""

from __future__ import annotations

import json
import os
import re
import shlex
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from hashell.model.replica_list import read_lists
from hashell.model.text.xml_format import parse, pretty
from hashell.shell.command_definitions.root import root_level
from hashell.shell.command_options import FORM
from tests.status.clusters import cluster
from tests.support.hashellcommand import CIB, Result

RELEASES = {
    "1.0.0": "18083fb83af5cd20f9341619ed841d2b2401cc20",
    "1.1.0": "ba27750bc9022542abbf2b4302fd610d6dcf87b3",
    "1.2.0": "c6de33d69433003bf5b8a0f4317ec8ff468987ff",
    "1.2.1": "b9080aa4ce055038f52598808728313055c1055f",
    "1.2.2": "126e32526bb11404ebf4eba08fecfc7595bd5ed3",
    "1.3.0": "73b91cb46518ca3b295cbcdc589bb4e1c0c92464",
    "1.3.1": "9c1db103f49958b57338d0b6bfb3b385dbb7ed63",
    "1.4.0": "5706fc58439db5732cf60c032ce60e7c227945d8",
    "1.4.1": "a2fdfbff5f2c637e8fa5dc78437e2f2ff7b27ed0",
}
REPO = Path(__file__).resolve().parents[2]

ON_FILE = """\
status
status -nrf
status full
why db
why node1
node show
resource status
resource locate db
resource constraints db
resource scores
configure show
configure get_property --true stonith-enabled
ra classes
options show all
script list
--force --display=plain -o core.sort_elements=no configure primitive extra ocf:pacemaker:Dummy
resource meta extra set priority -5
resource ban extra node1 --lifetime=PT10M --yes
resource clear extra
resource move extra --keep node2
resource stop extra
node attribute -y node1 set rack --odd
node maintenance --all
node ready --all
configure commit --plan
configure rollback --plan
-F configure delete -f extra
cib new trial
--cib trial node show
cib list
nosuch
resource stop
resource stop nosuch
resource move db --nosuch
node standby nosuch
node standby --nosuch
configure delete nosuch
configure load update nosuch.crm
cib use nosuch
script show nosuch
check --nosuch x
report --nosuch
""".splitlines()
ON_CLUSTER = ["status", "why p", "corosync status", "corosync status quorum", "corosync tune", "cluster status"]


@dataclass
class Installation:
    """One version of hashell, run by a user with the given home directory."""

    source: Path
    home: Path

    def drive(self, *lines: str) -> Any:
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
        return answer["results"]

    def run(self, *lines: str) -> list[Result]:
        return [Result(*result) for result in self.drive(*lines)]

    def succeed(self, *lines: str) -> list[str]:
        results = self.run(*lines)
        assert not [(line, result) for line, result in zip(lines, results) if result.code]
        return [result.out for result in results]

    def describe_json(self, lines: list[str]) -> set[str]:
        """Return the exit code of each command line, and the path and type of each value in its JSON output."""
        facts = set()
        for line, result in zip(lines, self.run(*(f"--output-as=json {line}" for line in lines))):
            facts.add(f"{line}: exit {result.code}")
            text = result.err if result.code else result.out
            for start in re.finditer(r"^\{", text, re.MULTILINE):
                document, _ = json.JSONDecoder().raw_decode(text, start.start())
                if result.code:
                    facts.add(f"{line}: {document['code']}")
                if result.code or "severity" not in document:  # notes may come and go
                    facts.update(list_paths(document, f"{line}: "))
        return facts


def list_paths(value: Any, path: str) -> Iterator[str]:
    if isinstance(value, dict):
        for key, child in value.items():
            yield f"{path}.{key}"
            yield from list_paths(child, f"{path}.{key}")
    elif isinstance(value, list):
        for child in value:
            if isinstance(child, dict):
                yield from list_paths(child, f"{path}[]")
    elif value is not None:
        yield f"{path} is {type(value).__name__.replace('float', 'int')}"


# The default run takes only the first, which is the newest minor release.
@pytest.fixture(scope="module", params=sorted(RELEASES, key=lambda version: version.endswith(".0"))[::-1])
def release(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a directory with the released package."""
    commit = RELEASES[request.param]
    try:
        archive = subprocess.run(["git", "archive", commit, "hashell"], cwd=REPO, capture_output=True, check=True)
    except (OSError, subprocess.CalledProcessError):
        pytest.skip(f"needs git and commit {commit[:8]}; use a full clone, or run `git fetch --unshallow`")
    directory = tmp_path_factory.mktemp("release")
    subprocess.run(["tar", "-x", "-C", directory], input=archive.stdout, check=True)
    return directory


def test_commands_and_their_options_remain(release: Path, tmp_path: Path) -> None:
    released, levels = Installation(release, tmp_path).drive(), dict(root_level().walk())
    assert "--qdevice-algo" in released["cluster init"]
    for name, options in released.items():
        *path, last = name.split()
        command = levels[tuple(path)].command(last)
        assert command is not None, name
        if not command.parser:
            assert set(options) <= {word for option in (*command.all_options(), FORM) for word in option.names}, name


def test_options_of_the_programs_remain(release: Path, tmp_path: Path) -> None:
    lines = [f"{program} --help" for program in ("", "monitor", "simulate", "exporter", "demo")]
    option = re.compile(r"(?<=[ \[])--?[A-Za-z][\w-]*")
    for old, new in zip(*(Installation(source, tmp_path).succeed(*lines) for source in (release, REPO))):
        assert set(option.findall(old)) <= set(option.findall(new))


def test_exit_codes_and_json_keys_remain(release: Path, tmp_path: Path) -> None:
    old, new = Installation(release, tmp_path / "old"), Installation(REPO, tmp_path / "new")
    for home in (old.home, new.home):
        home.mkdir()
        (home / "cib.xml").write_text(pretty(cluster(db_failed=True, standby=3)))
    released = old.describe_json(ON_FILE)
    assert {"resource stop extra: exit 0", "node show: .lines", "cib use nosuch: H106"} <= released
    assert sorted(released - new.describe_json(ON_FILE)) == []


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
        lost = old.describe_json(ON_CLUSTER) - new.describe_json(ON_CLUSTER)
        assert sorted(fact for fact in lost if ".stalls[]" not in fact) == []  # stalls depend on the load
        *_, located, history, report = new.succeed(
            "cluster restart -y",
            "cluster wait_for_startup 120",
            "-w resource start p",
            "resource locate p",
            "history peinputs",
            "-H before.tar.gz history peinputs",
        )
        assert "node1" in located and "pe-input-0" in history and "pe-input-0" in report
        assert old.succeed("resource locate p")[0].split()[-1] == "node1"
    finally:
        new.run("cluster destroy -y")


def test_a_cluster_can_be_downgraded(release: Path, tmp_path: Path) -> None:
    old, new = Installation(release, tmp_path), Installation(REPO, tmp_path)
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
        if not (release / "hashell/model/replica_list.py").exists():
            assert read_lists(parse(after.encode())) == {}, "a list that the DC does not maintain must be void"
            assert "current-replicas" not in old.succeed("configure delete hashell-replicas", "configure show")[1]
    finally:
        new.run("cluster destroy -y")


@pytest.mark.parametrize("is_sender_older", [True, False])
def test_monitor_reads_the_stream_of_the_other_release(release: Path, tmp_path: Path, is_sender_older: bool) -> None:
    sender, reader = (release, REPO) if is_sender_older else (REPO, release)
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
