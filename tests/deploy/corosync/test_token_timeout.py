"""The token timeout of clusters that are created, grown and shrunk."""

from __future__ import annotations

from pathlib import Path

import pytest

from hashell.client.host import Host
from hashell.deploy import cluster_join
from hashell.deploy.cluster_init import conf_text
from hashell.deploy.corosync import token_timeout
from hashell.deploy.corosync.conf_validation import validate_conf
from hashell.deploy.host_setup.latency import HostLatency
from hashell.deploy.sbd.settings import QDEVICE_TIMEOUTS, Timeouts, choose_timeouts
from hashell.deploy.setup_options import Options
from hashell.lightclass import replace
from hashell.model.timing.formulas import SBD_LAG, RingTiming
from hashell.settings import NodeSettings
from hashell.stack.corosyncconf.editor import CorosyncEditor
from hashell.stack.corosyncconf.parser import parse_conf
from hashell.stack.corosyncconf.timing import TOLERANT_TOKEN_MS, default_consensus
from hashell.stack.membership.effective_config import compute_totem_values
from hashell.system.cloud import AWS
from tests.deploy.host_setup.fake_host import Machine
from tests.stack.dmi import NITRO, write_dmi


def create_conf(nodes: int, token_ms: int = TOLERANT_TOKEN_MS) -> CorosyncEditor:
    return CorosyncEditor(conf_text([{f"node{n}": f"192.0.2.{n}" for n in range(1, nodes + 1)}], Options(), token_ms))


@pytest.fixture
def target(monkeypatch: pytest.MonkeyPatch) -> cluster_join.JoinTarget:
    """node3 is about to join a new cluster of two nodes."""
    monkeypatch.setattr(cluster_join, "local_hostname", lambda: "node3")
    monkeypatch.setattr(cluster_join, "this_host", lambda: Host("node3", NodeSettings(), local=True))
    monkeypatch.setattr(cluster_join, "Host", Machine)
    monkeypatch.setattr(Machine, "answers", {"pgrep": (1, b"")})
    return cluster_join.JoinTarget(Machine("node1", NodeSettings()), create_conf(2), ["192.0.2.3"], None)


@pytest.mark.parametrize(("nodes", "has_device", "token"), [(2, False, 3650), (4, True, 3650), (3, False, 300)])
def test_init_chooses_a_short_token_only_for_a_lease(
    nodes: int, has_device: bool, token: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(token_timeout, "measure_latency", lambda _hosts: [HostLatency("node1", 2)])
    hosts = [Machine(f"node{n}", NodeSettings()) for n in range(nodes)]
    assert token_timeout.choose_initial_token(hosts, has_device=has_device)[0] == token


def test_a_grown_cluster_equals_one_created_with_three_nodes(target: cluster_join.JoinTarget) -> None:
    assert not replace(target, text=create_conf(1)).should_shorten_token()
    assert target.should_shorten_token() and replace(target, voter=True).should_shorten_token()
    assert replace(target, token_ms=300).new_conf() == str(create_conf(3, 300))


@pytest.mark.parametrize(
    ("path", "value"),
    [
        ("totem.token", "3650"),
        ("totem.consensus", "9000"),
        ("totem.token_coefficient", "100"),
        ("quorum.last_man_standing", "1"),
    ],
)
def test_join_keeps_the_token_after_the_user_has_set(target: cluster_join.JoinTarget, path: str, value: str) -> None:
    target.text.set(path, value)
    assert not target.should_shorten_token()


def test_join_keeps_a_token_that_was_changed_in_an_editor(target: cluster_join.JoinTarget) -> None:
    assert not replace(target, text=CorosyncEditor(str(target.text).replace("3650", "5000"))).should_shorten_token()


@pytest.mark.parametrize(("nodes", "token", "warns"), [(3, 300, True), (4, 300, False), (3, 3000, False)])
def test_shrinking_warns_about_a_short_token_without_a_lease(nodes: int, token: int, warns: bool) -> None:
    steps = token_timeout.plan_short_token_warning(str(create_conf(nodes, token)), str(create_conf(nodes - 1, token)))
    assert bool(steps) == warns


@pytest.mark.parametrize(("timeouts", "device"), [(Timeouts(), 0), (QDEVICE_TIMEOUTS, 30)])
def test_the_default_msgwait_covers_the_slowest_detection(timeouts: Timeouts, device: int) -> None:
    ring = RingTiming(TOLERANT_TOKEN_MS / 1000, default_consensus(TOLERANT_TOKEN_MS) / 1000, quorum_device=device)
    assert timeouts.msgwait >= ring.detection + SBD_LAG + timeouts.watchdog


class ShellHost(Host):
    """Another host, whose commands run in a local shell instead of over SSH."""

    def _build_argv(self, command: str) -> list[str]:
        return ["sh", "-c", command]


@pytest.mark.parametrize("is_local", [True, False])
@pytest.mark.parametrize(("nodes", "has_device"), [(1, False), (2, True), (3, False)])
def test_init_uses_the_vendors_timing_if_any_host_is_on_a_cloud(
    dmi: Path, nodes: int, has_device: bool, is_local: bool
) -> None:
    write_dmi(dmi, NITRO)
    hosts = [*(Machine(f"node{n}", NodeSettings()) for n in range(1, nodes)), ShellHost("c", NodeSettings(), is_local)]
    token, reason = token_timeout.choose_initial_token(hosts, has_device=has_device)
    assert token == 30000 and AWS.name in reason
    conf = create_conf(nodes, token)
    values = compute_totem_values(parse_conf(validate_conf(str(conf), bundled=True), "corosync.conf"), nodes)
    assert (values["token"], values["consensus"]) == (30000, 36000)
    assert not conf.has_provisional_token()


def test_join_keeps_the_token_for_a_cloud_node_but_not_for_a_cloud_voter(
    target: cluster_join.JoinTarget, dmi: Path
) -> None:
    write_dmi(dmi, NITRO)
    assert not target.should_shorten_token()
    assert replace(target, voter=True).should_shorten_token()


def test_join_keeps_the_token_for_dlm(target: cluster_join.JoinTarget) -> None:
    dlm = b'<primitive id="dlm" class="ocf" provider="pacemaker" type="controld"/>'
    Machine.answers["cibadmin"] = 0, b"<cib><configuration><resources>%b</resources></configuration></cib>" % dlm
    assert not target.should_shorten_token()


@pytest.mark.parametrize("device", [0, 30])
@pytest.mark.parametrize("token", [0.3, 3.65, 20, 30])
def test_new_sbd_disks_outlast_the_token_and_cover_the_slowest_detection(token: float, device: int) -> None:
    timeouts = choose_timeouts(token, quorum_device=bool(device))
    assert timeouts.watchdog >= 2 * token and timeouts.msgwait >= 2 * timeouts.watchdog and not timeouts.fault()
    assert timeouts.msgwait >= RingTiming(token, 1.2 * token, 0, device).detection + SBD_LAG + timeouts.watchdog
