"""A running cluster refuses each hazard in a script and over HTTP, and changes nothing first."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator

import pytest

from hashell.model.exit_codes import ExitCode
from tests.operations.refusals import (
    DATABASE,
    assert_request_is_refused,
    assert_script_is_refused,
    install_database,
    run_script,
    show,
)
from tests.server.harness import HASHELL, Site, served_cluster
from tests.support.patience import wait_until

CONFIGURATION = """
primitive web ocf:pacemaker:Dummy
primitive shop ocf:pacemaker:Dummy
location only-here shop rule -inf: #cluster-name ne embedded
location web-home web 1000: node3
"""


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    """Provide a cluster that the tests damage further and further, so they must run in their order."""
    with served_cluster(tmp_path_factory.mktemp("site"), 3, CONFIGURATION) as running:
        install_database(running)
        yield running


def test_rename_that_stops_a_resource_changes_nothing_without_confirmation(site: Site) -> None:
    conf = site.cluster.node_settings("node1").corosync_conf
    before = conf.read_text(), show(site)
    words = [*HASHELL, "cluster", "rename", "office"]
    done = subprocess.run(words, env=site.environment, input="", capture_output=True, text=True)
    assert done.returncode != 0 and "shop" in done.stderr
    assert (conf.read_text(), show(site)) == before
    site.shell("-y", "cluster", "rename", "office")
    assert "office" in conf.read_text() and "cluster-name=office" in show(site)


def test_all_beside_a_node_stops_no_node(site: Site) -> None:
    assert run_script(site, "cluster stop --all node2").returncode == ExitCode.USAGE
    assert all(map(site.cluster.node_running, site.cluster.names))


def test_fencing_cannot_be_taken_from_data_and_no_deletion_begins(site: Site) -> None:
    site.load(DATABASE)
    script = "configure\ndelete --force web\nproperty stonith-enabled=false\ncommit\n"
    assert_script_is_refused(site, script, "unfenced-data")
    assert_request_is_refused(site, "/v1", {"text": "property stonith-enabled=false"}, "unfenced-data")


def test_list_of_current_replicas_cannot_be_overridden(site: Site) -> None:
    site.shell("-y", "-w", "node", "standby", "node2")
    wait_until(lambda: '="node1 node3"' in show(site))
    assert_script_is_refused(site, "resource meta dbs set track-replicas false", "outdated-replica")
    text = "clone dbs db meta promotable=true track-replicas=false"
    assert_request_is_refused(site, "/v1", {"text": text}, "outdated-replica")
    site.shell("-w", "node", "online", "node2")
    wait_until(lambda: "node2" in site.shell("configure", "show", "hashell-replicas"))
    assert_script_is_refused(site, "node status-attr node2 set master-db 5000", "outdated-replica")
    site.shell("-F", "-w", "--accept-risk=outdated-replica", "configure", "delete", "dbs", "db")


def test_end_of_maintenance_cannot_start_a_second_copy(site: Site) -> None:
    site.shell("-w", "configure", "property", "stonith-enabled=false", "maintenance-mode=true")
    site.shell("-y", "cluster", "stop", "node3")
    site.wait_until_idle()
    for script in ("configure property maintenance-mode=false", "maintenance off"):
        assert_script_is_refused(site, script, "double-start")
    assert_request_is_refused(site, "/v1", {"text": "property maintenance-mode=false"}, "double-start")
    body = {"text": "property maintenance-mode=false", "accept_risks": ["double-start"]}
    assert site.serve().request("POST", "/v1/apply", body, site.admin_token).json["committed"]


def test_nothing_is_changed_without_quorum(site: Site) -> None:
    site.kill_node("node2")
    wait_until(lambda: site.serve().get("/v1/status", site.admin_token).json.get("quorum") is False, timeout=90)
    for script in ("resource stop web", "configure primitive new ocf:pacemaker:Dummy", "cluster rename other"):
        assert_script_is_refused(site, script, "no-quorum")
    preview = subprocess.run([*HASHELL, "--dry-run", "resource", "stop", "web"], env=site.environment, input=b"")
    assert preview.returncode == ExitCode.REFUSED
    assert_request_is_refused(site, "/v1/actions", {"action": "stop", "target": "web"}, "no-quorum")
    assert run_script(site, "resource stop web --accept-risk no-quorum").returncode == 0
    assert "target-role=Stopped" in show(site)
