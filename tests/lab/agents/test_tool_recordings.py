"""The real tools still give the recorded results with which `tests/agenttools` compares the bundled ones."""

from __future__ import annotations

import pytest

from tests.agenttools.transcripts import read_results
from tests.lab.harness.peerlab import REPO, peerlab


def test_recording_matches_the_real_tools(monkeypatch: pytest.MonkeyPatch) -> None:
    directory = REPO / "tests/agenttools"
    monkeypatch.chdir(directory)
    transcript = peerlab("tool", "sh", "record_session.sh", "administration.txt", "site.xml")
    assert read_results(transcript.strip()) == read_results((directory / "data/administration.txt").read_text().strip())
