"""Each example is loaded into an empty CIB, and the scheduler simulates its start and the loss of a node."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from hashell.cli import main
from hashell.stack.embedded.cluster import first_cib
from tests.examples.sites import EXAMPLES, Site, run
from tests.support.examples import CONFIGURATIONS

#: A new embedded cluster whose fencing device runs on node1.
RUNNING = """<status><node_state id="1" uname="node1" in_ccm="1" crmd="1" join="member" expected="member"><lrm id="1">
<lrm_resources><lrm_resource id="fencing" class="stonith" type="fence_embedded"><lrm_rsc_op id="fencing_last_0"
 operation_key="fencing_start_0" operation="start" crm_feature_set="3.20.0" rc-code="0" op-status="0" call-id="1"
 interval="0" transition-key="1:1:0:a" transition-magic="0:0;1:1:0:a" on_node="node1"/></lrm_resource></lrm_resources>
</lrm></node_state></status>"""
NEW = first_cib().replace("<nodes/>", '<nodes><node id="1" uname="node1"/></nodes>').replace("<status/>", RUNNING)


def test_every_example_passes_check() -> None:
    for path in sorted(EXAMPLES.glob("*.crm")):
        _, _, complaints = run("check", str(path))
        # A unit or agent that this machine lacks is no fault of the example.
        faults = [line for line in complaints.splitlines() if ": error: " in line and "installed here" not in line]
        assert "default-timeouts" not in complaints, complaints
        assert not faults and "Traceback" not in complaints and "internal error" not in complaints, complaints


@pytest.mark.parametrize("method", ["update", "replace"])
def test_every_example_can_be_loaded_into_a_new_embedded_cluster(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, method: str
) -> None:
    """Most examples need -F because their agents may be missing. The one written for embedded clusters does not."""
    monkeypatch.setenv("CIB_file", str(tmp_path / "cib.xml"))
    for path in CONFIGURATIONS:
        (tmp_path / "cib.xml").write_text(NEW)
        force = () if path.stem == "web-cluster" else ("-F",)
        assert main([*force, "configure", "load", method, f"examples/{path.name}"]) == 0
        kept = "fence_embedded" in (tmp_path / "cib.xml").read_text().partition("<status>")[0]
        assert kept == (method == "update" or path.stem == "web-cluster")


def test_replace_is_refused_for_lack_of_fencing_not_for_the_running_device(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    (tmp_path / "cib.xml").write_text(NEW)
    monkeypatch.setenv("CIB_file", str(tmp_path / "cib.xml"))
    assert main(["configure", "load", "replace", "examples/promotable.crm"]) == 1
    said = capsys.readouterr().err
    assert "there is no fencing device" in said and "is running" not in said


@pytest.fixture
def site(tmp_path: Path, request: pytest.FixtureRequest) -> Site:
    return Site(tmp_path, request.param)


@pytest.mark.parametrize("site", [2], indirect=True)
def test_web_systemd_fails_over_and_does_not_fail_back(site: Site) -> None:
    site.load("web-systemd")
    assert set(site.go_on().values()) == {"node1"}
    assert set(site.go_on("-d", "node1").values()) == {"node2"}
    assert set(site.go_on("-u", "node1").values()) == {"node2"}, "nothing moves back by itself"


@pytest.mark.parametrize("site", [2], indirect=True)
def test_drbd_services_run_only_where_the_disk_is_promoted(site: Site) -> None:
    site.load("drbd-active-passive")
    after = site.go_on()
    # The agent decides who may be promoted, which a simulation does not do.
    assert after["data"] == after["database"] == ""
    site.hashell(
        "configure",
        "location",
        "may-be-promoted",
        "disk-clone",
        "rule",
        "$role=Promoted",
        "10:",
        "#uname",
        "eq",
        "node2",
    )
    after = site.go_on()
    assert after["promoted"] == "node2" and {after[r] for r in ("data", "database", "database-ip")} == {"node2"}


def services(after: dict[str, str]) -> dict[str, str]:
    """Return the node of each service, and assert that its address and server are together."""
    found = {name.removesuffix("-server"): node for name, node in after.items() if name.endswith("-server")}
    assert all(after[f"{name}-ip"] == node for name, node in found.items())
    return found


@pytest.mark.parametrize("site", [2], indirect=True)
def test_web_filesystem_fails_over_with_its_disk(site: Site) -> None:
    site.load("web-filesystem")
    assert services(site.go_on()) == {"web": "node1"}
    after = site.go_on("-d", "node1")
    assert services(after) == {"web": "node2"} and after["web-disk"] == "node2"


@pytest.mark.parametrize("site", [4], indirect=True)
def test_n_plus_one_fails_over_to_the_spare_and_fails_back(site: Site) -> None:
    site.load("n-plus-one")
    home = {"shop": "node1", "wiki": "node2", "blog": "node3"}
    assert services(site.go_on()) == home
    assert services(site.go_on("-d", "node2")) == {**home, "wiki": "node4"}
    assert services(site.go_on("-d", "node1")) == {**home, "wiki": "node4", "shop": "node4"}
    assert services(site.go_on("-u", "node2")) == {**home, "shop": "node4"}


@pytest.mark.parametrize("site", [3], indirect=True)
def test_n_to_n_spreads_services_and_stops_some_when_capacity_runs_out(site: Site) -> None:
    site.load("n-to-n")
    after = services(site.go_on())
    assert "" not in after.values() and set(after.values()) == {"node1", "node2", "node3"}
    after = services(site.go_on("-d", "node1"))
    assert sorted(after.values()) == ["node2", "node2", "node3", "node3"]
    after = services(site.go_on("-d", "node2"))
    assert sorted(after.values()) == ["", "", "node3", "node3"] and after["reports"] == ""


@pytest.mark.parametrize("site", [3], indirect=True)
def test_promotable_address_runs_with_the_promoted_instance(site: Site) -> None:
    site.load("promotable")
    after = site.go_on()
    assert after["promoted"] == "node1" == after["db-ip"]


@pytest.mark.parametrize("site", [2], indirect=True)
def test_site_ticket_starts_and_stops_the_service(site: Site) -> None:
    site.load("site-ticket")
    assert site.go_on() == {"shop-ip": "", "shop-server": ""}
    assert set(site.go_on("-g", "shop-ticket").values()) == {"node1"}
    assert set(site.go_on("-r", "shop-ticket").values()) == {""}


@pytest.mark.parametrize("site", [2], indirect=True)
@pytest.mark.parametrize("name", ["postgresql-replicated", "postgresql-paf", "mariadb", "galera", "redis"])
def test_database_address_can_stop_after_the_database(site: Site, name: str) -> None:
    """An aborted transition can leave the address running when no instance is left to demote."""
    site.load(name)
    site.hashell("resource", "stop", "db")
    assert site.go_on() == {"db-ip": ""}
    assert site.go_on("-i", "db-ip_start_0@node1=0") == {"db-ip": ""}


@pytest.mark.parametrize("site", [2], indirect=True)
def test_virtual_machine_migrates_off_a_standby_node(site: Site) -> None:
    site.load("virtual-machine")
    assert site.go_on() == {"guest": "node1"}
    site.hashell("node", "standby", "node1")
    assert re.search(r"Migrate\s+guest\s", site.hashell("simulate", "-x", str(site.path), "-S"))
