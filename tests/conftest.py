"""Settings for all tests: a private change history, and no wall-clock limits, because a host may be slow."""

from __future__ import annotations

import contextlib
import fcntl
import gc
import os
from collections.abc import Generator, Iterator
from pathlib import Path

import pytest
from hypothesis import HealthCheck, settings

from hashell.system import cloud
from tests.support import forkserver, prerequisites, tiers
from tests.support.hashellcommand import cib_file, hashell
from tests.support.tiers import pytest_addoption

__all__ = ["cib_file", "hashell", "pytest_addoption"]

#: These need Chromium, or root and hours, so they run only when named on the command line.
collect_ignore = ["browser", "lab", "vm"]

#: These directories test the clients of a cluster, so their nodes and shells may come from a fork server.
FORKING = ("agenttools", "api", "client", "deploy", "health", "operations", "server", "shell", "status", "tui")

#: pytest explains a failed assertion only in test modules and in these.
MODULES_WITH_ASSERTIONS = (
    "tests.agenttools.fake_daemons",
    "tests.deploy.archive.saved_node",
    "tests.examples.sites",
    "tests.health.embedded_cluster",
    "tests.lab.deploy.commands",
    "tests.lab.deploy.units",
    "tests.lab.fencing.sbd_hosts",
    "tests.lab.membership.site_hosts",
    "tests.operations.database",
    "tests.operations.refusals",
    "tests.operations.site",
    "tests.shell.embedded_cluster",
    "tests.simulation.database_run",
    "tests.simulation.fencing_stage",
    "tests.simulation.switchover_stage",
    "tests.simulation.udpu_cluster",
    "tests.stack.cib.daemons",
    "tests.stack.corosyncconf.samples",
    "tests.stack.crmd.failover.slow_fencing",
    "tests.stack.crmd.failover.worlds",
    "tests.stack.embedded.calm_site",
    "tests.stack.embedded.website",
    "tests.stack.stonithd.self_fencing",
    "tests.stack.supervisor.core_node",
    "tests.vm.failover",
)
pytest.register_assert_rewrite(*MODULES_WITH_ASSERTIONS)

settings.register_profile("any machine", deadline=None, derandomize=True, suppress_health_check=[HealthCheck.too_slow])
settings.load_profile("any machine")


def pytest_configure(config: pytest.Config) -> None:
    tiers.pytest_configure(config)
    config.pluginmanager.register(prerequisites)


@pytest.hookimpl(wrapper=True)
def pytest_collection() -> Generator[None, object, object]:
    """Freeze the objects created during collection, so that the garbage collector does not rescan them.

    Tests leave little garbage and memory is plentiful, so collection is also made rarer. It took a tenth of the time.
    """
    gc.disable()
    try:
        return (yield)
    finally:
        gc.freeze()
        gc.set_threshold(20_000, 20, 50)
        gc.enable()


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(collector: pytest.Collector) -> Generator[None, object, object]:
    """Let one worker at a time import a test file, so that the others find its bytecode instead of compiling it too."""
    if not isinstance(collector, pytest.Module):
        return (yield)
    with collector.path.open("rb") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        return (yield)


@pytest.fixture(scope="session", autouse=True)
def state_folder(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """Keep the tests away from the change history of the user who runs them."""
    before = os.environ.get("XDG_STATE_HOME")
    os.environ["XDG_STATE_HOME"] = str(tmp_path_factory.mktemp("state"))
    yield
    if before is None:
        del os.environ["XDG_STATE_HOME"]
    else:
        os.environ["XDG_STATE_HOME"] = before


@pytest.fixture(scope="session", autouse=True)
def no_cloud(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """Hide this host's DMI data, so that tests get the same timing on a cloud instance as elsewhere."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(cloud, "DMI_DIR", tmp_path_factory.mktemp("no-dmi"))
        yield


@pytest.fixture(scope="module", autouse=True)
def forked_programs(request: pytest.FixtureRequest) -> Iterator[None]:
    is_forking = any(request.path.is_relative_to(tiers.ROOT / name) for name in FORKING)
    with forkserver.forking() if is_forking else contextlib.nullcontext():
        yield


@pytest.fixture
def dmi(tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch) -> Path:
    """An empty directory that stands in for this host's DMI data."""
    monkeypatch.setattr(cloud, "DMI_DIR", tmp_path_factory.mktemp("dmi"))
    return cloud.DMI_DIR
