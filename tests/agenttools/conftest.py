"""A fixture that runs tools in this process, on a copy of `data/cib.xml`."""

from __future__ import annotations

import shlex
import shutil
from collections.abc import Callable
from pathlib import Path

import pytest

from hashell.agenttools.__main__ import main

DATA = Path(__file__).with_name("data")
Run = Callable[[str], tuple[int, str, str]]


@pytest.fixture
def run(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> Run:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("CIB_file", str(shutil.copy(DATA / "cib.xml", tmp_path)))

    def run(call: str) -> tuple[int, str, str]:
        try:
            code = main(shlex.split(call))
        except SystemExit as end:
            code = int(end.code or 0)
        return int(code), *capsys.readouterr()

    return run
