"""No shell command and no HTTP route reveals a password, wherever in the cluster it is.

The commands come from the command table and the routes from the application, so a new one is searched by default.
"""

from __future__ import annotations

import bz2
import contextlib
import gzip
import os
import re
import shlex
import shutil
import stat
from collections.abc import Iterator
from dataclasses import asdict
from pathlib import Path
from unittest.mock import MagicMock, patch

import pytest

from hashell import api
from hashell.server.app import create_app
from hashell.shell.command_definitions.root import root_level
from hashell.shell.command_table import Command, iter_unique_levels
from tests.server.harness import Site, served_cluster
from tests.shell import walk
from tests.shell.manual_examples import _before, name_of, run
from tests.support.hashellcommand import CIB
from tests.support.passwords import MARK, PLANTED

#: Another program's log. The first two passwords can be recognized only by their value.
LOG = "".join(
    f"{{when}} node1 crmd: {text}\n"
    for text in (
        "Result of monitor operation for web on node1: error (HushFence was rejected)",
        "Result of start operation for web on node1: error (no answer from /services/HushFirst)",
        "web ran ipmitool -U admin -P HushIpmi, mysql -pHushMysql and tool --password HushOption",
    )
)
FAILURE = 'operation="start" exit-reason="HushMeta was rejected by db://u:HushReason@db1"'

COMMANDS = {
    name_of(path, command): (path, command)
    for path, level in iter_unique_levels(root_level())
    for command in level.commands
    if command.example
}
#: Why the commands with these needs do not run here.
UNAVAILABLE = {
    "machine": "they reconfigure the host",
    "disk": "they write to a shared disk",
    "paf": "they need PostgreSQL",
    "terminal": "they print nothing without one; test_redaction.py and the monitor's tests cover them",
}
#: The commands that take nodes down. The walk of test_manual_live.py searches their output.
DISRUPTIVE = {
    "cluster/start", "cluster/stop", "cluster/restart", "cluster/destroy", "cluster/kill", "cluster/drill",
    "cluster/crash_test", "cluster/rename", "node/fence", "node/clearstate", "resource/force-promote",
}  # fmt: skip
#: The files that exist to be loaded again. They keep their passwords, so only their owner may read them.
EXPORTS = (
    "backup.crm", "state.xml", "graph.xml", "shadow.*", ".shadow.*", ".local/state/hashell/changes/**/*",
    ".cache/hashell/history/**/*", "**/templates/bmc*",
)  # fmt: skip
#: Forms that the examples lack, and mistakes. Each is a script at the top level.
VARIANTS = (
    "configure show",
    "configure show xml",
    "configure show xml web",
    "status full",
    "status -A",
    "status --output-as xml",
    "why spare",
    "why spare node1",
    "why web node1",
    "resource constraints spare",
    "cibstatus show",
    "simulate -x cib.xml -S -s -G graph.xml",
    "simulate -x cib.xml --why spare",
    "configure\nset web.passwd HushNew\ndelete hook spare-nowhere\ndiff\nshow changed\ncommit --plan\ncommit\nrollback",
    "cib new trial\nconfigure delete hook\nresource param web set passwd HushNew\ncib diff\ncib commit trial",
    "resource param cache set fake db://u:HushNew@db1\nconfigure rollback list",
    "node attribute node1 set db_password HushNew",
    "configure primitive new Dummy params passwd=HushNew oops",
    "configure primitive new Dummy params passwd='HushNew",
    "configure alert new /bin/true to https://chat.example/HushNew oops",
    "resource secret web set pin HushNew",
    "apply --check planted.crm",
    "apply --check --prune web.crm",
    "check planted.crm",
    "fmt --diff planted.crm",
    "script verify fencing-ipmi controllers=node1=192.0.2.9 username=admin password=HushNew",
    "script verify fencing-ipmi controllers=node1=192.0.2.9 username=admin 'password=Hush\\New Hush'",
    "history\nsource report\nshow 1 status\ndiff 1 live status\nwdiff 1 live\nevents log\ntransition log 1",
    "analyze report",
    "configure template new bmc fencing-ipmi params controllers=node1=192.0.2.9 username=admin password=HushNew\n"
    "configure template show bmc",
    "ra validate ocf:pacemaker:Dummy passwd=HushNew",
)


def read_files(folder: Path) -> dict[Path, bytes]:
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def find_leaks(text: str) -> list[str]:
    return [line for line in text.splitlines() if MARK in line]


def find_leaking_files(folder: Path, before: dict[Path, bytes]) -> list[str]:
    """Return the new or changed files that hold a password, except private exports and the CIB in use."""
    exports = {path for pattern in EXPORTS for path in folder.glob(pattern)}
    leaks = []
    for path, data in read_files(folder).items():
        is_private = path in exports and stat.S_IMODE(path.stat().st_mode) == 0o600
        if before.get(path) != data and not is_private and path != folder / "cib.xml":
            leaks += [f"{path}: {line}" for line in find_leaks(unpack(data))]
    return leaks


def unpack(data: bytes) -> str:
    unpacked = (
        bz2.decompress(data) if data[:3] == b"BZh" else gzip.decompress(data) if data[:2] == b"\x1f\x8b" else data
    )
    return unpacked.decode(errors="replace")


@contextlib.contextmanager
def working_in(folder: Path, **variables: str) -> Iterator[None]:
    environ = {"HOME": str(folder), "HA_VARRUN": str(folder), "PATH": os.environ["PATH"], "TERM": "dumb"}
    with patch.dict(os.environ, environ | variables, clear=True), contextlib.chdir(folder):
        yield


def run_and_search(folder: Path, script: str, *words: str) -> list[str]:
    """Run a script with its input echoed, and return what it leaked in output and files."""
    before = read_files(folder)
    result = run("-F", "-R", *words, stdin=f"{script}\n")
    assert "internal error" not in result.err, result.err
    return find_leaks(result.out + result.err) + find_leaking_files(folder, before)


@pytest.fixture(scope="module")
def planted(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Provide a directory with a CIB file and a report, as the manual's examples need them, full of passwords."""
    folder = tmp_path_factory.mktemp("planted")
    cib = folder / "cib.xml"
    cib.write_text(CIB)
    (folder / "planted.crm").write_text(PLANTED)
    with working_in(folder, CIB_file=str(cib)):
        walk.prepare(folder, cib)
        assert run("-F", "configure", "load", "update", "planted.crm").code == 0
    failed = cib.read_text().replace('operation="start"', FAILURE, 1).replace('rc-code="0"', 'rc-code="1"', 1)
    transient = '<nvpair id="t" name="session_token" value="HushTransient"/>'
    attributes = f'<transient_attributes id="1"><instance_attributes id="s">{transient}</instance_attributes>'
    cib.write_text(failed.replace("<lrm ", f"{attributes}</transient_attributes><lrm ", 1))
    assert set(re.findall(rf"{MARK}\w*", PLANTED)) <= set(re.findall(rf"{MARK}\w*", cib.read_text()))
    for path in folder.rglob("pe-input-1.bz2"):
        path.write_bytes(bz2.compress(cib.read_bytes()))
    with (folder / "report/node1/pacemaker.log").open("a") as log:
        log.write(LOG.format(when="2026-01-31 14:00:03,100"))
    return folder


def search_on_file(planted: Path, folder: Path, script: str, *words: str, setup: list[list[str]]) -> list[str]:
    shutil.copytree(planted, folder)
    with working_in(folder, CIB_file=str(folder / "cib.xml"), CIB_shadow_dir=str(folder)):
        for command in setup:
            run(*command)
        return run_and_search(folder, script, *words)


def test_every_exemption_is_still_needed() -> None:
    assert DISRUPTIVE.issubset(COMMANDS)
    assert {command.needs for _, command in COMMANDS.values()} == {"", "cluster", "embedded", *UNAVAILABLE}


@pytest.mark.parametrize("name", [name for name, (_, command) in COMMANDS.items() if not command.needs])
def test_command_leaks_nothing(name: str, planted: Path, tmp_path: Path) -> None:
    path, command = COMMANDS[name]
    for form in ("text", "json") if command.read_only else ("text",):
        words = ("--output-as", form, *path)
        assert not search_on_file(planted, tmp_path / form, command.example, *words, setup=_before(path, command))


@pytest.mark.parametrize("script", VARIANTS)
@pytest.mark.parametrize("form", ["text", "json"])
def test_variant_leaks_nothing(script: str, form: str, planted: Path, tmp_path: Path) -> None:
    assert not search_on_file(planted, tmp_path / form, script, "--output-as", form, setup=[])


def test_dry_run_leaks_nothing(planted: Path, tmp_path: Path) -> None:
    script = "resource param web set passwd HushNew\nconfigure delete hook"
    assert not search_on_file(planted, tmp_path / "copy", script, "--dry-run", setup=[])


def test_python_api_leaks_nothing(planted: Path) -> None:
    with api.connect(file=planted / "cib.xml") as cluster:
        results = [cluster.status(), cluster.configuration(), cluster.why("spare"), cluster.why("web")]
        results.append(cluster.plan(walk.WEB, prune=True, force=True))
    assert not find_leaks("\n".join(str(asdict(result)) for result in results))


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    """Provide a running cluster with the planted passwords, a stored secret and a log that quotes them."""
    with served_cluster(tmp_path_factory.mktemp("site"), 2, "") as running:
        running.load(walk.SETUP.replace(" meta promotable=true", " meta"), wait=False)
        running.load(PLANTED, wait=False)
        running.wait_until_idle()
        with working_in(running.directory, HASHELL_EMBEDDED_DIR=str(running.cluster.base)):
            assert run("resource", "secret", "ip", "set", "passwd", "HushStored").code == 0
            assert run("node", "status-attr", "node1", "set", "session_token", "HushTransient").code == 0
        (running.cluster.node_settings("node1").log_dir / "other.log").write_text(LOG.format(when=""))
        yield running


def is_live(name: str, command: Command) -> bool:
    return command.needs in ("cluster", "embedded") and name not in DISRUPTIVE


@pytest.mark.timeout(300)
def test_routes_leak_nothing(site: Site) -> None:
    server, token = site.serve(), site.admin_token
    configuration = server.get("/v1/configuration", token).json
    edited = {
        "text": configuration["text"].replace("timeout=20s", "timeout=21s"),
        "revision": configuration["revision"],
    }
    desired = {"text": PLANTED.replace("HushMeta", "HushNew")}
    action = {"action": "unmanage", "target": "cache"}
    form = {"edits": [{"subject": "web"}]}
    form["edits"][0]["revision"] = server.request("POST", "/v1/console/form", form, token).json["revision"]
    draft = {"edits": [{**form["edits"][0], "values": [["description", "password=HushNew"]]}]}
    bodies = {
        "/v1/session": {"token": token},
        "/v1/console/form": form,
        "/v1/console/draft/plan": draft,
        "/v1/console/health": {},
        "/v1/configuration/plan": edited,
        "/v1/configuration/apply": edited,
        "/v1/plan": desired,
        "/v1/apply": desired,
        "/v1/console/draft/apply": draft,
        "/v1/actions/plan": action,
        "/v1/actions/apply": action,
    }
    routes = [(each.method, each.resource.canonical) for each in create_app(MagicMock(demo=None)).router.routes()]
    assert {path for method, path in routes if method == "POST"} == set(bodies)
    leaks = []
    # The changes come first, so that the events and the timeline have something to tell.
    for method, path in [*(("POST", path) for path in bodies), *(each for each in routes if each[0] != "POST")]:
        if path == "/v1/events":
            with server.events(token, "?status=true", {"Last-Event-ID": "0"}) as messages:
                while (message := next(messages))["event"] != "status":
                    leaks += find_leaks(str(message))
            leaks += find_leaks(str(message))
            continue
        for name in ("web", "cache", "spare", "log", "node1") if "{id}" in path else ("",):
            reply = server.request(
                method, path.replace("{id}", name), bodies[path] if method == "POST" else None, token
            )
            assert reply.status not in (400, 401, 403, 500), (method, path, reply.text)
            leaks += [f"{path}: {found}" for found in re.findall(rf".{{0,80}}{MARK}\w*", reply.text)]
    assert not leaks + find_leaks(server.log.read_text())


@pytest.mark.timeout(300)
def test_commands_on_a_cluster_leak_nothing(site: Site, tmp_path: Path) -> None:
    scripts = [(command.example, path) for name, (path, command) in COMMANDS.items() if is_live(name, command)]
    scripts += [(script, ()) for script in ("status full", "history log", "history events all", "why spare")]
    with working_in(tmp_path, HASHELL_EMBEDDED_DIR=str(site.cluster.base)):
        log = site.cluster.node_settings("node1").log_dir / "other.log"
        with log.open("a") as file:
            file.write("the service was started with HushStored\n")
        leaks = run_and_search(tmp_path, f"report -d -E {shlex.quote(str(log))} unpacked")
        assert "was started with" in (tmp_path / "unpacked/node1/other.log").read_text()
        log.write_text(LOG.format(when=""))
        for script, path in scripts:
            leaks += run_and_search(tmp_path, script, *path)
    assert not leaks
