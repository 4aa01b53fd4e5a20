"""The environment of an OCF action."""

from __future__ import annotations

from pathlib import Path

import pytest

from hashell.ra import environment
from hashell.ra.agent_types import AgentId, AgentJob
from hashell.ra.environment import daemon_environment, ocf_environment
from hashell.settings import NodeSettings


def test_hyphenated_parameter_keeps_its_name_and_never_hides_another() -> None:
    job = AgentJob(AgentId("ocf", "test", "x"), "r", "start", params={"a-b": "1", "c_d": "2", "c-d": "3"})
    env = ocf_environment({}, job, "/usr/lib/ocf")
    assert [env[f"OCF_RESKEY_{name}"] for name in ("a-b", "c_d", "c-d")] == ["1", "2", "3"]
    assert "OCF_RESKEY_a_b" not in env


def test_bundled_tools_take_over_when_packages_are_removed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    tool, functions = tmp_path / "attrd_updater", tmp_path / "lib/heartbeat/ocf-shellfuncs"
    functions.parent.mkdir(parents=True)
    functions.touch()
    tool.touch()
    monkeypatch.setattr(environment, "is_real_tool", lambda name: (tmp_path / name).exists())
    base = daemon_environment(NodeSettings(ocf_root=tmp_path), {}, "python3")
    job = AgentJob(AgentId("ocf", "test", "x"), "r", "monitor")
    assert not {"HA_SBIN_DIR", "OCF_FUNCTIONS_DIR"} & set(ocf_environment(base, job, str(tmp_path)))
    tool.unlink()
    functions.unlink()
    env = ocf_environment(base, job, str(tmp_path))
    assert Path(env["HA_SBIN_DIR"], tool.name).exists() and Path(env["OCF_FUNCTIONS_DIR"], functions.name).exists()
