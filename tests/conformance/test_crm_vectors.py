"""The language cases, run through `hashell` in this process and compared with crmsh's recorded results."""

from __future__ import annotations

import io
import re
import shlex
import tomllib
from pathlib import Path

import pytest

from hashell.cli import main
from tests.conformance import crm_vectors

DEVIATIONS = tomllib.loads((Path(__file__).parent / "deviations.toml").read_text())


def run(line: str, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> tuple[int, str, str]:
    words = shlex.split(line)[1:]
    stdin = io.StringIO("")
    if "<" in words:
        stdin = io.StringIO(Path(words[words.index("<") + 1]).read_text(errors="replace"))
        words = words[: words.index("<")]
    monkeypatch.setattr("sys.stdin", stdin)
    code = main(words)
    return code, *capsys.readouterr()


@pytest.mark.parametrize("name", crm_vectors.load())
def test_result_matches_crmsh_or_a_known_deviation(
    name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    case = crm_vectors.load()[name]
    for key, value in crm_vectors.prepare(case, tmp_path).items():
        monkeypatch.setenv(key, value)
    for variable in ("CIB_shadow", "HASHELL_TALK_TO"):
        monkeypatch.delenv(variable, raising=False)
    monkeypatch.chdir(tmp_path)
    found = crm_vectors.difference(case, tmp_path, lambda line: run(line, monkeypatch, capsys))
    assert found == DEVIATIONS.get(name, {}).get("differs", "")
    if option := re.search(r"--keep-going|--accept-risk=[a-z-]+", DEVIATIONS.get(name, {}).get("reason", "")):
        crm_vectors.prepare(case, tmp_path)
        case = {**case, "cmd": case["cmd"].replace("crm", f"crm {option[0]}", 1)}
        assert not crm_vectors.difference(case, tmp_path, lambda line: run(line, monkeypatch, capsys))


@pytest.mark.full
@pytest.mark.parametrize("name", list(crm_vectors.load())[::15])
def test_separate_processes_give_the_same_result(name: str) -> None:
    """`make conformance` runs all cases this way."""
    assert crm_vectors.compare_by_process(crm_vectors.load()[name]) == DEVIATIONS.get(name, {}).get("differs", "")


def test_deviations_are_explained() -> None:
    assert all(len(entry["reason"]) > 5 and entry["differs"] in ("rc", "cib", "show") for entry in DEVIATIONS.values())
    assert set(DEVIATIONS) <= set(crm_vectors.load())
