"""A CIB file of three nodes and a session on it."""

from __future__ import annotations

import io
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest

from hashell.cli import main
from hashell.shell.command_definitions.root import root_level
from hashell.shell.command_options import Arguments

CIB = """<cib crm_feature_set="3.20.0" validate-with="pacemaker-4.0" epoch="5" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="cib-bootstrap-options-stonith-enabled" name="stonith-enabled" value="false"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="node1"/>
      <node id="2" uname="node2"/>
      <node id="3" uname="node3"/>
    </nodes>
    <resources/>
    <constraints/>
  </configuration>
  <status/>
</cib>
"""


@dataclass
class Result:
    code: int
    out: str
    err: str


Hashell = Callable[..., Result]


def parse_words(name: str, words: list[str]) -> Arguments:
    """Return what the handler of a command, such as "cluster init", receives for these words."""
    *path, last = name.split()
    command = dict(root_level().walk())[tuple(path)].command(last)
    assert command is not None
    return command.parse(words, name)


@pytest.fixture
def cib_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    path = tmp_path / "cib.xml"
    path.write_text(CIB)
    for name, value in {
        "CIB_file": str(path),
        "CIB_shadow_dir": str(tmp_path),
        "HA_VARRUN": str(tmp_path),  # agents check that it is writable, which /run is only for root
        "HOME": str(tmp_path),
        "NO_COLOR": "1",
        "TERM": "dumb",
    }.items():
        monkeypatch.setenv(name, value)
    for name in ("CIB_shadow", "HASHELL_TALK_TO", "XDG_CACHE_HOME", "XDG_CONFIG_HOME", "XDG_STATE_HOME"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.chdir(tmp_path)
    return path


@pytest.fixture
def hashell(cib_file: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> Iterator[Hashell]:
    """Provide `hashell("configure", "show", stdin=…)`, which runs a command and checks that nothing crashed."""

    def run(*words: str, stdin: str = "") -> Result:
        monkeypatch.setattr("sys.stdin", io.StringIO(stdin))
        capsys.readouterr()
        code = main(list(words))
        captured = capsys.readouterr()
        assert "internal error" not in captured.err, captured.err
        return Result(code, captured.out, captured.err)

    yield run
