"""Tests that share a start-up do not affect each other, and a failure in a forked process is never lost."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

TESTS = """
import os
import pytest
from tests.simulation.starts import shared_start

PID, STARTS, SIZE = os.getpid(), [], {"nodes": 2}

@shared_start
def start():
    STARTS.append(1)
    return [SIZE["nodes"]]

@pytest.mark.parametrize("number", [1, 2])
def test_shares(number):
    cluster = start()
    assert cluster == [2] and len(STARTS) == 1 and os.getpid() != PID
    cluster.append(number)
    assert start() == [2]

def test_patches_first(monkeypatch):
    monkeypatch.setitem(SIZE, "nodes", 3)
    assert start() == [3]

def test_fails():
    start().append(0)
    raise ValueError("its own error")

def test_follows_a_failure():
    assert start() == [2]

def test_dies_in_the_fork():
    start()
    if os.getpid() != PID:
        os._exit(0)
"""


def test_forked_tests_are_isolated_and_their_failures_are_reported(tmp_path):
    (tmp_path / "test_inner.py").write_text(TESTS)
    command = [sys.executable, "-m", "pytest", "-p", "tests.simulation.starts", "--junitxml=results.xml"]
    variables = {"PYTHONPATH": str(Path(__file__).parents[2]), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    subprocess.run(command, cwd=tmp_path, env=os.environ | variables, capture_output=True, check=False)
    cases = list(ElementTree.parse(tmp_path / "results.xml").iter("testcase"))
    failures = {case.get("name"): result.get("message") for case in cases for result in case}
    assert len(cases) == 6
    assert failures.keys() == {"test_fails", "test_dies_in_the_fork"}
    assert "its own error" in failures["test_fails"]
