"""The pytest option `--tier`, which selects the fast or the slow test files."""

from __future__ import annotations

from fnmatch import fnmatch
from pathlib import Path

ROOT = Path(__file__).parent
#: Tests that drive a UI, simulate or start whole clusters, start many processes, or process a large corpus.
SLOW = (
    "*_live.py",
    "*/test_live_tools.py",
    "*/test_round_trip.py",
    "*/test_secret.py",
    "adversary/*",
    "agenttools/test_crm_ticket.py",
    "agenttools/test_tools.py",
    "authoring/test_export.py",
    "compat/*",
    "conformance/*",
    "contrib/*",
    "deploy/rolling_upgrade/*",
    "examples/*",
    "health/test_start_alone.py",
    "health/test_unblock.py",
    "model/query/test_equivalence.py",
    "ra/test_contract.py",
    "ra/test_node_attribute_agents.py",
    "ra/test_systemd.py",
    "readme/*",
    "shell/test_interactive.py",
    "shell/test_manual_terminal.py",
    "simulation/*",
    "stack/*/test_daemon.py",
    "stack/crmd/*",
    "stack/embedded/*",
    "stack/supervisor/test_memory.py",
    "stack/supervisor/test_node.py",
    "stack/supervisor/test_scarcity.py",
    "stack/test_launcher.py",
    "test_labrun.py",
    "test_prerequisites.py",
    "tools/packages/*",
    "tools/site/test_browser.py",
    "tui/*",
)
#: Exceptions: the monitor's models, which are tested without a UI.
FAST = ("tui/config_editor/constraint_forms/*", "tui/draft/*", "tui/history/timeline/*")


def pytest_addoption(parser):
    parser.addoption("--tier", choices=("fast", "slow"), help="run only this tier (default: both)")


def pytest_ignore_collect(collection_path, config):
    """Skip the other tier's files before they are imported, which a marker could not do."""
    tier = config.getoption("tier")
    if tier is None or not collection_path.match("test_*.py"):
        return None
    path = str(collection_path.relative_to(ROOT))
    is_slow = any(fnmatch(path, slow) for slow in SLOW) and not any(fnmatch(path, fast) for fast in FAST)
    return None if is_slow == (tier == "slow") else True
