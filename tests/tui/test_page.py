"""The page around the monitor in a browser: all of it comes from the monitor's own server."""

from __future__ import annotations

import re

import pytest

from hashell.tui.web_server import PAGE

textual_serve = pytest.importorskip("textual_serve")


def test_the_page_names_no_other_host_and_only_files_that_are_there() -> None:
    from pathlib import Path

    text = PAGE.read_text()
    links = re.findall(r'(?:href|src)="([^"]+)"|url\("([^"]+)"\)', text)
    files = [link for pair in links for link in pair if link and not link.startswith("data:")]
    assert len(files) == 4 and "<title>hashell monitor</title>" in text
    assert re.search(r'rel="icon"[^>]*href="data:', text)
    for link in files:
        assert (Path(textual_serve.__file__ or "").parent / link).is_file(), link
    assert not re.findall(r"https?://(?!www\.w3\.org/2000/svg)", text)
