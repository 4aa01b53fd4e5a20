"""`hashell monitor --web`: the console with a temporary token, on a CIB file and on an embedded cluster."""

from __future__ import annotations

import os
import signal
import socket
from pathlib import Path
from unittest.mock import Mock
from urllib.parse import urlsplit

import pytest

from hashell.client.sources import LiveSource
from hashell.model.exit_codes import ExitCode
from hashell.model.text.xml_format import pretty
from hashell.settings import NodeSettings
from hashell.tui.main import main
from tests.server.harness import served_cluster, temporary_console
from tests.status.clusters import cluster
from tests.support.patience import wait_until

STOP = {"action": "stop", "target": "web"}
ADDITION = {"text": "primitive added ocf:pacemaker:Dummy"}
EDITING_ROUTES = [
    *(f"/v1/{prefix}{step}" for prefix in ("", "configuration/", "console/draft/") for step in ("plan", "apply")),
    "/v1/console/form",
]


@pytest.fixture
def cib(tmp_path: Path) -> Path:
    path = tmp_path / "cib.xml"
    path.write_text(pretty(cluster()))
    return path


@pytest.fixture
def console(cib: Path, tmp_path: Path):
    def start(*options: str, **variables: str):
        inherited = {name: value for name, value in os.environ.items() if not name.startswith(("CIB_", "HASHELL_"))}
        environment = inherited | {"HOME": str(tmp_path), **variables}
        return temporary_console(tmp_path, ["monitor", "--web", "-x", str(cib), *options], environment)

    return start


@pytest.mark.parametrize("options", [(), ("--allow-shell", "--read-only")])
def test_a_read_only_token_changes_nothing(console, cib, options):
    before = cib.read_text()
    with console(*options) as (server, token):
        assert urlsplit(server.url).hostname == "127.0.0.1"
        for path in ("/v1/console/overview", "/v1/console/graph", "/v1/console/timeline", "/v1/health", "/metrics"):
            assert (server.get(path).status, server.get(path, token).status) == (401, 200), path
        assert server.get("/resources/web/active").status == server.get("/health").status == 404
        for path in ("/v1/actions/apply", *EDITING_ROUTES):
            assert server.request("POST", path, STOP, token).status == 403, path
    assert cib.read_text() == before


def test_actions_do_not_include_editing(console, cib):
    with console("--actions") as (server, token):
        session = server.get("/v1/session", token).json
        assert (session["write"], session["fence"], session["plan"]) == (True, True, False)
        for path in EDITING_ROUTES:
            assert server.request("POST", path, ADDITION, token).status == 403, path
        assert server.request("POST", "/v1/actions/apply", STOP, token).json["changed"]
        assert server.request("POST", "/v1/actions/plan", STOP | {"action": "delete"}, token).status == 200
    assert 'value="Stopped"' in cib.read_text() and "added" not in cib.read_text()


def test_an_edit_reaches_the_file_and_then_the_status(console, cib):
    with console("--allow-shell", HASHELL_WEB_TOKEN="chosen") as (server, token):
        assert token == "chosen"
        assert server.request("POST", "/v1/apply", ADDITION, token).json["changed"]
        wait_until(lambda: "added" in server.get("/v1/status", token).text, interval=0.1)
        text = cib.read_text()
        cib.unlink()
        wait_until(lambda: server.get("/v1/status", token).status == 503, interval=0.1)
        cib.write_text(text)
        wait_until(lambda: server.get("/v1/status", token).status == 200, interval=0.1)


def test_ctrl_c_ends_the_console_and_its_token(console, tmp_path):
    with console() as (server, token), server.events(token):
        cookie = server.request("POST", "/v1/session", {"token": token}).headers["Set-Cookie"].partition(";")[0]
        assert server.request("GET", "/v1/status", headers={"Cookie": cookie}).status == 200
        server.process.send_signal(signal.SIGINT)
        assert server.process.wait(60) == 0
    assert {path.name for path in tmp_path.rglob("*")} == {"cib.xml", "console.log"}
    assert token not in server.log.read_text()
    with console() as (server, _):
        assert server.get("/v1/status", token).status == 401
        assert server.request("GET", "/v1/status", headers={"Cookie": cookie}).status == 401


def test_the_console_operates_the_node_that_the_global_option_selects(tmp_path):
    words = ["-N", "node2", "monitor", "--web", "--actions"]
    with served_cluster(tmp_path, nodes=2) as site:
        tokens = site.tokens.path.read_text()
        with temporary_console(tmp_path, words, site.environment) as (server, token):
            assert server.get("/v1/session", token).json["node"] == "node2"
            assert server.get("/v1/status", site.admin_token).status == 401
            assert server.request("POST", "/v1/actions/apply", STOP | {"wait": 60}, token).json["changed"]
        assert "target-role=Stopped" in site.shell("configure", "show", "web")
        assert site.tokens.path.read_text() == tokens


@pytest.fixture
def fail(cib: Path, monkeypatch, capsys):
    """Run a command line that must fail before it prints a token, and return its exit code and error."""
    monkeypatch.chdir(cib.parent)

    def run(line: str) -> tuple[int, str]:
        code = main(["--web", *line.split()])
        out, error = capsys.readouterr()
        assert code and not out and error.count("error:") == 1
        return code, error

    return run


@pytest.mark.parametrize(
    ("line", "mentioned"),
    [
        ("--host=", "TLS"),
        ("--tls-key key.pem", "--tls-cert"),
        ("--port 65536", "65536"),
        ("--plain", "--plain"),
        ("--public-url=ha.test", "ha.test"),
        ("-x absent.xml", "absent.xml"),
        ("-C cib.xml -C cib.xml", "several"),
        ("-p .", "inputs"),
    ],
)
def test_invalid_arguments_are_named_in_the_error(fail, monkeypatch, line, mentioned):
    monkeypatch.setattr("hashell.server.lifecycle.listen", Mock(side_effect=AssertionError))
    assert mentioned in fail(f"-x cib.xml {line}")[1]


def test_a_port_in_use_gives_one_error(fail):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        assert "in use" in fail(f"-x cib.xml -C cib.xml --port {taken.getsockname()[1]}")[1]


def test_a_missing_library_gives_one_error(fail, monkeypatch):
    monkeypatch.setattr("hashell.server.main._LIBRARIES", ("absent_library",))
    code, error = fail("-x cib.xml --port 0")
    assert code == ExitCode.NOT_INSTALLED and "absent_library" in error


def test_a_stopped_cluster_gives_one_error(fail, monkeypatch, tmp_path):
    stopped = LiveSource(NodeSettings(ipc_prefix="absent-", run_dir=tmp_path))
    monkeypatch.setattr("hashell.tui.main.find_source", lambda node: stopped)
    assert fail("--port 0")[0] == ExitCode.DISCONNECT
