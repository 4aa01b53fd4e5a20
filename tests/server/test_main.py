"""The token commands, and errors at startup."""

import json
import socket

import pytest

from hashell.client.sources import LiveSource
from hashell.server.main import main
from hashell.settings import NodeSettings


@pytest.fixture
def run(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("hashell.server.main.find_source", lambda node: LiveSource(NodeSettings(ipc_prefix="absent-")))
    return lambda line: (main([*line.split(), "--tokens", "tokens.json"]), *capsys.readouterr())


def test_a_token_is_stored_as_a_hash_and_listed_until_revoked(run, tmp_path):
    code, secret, _ = run("token create ci --user deploy --write --expires 30")
    path = tmp_path / "tokens.json"
    assert code == 0 and secret.strip() not in path.read_text() and not path.stat().st_mode & 0o027
    assert run("token list")[1].splitlines()[1].split()[:3] == ["ci", "write", "deploy"]
    assert run("token create ci")[0]
    assert run("token revoke ci")[0] == 0 and "deploy" not in run("token list")[1]


def test_a_fence_token_of_release_1_5_keeps_its_access(run, tmp_path):
    assert run("token create oncall --write")[0] == 0
    path = tmp_path / "tokens.json"
    stored = json.loads(path.read_text())
    path.write_text(json.dumps(stored | {"fence": [stored["tokens"][0]["digest"]]}))
    assert run("token create ci --write")[0] == run("token create pager --fence")[0] == 0
    listed = [line.split()[:2] for line in run("token list")[1].splitlines()[1:]]
    assert listed == [["oncall", "fence"], ["ci", "write"], ["pager", "fence"]]


@pytest.mark.parametrize(
    ("line", "mentioned"),
    [
        ("token create a/b", "a/b"),
        ("token create a --user root", "root"),
        ("token create a --user=", "--user"),
        ("token create a --fence --user bob", "--fence"),
        ("token revoke absent", "absent"),
        ("--host=", "TLS"),
        ("--host 0.0.0.0 --behind-proxy", "TLS"),
        ("--tls-cert absent.pem", "absent.pem"),
        ("--max-age nan", "nan"),
    ],
)
def test_invalid_arguments_are_named_in_the_error(run, line, mentioned):
    code, out, error = run(line)
    assert code and not out and mentioned in error


def test_startup_fails_if_the_port_is_in_use(run):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        code, _, error = run(f"--port {taken.getsockname()[1]}")
    assert code and "in use" in error


@pytest.mark.parametrize("text", ["", "[]", '{"format": 2, "tokens": []}', '{"format": 1, "tokens": [{"name": 1}]}'])
def test_a_damaged_file_is_not_overwritten(run, tmp_path, text):
    (tmp_path / "tokens.json").write_text(text)
    code, _, error = run("token create a")
    assert code and "tokens.json" in error and (tmp_path / "tokens.json").read_text() == text
