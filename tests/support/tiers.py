"""The pytest plugin that selects the tiers of tiers.toml, and lists the files that have outgrown the fast one."""

from __future__ import annotations

import tomllib
from collections import Counter
from fnmatch import fnmatch
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[1]
#: Seconds that a file of the fast tier may take. Exceeding them fails nothing, because the host may be slow.
BUDGET = 2.0
#: Seconds. At the lowest priority, a test may get no CPU time for minutes.
_OFFLINE_TIMEOUT = 3000
_TIER_LISTS = ("fast", "live-systems", "offline-systems", "live", "offline")


def pytest_addoption(parser):
    parser.addoption(
        "--tier", action="append", choices=("fast", "live", "offline"), help="run only these tiers (default: all)"
    )
    parser.addoption("--without-systems", action="store_true", help="leave out the tests of whole clusters and UIs")


def pytest_configure(config):
    config.pluginmanager.register(Tiers(config.getoption("tier"), config.getoption("without_systems")))


class Tiers:
    def __init__(self, selected=None, without_systems=False):
        self.patterns = tomllib.loads((ROOT / "tiers.toml").read_text(encoding="utf-8"))
        self._tier_patterns = [(name, pattern) for name in _TIER_LISTS for pattern in self.patterns[name]]
        self._selected = selected
        self._without_systems = without_systems
        self._seconds = Counter()

    def is_listed(self, path, name):
        """Return whether a test file matches a pattern in the list `name`."""
        relative = str(path).removeprefix(f"{ROOT}/")
        return any(fnmatch(relative, pattern) for pattern in self.patterns[name])

    def find_tier(self, path):
        return self._look_up(path)[1].removesuffix("-systems")

    def _look_up(self, path):
        """Return the position of the first tier pattern that matches a file, and the name of its list."""
        relative = str(path).removeprefix(f"{ROOT}/")
        for position, (name, pattern) in enumerate(self._tier_patterns):
            if fnmatch(relative, pattern):
                return position, name
        return len(self._tier_patterns), "fast"

    def pytest_ignore_collect(self, collection_path):
        """Skip the other tiers' files before they are imported, which a marker could not do."""
        if not collection_path.match("test_*.py"):
            return None
        if self._without_systems and self._look_up(collection_path)[1].endswith("-systems"):
            return True
        return True if self._selected and self.find_tier(collection_path) not in self._selected else None

    @pytest.hookimpl(tryfirst=True)
    def pytest_collection_modifyitems(self, config, items):
        """Set the marker `full`, before `-m` selects by it, and order the files for parallel workers."""
        paths = {item.path for item in items}
        full = {path for path in paths if self.is_listed(path, "full")}
        sampled = {path for path in paths if self.is_listed(path, "sampled")}
        seen = set()
        for item in items:
            function = item.nodeid.partition("[")[0]
            if item.path in full or (item.path in sampled and function in seen):
                item.add_marker(pytest.mark.full)
            seen.add(function)
        if hasattr(config, "workerinput"):
            positions = {path: self._look_up(path)[0] for path in paths}
            items.sort(key=lambda item: positions[item.path])

    def pytest_collection_finish(self, session):
        if self._selected == ["offline"]:
            for item in session.items:
                item.add_marker(pytest.mark.timeout(_OFFLINE_TIMEOUT), append=False)

    def pytest_runtest_logreport(self, report):
        self._seconds[report.fspath] += report.duration

    def pytest_terminal_summary(self, terminalreporter):
        if self._selected != ["fast"]:
            return
        lines = [
            f"{seconds:5.1f} s  {path}"
            for path, seconds in self._seconds.most_common(10)
            if seconds > BUDGET and not self.is_listed(ROOT.parent / path, "fast")
        ]
        if lines:
            terminalreporter.write_line(f"Over {BUDGET:g} s; if the host was idle, add them to tests/tiers.toml:")
            terminalreporter.write_line("\n".join(lines))
