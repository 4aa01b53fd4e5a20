"""Every way to delete running resources stops them in the order of their old constraints."""

from __future__ import annotations

import asyncio
import signal
import subprocess
from collections.abc import Callable, Iterator
from contextlib import closing

import pytest

from hashell.client.connection import Connection
from hashell.client.sources import LiveSource
from hashell.operations import guard
from hashell.tui.cluster_changes.executor import ClusterChangeExecutor
from hashell.tui.draft.draft import Draft
from tests.server.harness import HASHELL, Site, served_cluster
from tests.support.patience import wait_until

# The stop of `database` takes a second, and lasts while the file `hold` exists.
AGENT = """#!/bin/sh
cd DIRECTORY; name=$OCF_RESOURCE_INSTANCE; state=$name.$OCF_RESKEY_CRM_meta_on_node
case $1 in
meta-data) echo '<resource-agent name="step"><version>1.1</version><parameters/><actions/></resource-agent>' ;;
start) touch $state ;;
stop)
    echo "stopping $name" >>stops
    if [ $name = database ]; then sleep 1; while [ -e hold ]; do sleep 0.1; done; fi
    rm -f $state; echo "stopped $name" >>stops ;;
monitor) [ -e $state ] || exit 7 ;;
esac
"""
STACK = "primitive mount ocf:test:step\nprimitive database ocf:test:step\ngroup stack mount database\n"
IN_ORDER = ["stopping database", "stopped database", "stopping mount", "stopped mount"]
DELETE = ("configure", "delete", "--force", "stack", "mount", "database")


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with served_cluster(tmp_path_factory.mktemp("site"), 1, "") as site:
        agent = site.cluster.base / "resource.d/test/step"
        agent.parent.mkdir(parents=True)
        agent.write_text(AGENT.replace("DIRECTORY", str(site.directory)))
        agent.chmod(0o755)
        site.environment["CIB_shadow_dir"] = str(site.directory)
        site.shell("cib", "new", "without")
        site.shell("configure", "save", str(site.directory / "without.crm"))
        yield site


@pytest.fixture
def site(cluster: Site) -> Iterator[Site]:
    cluster.load(STACK)
    (cluster.directory / "stops").write_text("")
    yield cluster
    (cluster.directory / "hold").unlink(missing_ok=True)
    cluster.shell("-F", "-w", *DELETE)


def read_stops(site: Site) -> list[str]:
    return (site.directory / "stops").read_text().splitlines()


def source_of(site: Site) -> LiveSource:
    return LiveSource(site.cluster.node_settings("node1"))


def read_cib(site: Site):
    with closing(Connection(place=lambda: source_of(site))) as connection:
        return connection.cib().root


def undo_in_monitor(site: Site) -> None:
    executor = ClusterChangeExecutor(source_of(site))
    asyncio.run(executor.roll_back(executor.last(read_cib(site))))


def delete_in_editor(site: Site) -> None:
    with closing(Draft(Connection(place=lambda: source_of(site)))) as draft:
        draft.delete("stack", "mount", "database")
        draft.commit(shown=draft.config.root)


def roll_back_unconfirmed(site: Site) -> None:
    cib = read_cib(site)
    guard._roll_back(source_of(site), cib, ClusterChangeExecutor(source_of(site)).last(cib))


WAYS: dict[str, Callable[[Site], object]] = {
    "rollback": lambda site: site.shell("-y", "configure", "rollback"),
    "shadow": lambda site: site.shell("-y", "cib", "commit", "without"),
    "force": lambda site: site.shell(*DELETE),
    "action": lambda site: site.shell("-y", "resource", "delete", "stack"),
    "prune": lambda site: site.shell("apply", "--prune", "--allow", "stop", str(site.directory / "without.crm")),
    "undo": undo_in_monitor,
    "editor": delete_in_editor,
    "guard": roll_back_unconfirmed,
}


@pytest.mark.parametrize("way", WAYS)
def test_database_stops_before_its_disk(site: Site, way: str, monkeypatch: pytest.MonkeyPatch) -> None:
    state = site.environment.get("XDG_STATE_HOME") or str(site.directory / ".local/state")
    monkeypatch.setenv("XDG_STATE_HOME", state)  # for the shell's rollback record
    WAYS[way](site)
    assert read_stops(site) == IN_ORDER
    assert read_cib(site).find(".//primitive[@id='mount']") is None


def test_rolling_back_a_deletion_starts_the_resources_again(site: Site) -> None:
    site.shell(*DELETE)
    site.shell("-y", "-w", "configure", "rollback")
    assert (site.directory / "database.node1").exists()


def test_interrupted_deletion_leaves_the_service_running(site: Site) -> None:
    (site.directory / "hold").touch()
    with subprocess.Popen([*HASHELL, *DELETE], env=site.environment, stdin=subprocess.DEVNULL) as process:
        wait_until(lambda: read_stops(site), "the stop")
        process.send_signal(signal.SIGINT)
    (site.directory / "hold").unlink()
    wait_until(lambda: "stopped database" in read_stops(site), "the end of the stop")
    wait_until((site.directory / "database.node1").exists, "the restart")
    assert process.returncode and "target-role" not in site.shell("configure", "show")


def test_script_can_still_delete_resources_that_are_to_keep_running(site: Site) -> None:
    for option in ("maintenance-mode=true", "stop-orphan-resources=false"):
        site.shell("configure", "property", option)
        site.shell("-w", *DELETE)
        site.load(STACK)
        site.shell("-w", "configure", "property", "maintenance-mode=false", "stop-orphan-resources=true")
    assert not read_stops(site)
