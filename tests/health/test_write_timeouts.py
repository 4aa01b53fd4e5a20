"""Health, `commit` and `corosync reload` catch a primary that could write alone before it is fenced."""

from __future__ import annotations

import os
import re
from pathlib import Path
from unittest.mock import AsyncMock, Mock

import pytest

from hashell.client import timing_report
from hashell.client.host import Host
from hashell.client.sources import LiveSource
from hashell.health.fencing import check_timeouts
from hashell.health.results import State
from hashell.model.diagnostics import HashellError
from hashell.model.hazards import Hazard
from hashell.model.timing.formulas import CONSENSUS_KEY, TOKEN_KEY, TWO_NODE_KEY
from hashell.operations.timing import find_timing_risks
from hashell.shell.timing_warnings import confirm_conf_timing

REPO = Path(__file__).parents[2]
FENCING = (REPO / "examples/fencing-redfish.crm").read_text()
RECIPE_FILE = (REPO / "examples/drbd-r0.res").read_text()
RESOURCE_FILE = RECIPE_FILE.replace('drbd_fence_peer"', 'crm-fence-peer.sh --timeout 90 --dc-timeout 90"')
CLONE = "\nclone copies data meta promotable=true\nlocation pair copies -inf: node3\n"
DRBD = f"primitive data ocf:linbit:drbd params drbd_resource=r0{CLONE}"
PGSQL = f"primitive data ocf:heartbeat:pgsql params rep_mode=sync pgdata=PGDATA{CLONE}"
MARIADB = f"primitive data ocf:heartbeat:mariadb params node_list=node1{CLONE}"
LAYOUTS = {"pair": {TWO_NODE_KEY: 1}, "three": {}, "device": {"quorum.device.model": "net"}}


class Cluster:
    """A CIB file that passes for a live cluster, with stand-ins for the ring and for the programs on its hosts."""

    def __init__(self, settle, directory, monkeypatch):
        self._settle, self._directory, self._monkeypatch = settle, directory, monkeypatch
        monkeypatch.setenv("PATH", str(directory), prepend=os.pathsep)
        self.set_ring(3650, "pair")

    def load(self, configuration, risk=""):
        self.context = self._settle(configuration.replace("PGDATA", str(self._directory)), FENCING, risk)
        self.context.is_live = True
        self.context.access = {f"node{i}": Host(f"node{i}", self.context.settings, local=True) for i in (1, 2, 3)}

    def set_ring(self, token, layout):
        values = {TOKEN_KEY: token, CONSENSUS_KEY: token * 12 // 10, **LAYOUTS[layout]}
        self._monkeypatch.setattr(timing_report, "_read_cmap", AsyncMock(return_value=values))

    def install(self, program, output, status=0):
        (self._directory / program).write_text(f"#!/bin/sh\ncat <<'END'\n{output}\nEND\nexit {status}\n")
        (self._directory / program).chmod(0o755)

    def set_timeouts(self, seconds):
        self.install("drbdadm", re.sub(r"(--timeout|--dc-timeout) \d+", rf"\1 {seconds}", RESOURCE_FILE))
        self.install("my_print_defaults", f"--read_only\n--loose-rpl-semi-sync-master-timeout={seconds}000")
        (self._directory / "postgresql.conf").write_text(f"wal_sender_timeout = {seconds}s\n")

    def check(self):
        return {check.state for check in check_timeouts(self.context)}

    def commit(self, configuration, **options):
        """Load a configuration, and return the hazard of each risk of its commit, or None for a mere warning."""
        base = self.context.cib
        self.load(configuration)
        risks = find_timing_risks(base, self.context.cib, LiveSource(self.context.settings), **options)
        return [risk.hazard for risk in risks]

    def reload(self, token=3650):
        """Return the same for the reload of a two-node corosync.conf with this token timeout."""
        session = Mock(cib=self.context.connection.cib)
        session.cluster().source = LiveSource(self.context.settings)
        confirm_conf_timing(session, f"totem {{\n token: {token}\n}}\nquorum {{\n two_node: 1\n}}\n")
        return [risk.hazard for risk in session.confirm_risks.call_args.args[0]]


@pytest.fixture
def cluster(settle, tmp_path, monkeypatch):
    return Cluster(settle, tmp_path, monkeypatch)


@pytest.mark.parametrize(("resource", "state"), [(DRBD, State.PROBLEM), (PGSQL, State.PROBLEM), (MARIADB, State.NOTE)])
@pytest.mark.parametrize("layout", LAYOUTS)
def test_short_timeout_is_reported_with_the_least_safe_value(cluster, resource, state, layout):
    cluster.load(resource)
    for token in (300, 3650, 30000):
        cluster.set_ring(token, layout)
        cluster.set_timeouts(60)
        checks = list(check_timeouts(cluster.context))
        assert [(check.node, check.state) for check in checks] == [("node1", state), ("node2", state)]
        least = int(re.search(r"\d+", checks[0].advice)[0].removesuffix("000"))
        cluster.set_timeouts(least - 1)
        assert cluster.check() == {state}
        cluster.set_timeouts(least)
        assert cluster.check() == {State.OK}


@pytest.mark.parametrize(("resource", "page"), [(DRBD, "drbd.md"), (PGSQL, "postgresql-replicated.md")])
def test_values_in_the_recipes_pass(cluster, resource, page):
    text = (REPO / "docs/recipes" / page).read_text()
    rows = re.findall(r"^\| \D*(\d+), as .* \| (\d+)s? \| (\d+)s? \|$", text, re.M)
    assert len(rows) == 3
    assert set(re.findall(r"(?:--timeout|--dc-timeout|wal_sender_timeout =) (\d+)", text)) == {rows[0][1]}
    cluster.load(resource)
    for token, usual, with_device in [*rows, (300, *rows[0][1:])]:
        for layout in LAYOUTS:
            cluster.set_ring(int(token), layout)
            cluster.set_timeouts(with_device if layout == "device" else usual)
            assert cluster.check() == {State.OK}, (token, layout)


@pytest.mark.parametrize(
    ("old", "new", "state"),
    [
        ("", "", State.OK),
        ("resource-and-stonith", "resource-only", State.PROBLEM),
        ('drbd_fence_peer"', 'drbd_fence_peer || exit 7"', State.NOTE),
    ],
)
def test_own_drbd_handler_is_safe_with_any_token_if_writes_wait_for_it(cluster, old, new, state):
    cluster.load(DRBD)
    cluster.set_ring(30000, "device")
    cluster.install("drbdadm", RECIPE_FILE.replace(old, new))
    assert cluster.check() == {state}


@pytest.mark.parametrize(("with_hosts", "hazards"), [(True, [None]), (False, [])])
def test_missing_program_is_no_warning_before_a_wizard_has_prepared_the_hosts(cluster, with_hosts, hazards):
    cluster.load("")
    cluster.install("drbdadm", "", status=127)
    assert cluster.commit(DRBD, with_hosts=with_hosts) == hazards


@pytest.mark.parametrize("resource", [DRBD, PGSQL, MARIADB])
def test_unreadable_setting_is_unknown(cluster, resource):
    cluster.load(resource)
    cluster.install("drbdadm", "", status=10)
    cluster.install("my_print_defaults", "", status=2)
    assert cluster.check() == {State.UNKNOWN}
    assert cluster.reload() == [None]


def test_unreachable_node_is_unknown(cluster):
    cluster.load(DRBD)
    cluster.set_timeouts(90)
    cluster.context.access["node2"] = "no route to host"
    assert [check.state for check in check_timeouts(cluster.context)] == [State.OK, State.UNKNOWN]


def test_unreadable_token_leaves_the_check_incomplete(cluster):
    cluster.load(DRBD)
    cluster.set_timeouts(90)
    cluster.set_ring(0, "pair")
    with pytest.raises(HashellError):
        cluster.check()
    assert cluster.commit("property stonith-timeout=50s") == [None]


@pytest.mark.parametrize(
    ("dump", "state"),
    [
        (RESOURCE_FILE.replace("crm-fence-peer.sh", "custom"), State.NOTE),
        ("resource r0 {\n}", State.PROBLEM),
        ("resource r0 {\n net {\n protocol A;\n }\n}", State.NOTE),
    ],
    ids=["custom handler", "no fencing policy", "asynchronous"],
)
def test_drbd_without_the_usual_handler_is_not_ok(cluster, dump, state):
    cluster.load(DRBD)
    cluster.install("drbdadm", dump)
    assert cluster.check() == {state}


@pytest.mark.parametrize(
    "resource", [PGSQL.replace("=sync", "=async"), DRBD.replace("meta", "meta target-role=Stopped")]
)
def test_asynchronous_or_disabled_resource_is_not_checked(cluster, resource):
    cluster.load(resource)
    assert not cluster.check()


@pytest.mark.parametrize("resource", [DRBD, PGSQL])
def test_commit_is_a_hazard_when_it_adds_a_primary_or_slows_fencing(cluster, resource):
    cluster.load("")
    cluster.set_timeouts(60)
    assert cluster.commit(resource) == [Hazard.UNSAFE_TIMING]
    assert not cluster.commit("primitive other Dummy")
    cluster.set_timeouts(100)
    assert not cluster.commit("primitive spare stonith:fence_x params pcmk_reboot_timeout=1")
    assert cluster.commit("primitive spare stonith:fence_x params pcmk_reboot_timeout=30") == [Hazard.UNSAFE_TIMING]


def test_timeout_that_is_already_too_short_blocks_no_change(cluster):
    cluster.load(DRBD.replace("meta", "meta target-role=Stopped"))
    cluster.set_timeouts(60)
    assert not cluster.commit(DRBD)
    assert cluster.commit("property stonith-timeout=50s") == [None]
    assert cluster.reload() == [None]


def test_enabling_fencing_for_an_existing_primary_is_no_hazard(cluster):
    cluster.load(f"{DRBD}property stonith-enabled=false", "unfenced-data")
    cluster.set_timeouts(60)
    assert cluster.commit("property stonith-enabled=true") == [None]


def test_timeout_of_lossy_replication_only_warns(cluster):
    cluster.load("")
    cluster.set_timeouts(60)
    assert cluster.commit(MARIADB) == [None]


@pytest.mark.parametrize("resource", [DRBD, PGSQL])
def test_reload_of_a_longer_token_is_a_hazard(cluster, resource):
    cluster.load(resource)
    cluster.set_timeouts(100)
    assert not cluster.reload()
    assert cluster.reload(30000) == [Hazard.UNSAFE_TIMING]
