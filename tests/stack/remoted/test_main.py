"""The programs that start a remote node: their options and start-up errors."""

from __future__ import annotations

import os
import subprocess

import pytest

from hashell.system.launcher import python_command, with_hashell_pythonpath


def say(module: str, *words: str, **environment: str) -> subprocess.CompletedProcess[str]:
    command = [*python_command(module), *words]
    return subprocess.run(
        command, capture_output=True, text=True, env={**with_hashell_pythonpath(os.environ), **environment}
    )


def test_help_lists_the_options_and_bad_ones_are_refused():
    asked = say("hashell.stack.remoted.main", "--help")
    assert asked.returncode == 0 and "--settings FILE" in asked.stdout
    for words in (["--prot", "3"], ["--port"]):
        wrong = say("hashell.stack.remoted.main", *words)
        assert wrong.returncode == 64 and f"unknown option or missing value: {words[0]}" in wrong.stderr


@pytest.mark.parametrize("program", [["hashell.stack.remoted.main"], ["hashell.stack.hashelld", "--remote"]])
def test_settings_that_cannot_be_used_are_named(tmp_path, program):
    wrong = say(*program, "--settings", str(tmp_path / "none"))
    assert wrong.returncode == 78
    assert wrong.stderr.startswith(f"hashell-remoted: error: the settings file {tmp_path / 'none'} cannot be used")


def test_without_a_key_the_file_is_named(settings, tmp_path):
    file = tmp_path / "settings.json"
    file.write_text(settings.to_json())
    wrong = say("hashell.stack.remoted.main", f"--settings={file}", PCMK_authkey_location=str(tmp_path / "authkey"))
    assert wrong.returncode == 78
    assert f"hashell-remoted: error: cannot use the Pacemaker Remote key {tmp_path / 'authkey'}" in wrong.stderr
