"""The whole site in Chromium: pages and search work, fit a phone screen, and load nothing from other hosts."""

from __future__ import annotations

import functools
import http.server
import threading
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from tests.support.patience import until
from tests.tui.browser import Browser, chromium
from tools.site.__main__ import build

_HOST = "127.0.0.1"
_TELEPHONE = (390, 844)
_PAGES = {
    "index.html": "A real cluster",
    "start/tutorial.html": "Start three nodes",
    "migrate/pcs.html": "pcs status",
    "search.html?q=virtual+IP": "Web server with a virtual IP",
}


class _Quiet(http.server.SimpleHTTPRequestHandler):
    def log_message(self, format: str, *args: object) -> None:
        pass


@pytest.fixture
def site(tmp_path: Path) -> Iterator[str]:
    """Build and serve the site, and provide its URL."""
    pytest.importorskip("furo", reason="make site installs it")
    assert build(tmp_path / "site") == []
    handler = functools.partial(_Quiet, directory=str(tmp_path / "site"))
    with http.server.ThreadingHTTPServer((_HOST, 0), handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://{_HOST}:{server.server_port}"
        server.shutdown()


async def _shows(browser: Browser, words: str) -> bool:
    return words in str(await browser.value("document.body && document.body.innerText"))


@pytest.mark.skipif(not chromium(), reason="there is no Chromium here")
@pytest.mark.timeout(400)
async def test_pages_fit_a_phone_and_load_nothing_from_other_hosts(site: str, tmp_path: Path) -> None:
    async with Browser(tmp_path / "profile", _TELEPHONE) as browser:
        for page, words in _PAGES.items():
            await browser.open(f"{site}/{page}")
            await until(functools.partial(_shows, browser, words), f"{words!r} on {page}", interval=0.1)
            root = "document.documentElement"
            assert await browser.value(f"{root}.scrollWidth <= {root}.clientWidth"), f"{page} is too wide"
        hosts = {urlsplit(one).hostname for one in browser.requests if not one.startswith("data:")}
    assert hosts == {_HOST}
