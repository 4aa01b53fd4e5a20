"""Logging on a remote node follows Pacemaker's settings."""

from __future__ import annotations

import logging
from pathlib import Path

import pytest

from hashell.stack.log_file import LineFormatter, LogFile
from hashell.stack.process_setup import RepeatFilter
from hashell.stack.remoted.daemon import configure_logging


def logger(folder: Path) -> logging.Logger:
    found = logging.Logger("a remote node", logging.INFO)
    handler = LogFile(folder / "usual.log")
    handler.setFormatter(LineFormatter("%(levelname)s: %(message)s"))
    found.addHandler(handler)
    return found


def write(found: logging.Logger) -> None:
    found.info("a line")
    found.debug("a detail")
    for handler in found.handlers:
        handler.flush()


@pytest.mark.parametrize(
    ("settings", "usual", "other", "shown"),
    [
        ({}, "INFO: a line\n", "", ""),
        ({"PCMK_stderr": "1"}, "INFO: a line\n", "", "INFO: a line\n"),
        ({"PCMK_logfile": "other.log"}, "", "INFO: a line\n", ""),
        ({"PCMK_logfile": "none", "PCMK_stderr": "yes"}, "", "", "INFO: a line\n"),
        ({"PCMK_logfile": "none"}, "", "", ""),
        ({"PCMK_debug": "yes"}, "INFO: a line\nDEBUG: a detail\n", "", ""),
        ({"PCMK_debug": "pacemaker-execd, pacemaker-remoted"}, "INFO: a line\nDEBUG: a detail\n", "", ""),
        ({"PCMK_debug": "pacemaker-execd"}, "INFO: a line\n", "", ""),
    ],
)
def test_log_goes_to_the_configured_destinations(
    settings: dict[str, str], usual: str, other: str, shown: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    found = logger(tmp_path)
    if settings.get("PCMK_logfile", "none") != "none":
        settings = {**settings, "PCMK_logfile": str(tmp_path / settings["PCMK_logfile"])}
    configure_logging(settings, found)
    write(found)
    files = [path.read_text() if path.exists() else "" for path in (tmp_path / "usual.log", tmp_path / "other.log")]
    assert (*files, capsys.readouterr().err) == (usual, other, shown)


def test_each_destination_gets_a_repeated_warning_once(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    found, now = logger(tmp_path), 0.0
    found.handlers[0].addFilter(RepeatFilter(lambda: now))
    configure_logging({"PCMK_stderr": "1"}, found)
    found.warning("bad key")
    found.warning("bad key")
    now = 70.0
    found.warning("bad key")
    write(found)
    expected = "WARNING: bad key\nWARNING: bad key (1 more in the last 70 s)\nINFO: a line\n"
    assert (tmp_path / "usual.log").read_text() == capsys.readouterr().err == expected
