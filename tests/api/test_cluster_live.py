"""The API on an embedded cluster: waiting, events, secrets, ACLs and interrupted runs."""

from __future__ import annotations

import signal
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from hashell import api
from tests.api.site import WEB, WITHOUT_DISK, list_changes, locate
from tests.shell.embedded_cluster import cluster, run  # noqa: F401
from tests.support.patience import DEADLINE

ACLS = """\
property enable-acl=true
role watch read xpath:/cib
role limited read xpath:/cib deny ref:home write ref:www
acl_target reader watch
acl_target writer limited
"""
#: Runs hashell, and kills it right after its first write to the cluster.
KILLED = """
import os, sys
from hashell.cli import main
from hashell.client.cluster import Cluster
from hashell.client.secrets import updates as update

def then_die(write):
    return lambda *arguments: (write(*arguments), os.kill(os.getpid(), 9))

Cluster._count_commit, update.write_copies = then_die(Cluster._count_commit), then_die(update.write_copies)
update.map_hosts = lambda hosts, work: list(map(work, hosts))
sys.exit(main(sys.argv[1:]))
"""


@pytest.fixture
def live() -> Iterator[api.Cluster]:
    with api.connect() as connected:
        connected.apply(WEB, prune=True, allow=api.DISRUPTIONS, wait=DEADLINE)
        yield connected


def write_secret(directory: Path, value: str) -> None:
    (directory / "www").mkdir(exist_ok=True)
    (directory / "www/passwd").write_text(f"{value}\n")


def test_a_move_follows_its_plan_and_causes_events(live: api.Cluster) -> None:
    events, plan = live.events(timeout=0), live.plan_action("move", "web")
    with ThreadPoolExecutor() as pool:
        assert pool.submit(live.move, "web", expect=plan.id, wait=DEADLINE).result().committed
    assert {(step.node,) for step in plan.steps} == {locate(live, "www")}
    assert "www" in {event.subject for event in events} and "cli-" not in live.configuration().text


def test_an_edit_stops_the_resource_that_it_deletes(live: api.Cluster) -> None:
    shown = live.configuration()
    text = shown.text[: shown.text.index("primitive www")] + shown.text[shown.text.index("group web") :].replace(
        " www", ""
    )
    result = live.edit(text, shown.revision, allow={"stop"}, expect=live.plan_edit(text, shown.revision).id)
    assert result.committed and all("www" not in node.resources for node in live.status().nodes)


def test_acls_apply_to_every_kind_of_change(live: api.Cluster) -> None:
    with pytest.raises(api.Incomplete) as failure:
        live.apply(ACLS + "primitive bad ocf:pacemaker:Dummy params state=/nonexistent/state", wait=DEADLINE)
    assert failure.value.result.committed
    assert run("-w", "node", "standby", "node2", "reboot").code == 0
    with api.connect(user="reader", local=True) as reader:
        assert reader.has_acls() and reader.status().problems and reader.health().checks
        assert list_changes(reader.plan_action("cleanup", "bad")) == {"delete bad"}
        for method, argument in (
            (reader.stop, "www"),
            (reader.apply, "location l www 5: node1"),
            (reader.apply, "tag t www"),
            (reader.cleanup, ""),
            (reader.online, "node2"),
        ):
            with pytest.raises(api.HashellError) as error:
                method(argument)
            assert error.value.exit_code == 4
    with api.connect(user="writer") as writer:
        assert writer.start("www").committed and "location home" not in writer.configuration().text
    with pytest.raises(api.HashellError), api.connect(user="stranger") as stranger:
        stranger.status()
    assert live.online("node2").changed and "location home" in live.configuration().text
    live.stop("bad")
    assert live.cleanup("bad", wait=DEADLINE).changed


@pytest.mark.parametrize(
    "rules",
    [
        "write xpath:/cib/configuration",
        "write xpath:/cib deny tag:status",
        "write xpath:/cib deny tag:lrm deny tag:acls",
    ],
)
def test_a_hidden_status_is_unknown_and_permits_no_unplanned_stop(live: api.Cluster, rules: str) -> None:
    live.apply(f"property enable-acl=true\nrole editor {rules}\nacl_target author editor")
    with api.connect(user="author") as author:
        for method, argument in ((author.apply, "group web disk www meta target-role=Stopped"), (author.why, "www")):
            with pytest.raises(api.HashellError) as error:
                method(argument)
            assert error.value.exit_code == 4
        status = author.status()
        assert status.partial and {(each.state, each.problem) for each in status.resources} == {("Unknown", False)}
        assert {node.state for node in status.nodes} <= {"unknown", "online"}
        assert "ACLs" in author.plan_action("stop", "web").diagnostics[0].text


def test_secrets_reach_all_nodes_and_are_compared(live: api.Cluster, cluster: Path, tmp_path: Path) -> None:  # noqa: F811
    text = WEB.replace("hunter2", "lrm://")
    for directory in (None, tmp_path):
        with pytest.raises(api.HashellError) as error:
            live.apply(text, secrets=directory, allow={"restart"})
        assert api.messages_of(error.value)[0].reason == "secret-missing"
    write_secret(tmp_path, "opensesame")
    assert live.plan(text, secrets=tmp_path).changed and not list(cluster.glob("embedded/**/www/passwd"))
    assert "opensesame" not in repr(live.apply(text, secrets=tmp_path, allow={"restart"}, wait=DEADLINE))
    first, second = sorted(cluster.glob("embedded/**/www/passwd"))
    first.unlink()
    second.write_text("other\n")
    assert live.plan(text, secrets=tmp_path).changes[0].before == "missing on node1, differs on node2"
    assert [live.apply(text, secrets=tmp_path).changed for _ in range(2)] == [True, False]
    assert first.read_text().strip() == second.read_text().strip() == "opensesame"


def test_wizard_stores_its_password_on_the_nodes(live: api.Cluster, cluster: Path) -> None:  # noqa: F811
    controllers = "controllers=node1=127.0.0.1 node2=127.0.0.2"
    assert run("configure", "property", "maintenance-mode=true").code == 0
    try:
        result = run("-F", "script", "run", "fencing-redfish", "username=lab", "password=Xq7-bmc", controllers)
        assert result.code == 0, result.err
        assert live.configuration().text.count("lrm://") == 2
        assert "ssl_insecure" not in live.configuration().text
        assert [path.read_text().strip() for path in cluster.glob("embedded/**/power-*/password")] == ["Xq7-bmc"] * 4
    finally:
        run("-F", "configure", "property", "stonith-enabled=false", "maintenance-mode=false")


def test_a_run_killed_after_any_write_is_continued_by_the_next(live: api.Cluster, tmp_path: Path) -> None:
    (tmp_path / "new.crm").write_text(WITHOUT_DISK.replace("hunter2", "lrm://"))
    words = ["apply", str(tmp_path / "new.crm"), "--prune", "--allow=stop,restart,move", f"--secrets={tmp_path}"]
    write_secret(tmp_path, "rotated")
    for write in ("stop", "secret on node1", "secret on node2", "commit"):
        killed = subprocess.run([sys.executable, "-c", KILLED, *words], capture_output=True)
        assert killed.returncode == -signal.SIGKILL, (write, killed.stderr)
        # While the resource is still stopping, the next run would repeat the first write.
        assert run("cluster", "wait_for_startup", "120").code == 0
        assert run("verify").code == run("resource", "secret", "check").code == 0
    assert run(*words, "--check").code == run(*words, "-w").code == 0 and locate(live, "www")


def test_a_failover_a_standby_and_a_stop_are_no_drift(live: api.Cluster) -> None:
    """This loses a node, so it must stay the last test."""
    text, lost = WEB + "property cluster-name=shop no-quorum-policy=ignore", live.status().dc
    survivor = "node1" if lost == "node2" else "node2"
    live.apply(text + f"\nlocation pin web inf: {lost}", allow={"move"}, wait=DEADLINE)
    with api.connect(node=lost) as stale, api.connect(node=survivor) as other:
        events = other.events(timeout=DEADLINE)
        assert run("-y", "-N", survivor, "cluster", "stop", lost).code == 0
        next(event for event in events if other.status().dc == survivor)
        with pytest.raises(api.HashellError):
            stale.status()
        assert not other.apply(text, wait=DEADLINE).changed and locate(other, "www") == (survivor,)
        assert other.stop("web").changed and other.standby(survivor).changed
        assert not other.apply(text).changed
