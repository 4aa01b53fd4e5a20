"""The predicted failover of each service for the loss of its node."""

from __future__ import annotations

from dataclasses import replace

import pytest
from lxml import etree

from hashell.model.timing.formulas import RingTiming
from hashell.overview.crm_mon.facts import facts_of
from hashell.status.dashboard.daemon_state import DaemonState
from hashell.status.dashboard.problem_detection import problems_of
from hashell.status.failover_summary import changed_takeovers, takeovers
from hashell.status.listing.display import Display
from hashell.status.membership.lease_view import LeaseView
from hashell.why import build_explanation, explain
from hashell.why.explanation import Answer
from hashell.why.failover import HostFindings
from tests.model.fencing_lease_policy.cibs import DB, DISK, HERE, SITE, cib, history

ALL = f"{SITE}{DISK}\n{DB}\ngroup data disk db\nprimitive ipmi1 stonith:fence_ipmilan"
LEASE = LeaseView("held", seconds=0.26)
STARTED = history("web").replace("/>", ' exec-time="240"/>', 1)


def test_estimate_excludes_the_unknown_start_time_of_a_new_server() -> None:
    """An address starts at once, but a server's start time is known only after its first start."""
    said = "site is unavailable for about 0.4 s plus the start time of web when its node is lost (lease)"
    assert changed_takeovers(cib(""), cib(SITE), LEASE) == [said]
    address = "primitive ip IPaddr2 params ip=192.0.2.1"
    assert "for about 0.4 s when" in changed_takeovers(cib(""), cib(address), LEASE)[0]


def test_only_services_whose_failover_changed_are_reported() -> None:
    before, after = cib(SITE, HERE, STARTED), cib(ALL, HERE, STARTED)
    assert changed_takeovers(cib(""), after, LEASE) == [
        "site is unavailable for about 0.6 s when its node is lost (lease)",
        "data waits for fencing by ipmi1 when its node is lost, because disk is stateful",
    ]
    assert [line.split()[0] for line in changed_takeovers(before, after, LEASE)] == ["data"]
    assert not changed_takeovers(after, after, LEASE)


def test_service_that_loses_its_fast_failover_is_reported() -> None:
    slower = cib(f"{SITE}primitive own systemd:own\norder o own site")
    (line,) = [line for line in changed_takeovers(cib(SITE), slower, LEASE) if line.startswith("site")]
    waits = "site waits for fencing when its node is lost, because it is not known whether own shares data"
    assert line == f"{waits}; if own keeps no data on shared disks: `resource meta own set fencing-lease yes`"


def without_node(text: str, lease: LeaseView) -> str:
    """Return the predicted failover text of the group `site`."""
    root = cib(text)
    return takeovers(root)["site"].text(lease.under(root))


@pytest.mark.parametrize(
    ("more", "reason"),
    [
        ("rsc_defaults is-managed=false", "all resources are not managed"),
        ("property fencing-lease=no", "fencing-lease=no; `configure property fencing-lease=auto` changes that"),
        ("primitive far ocf:pacemaker:remote", "ip rule -inf: '#kind' ne cluster` changes that"),
    ],
)
def test_cluster_wide_obstacle_makes_a_service_wait_for_fencing(more: str, reason: str) -> None:
    assert "unavailable for about 0.4 s" in without_node(SITE, LEASE)
    said = without_node(f"{SITE}{more}", LEASE)
    assert said.startswith("waits for fencing when its node is lost") and said.endswith(reason)


@pytest.mark.parametrize(
    ("host", "dc", "expected"),
    [
        (1, 3, "is unavailable for about 0.6 s"),
        (
            2,
            3,
            "waits for fencing when its node is lost, because n2 has no lease: old is not managed; `resource manage",
        ),
        (1, 2, "waits for fencing when its node is lost, because the DC n2 has no lease"),
        (1, 1, "may wait for fencing when its node is lost, because n2 may become the DC"),
    ],
)
def test_a_suspended_lease_is_reported_where_it_delays_the_failover(host: int, dc: int, expected: str) -> None:
    histories = [history("old", "stop"), history("old")]
    histories[host - 1] += history("ip") + STARTED
    root = cib(f"{SITE}primitive old IPaddr2 meta is-managed=false", HERE, *histories)
    root.set("dc-uuid", str(dc))
    assert takeovers(root)["site"].text(LEASE.under(root)).startswith(expected)


def test_a_bundle_node_delays_the_services_of_its_host() -> None:
    bundle = '<bundle id="box"><docker image="x"/><primitive id="inner" class="systemd" type="own"/></bundle>'
    for here, there in ((history("box-0"), ""), ("", history("box-0"))):
        root = cib(SITE, HERE, STARTED + here, there)
        root.find("configuration/resources").append(etree.fromstring(bundle))
        assert ("containers of box" in takeovers(root)["site"].text(LEASE)) == bool(here)


def test_on_fail_fence_makes_every_service_wait() -> None:
    probed = history("other").replace('"start"', '"monitor"').replace('rc-code="0"', 'rc-code="7"')
    for policy, is_fast in (("restart", True), ("fence", False)):
        other = f"primitive other ocf:pacemaker:Dummy op monitor interval=10s on-fail={policy}"
        takeover = takeovers(cib(SITE + other, HERE, STARTED, probed))["site"]
        assert takeover.covered == is_fast
        assert ("on-fail=fence" in takeover.text(LEASE)) != is_fast


@pytest.mark.parametrize("value", ["unfencing", "UNFENCING"])
def test_a_member_that_awaits_unfencing_is_named(value: str) -> None:
    said = without_node(f"{SITE}primitive fabric stonith:fence_scsi meta provides={value}", LEASE)
    assert said.endswith("because n2 has not been unfenced yet")


def test_service_waits_for_fencing_while_a_node_has_no_known_lease() -> None:
    """For example, a Corosync node has joined, and it is not yet known that it has no lease."""
    said = without_node(SITE, replace(LEASE, reason="node 4 has said nothing of one yet"))
    assert said.endswith("because nodes have no lease: node 4 has said nothing of one yet")


def test_service_stays_down_if_one_more_loss_ends_quorum() -> None:
    last = replace(LEASE, spare=False)
    assert without_node(SITE, last).startswith("stays down when its node is lost")
    assert "unavailable" not in without_node(f"{SITE}property no-quorum-policy=ignore", last)


def test_no_prediction_is_made_without_fencing() -> None:
    assert not takeovers(cib(f"{SITE}property stonith-enabled=false"))


def test_slow_start_gives_advice_to_clone() -> None:
    assert "0.2 s faster" in takeovers(cib(SITE, HERE, STARTED))["site"].advice()
    assert not takeovers(cib(SITE))["site"].advice()


def test_why_includes_the_prediction_only_with_a_lease() -> None:
    there = "\n".join(explain(cib(ALL, HERE, STARTED), "web", lease=LEASE))
    assert "0.6 s when its node is lost" in there and "cloned on all nodes" in there
    assert "node is lost" not in "\n".join(explain(cib(ALL, HERE, STARTED), "web"))
    assert '"question": "node-lost"' in "\n".join(explain(cib(ALL, HERE), "db", form="json", lease=LEASE))


def problems(root: etree._Element, lease: LeaseView | None) -> list[str]:
    facts = facts_of(root, Display(), 1_700_000_100)
    facts.beside = DaemonState(lease=lease)
    return [problem.text for problem in problems_of(facts.board()) if "this node" in problem.text]


def test_status_reports_a_lease_only_if_required_and_missing_or_blocked() -> None:
    none = LeaseView("none", "node3 has none")
    assert not problems(cib(SITE, HERE), none) and not problems(cib(SITE, HERE), None)
    wanted = cib(f"{SITE}property fencing-lease=auto", HERE)
    assert "only after fencing: node3 has none; `configure property fencing-lease=no`" in problems(wanted, none)[0]
    assert not problems(wanted, LeaseView("held", seconds=0.3))
    assert problems(cib(SITE, HERE), LeaseView("muted", "it was left out"))


def test_service_confined_to_one_node_stays_down() -> None:
    bound = f"{ALL}\nlocation only site rule -inf: #uname ne n1"
    assert "site stays down when its node is lost" in "\n".join(explain(cib(bound, HERE, STARTED), "web", lease=LEASE))


def test_service_is_not_started_elsewhere_in_maintenance_mode() -> None:
    said = explain(cib(f"{ALL}\nproperty maintenance-mode=true", HERE, STARTED), "web", lease=LEASE)
    assert "site is not started elsewhere" in "\n".join(said)


@pytest.mark.parametrize(
    ("text", "ring", "is_held"),
    [
        (ALL, RingTiming(0.3, 0.36), True),
        (ALL, RingTiming(5, 6), False),
        (ALL, None, False),
        (f"{ALL}\nproperty no-quorum-policy=ignore", RingTiming(0.3, 0.36), False),
        (f"{DISK}\n{DB}\ngroup data disk db\nproperty stonith-watchdog-timeout=10s", RingTiming(0.3, 0.36), False),
    ],
    ids=["short token", "long token", "two nodes", "quorum ignored", "watchdog"],
)
def test_prediction_includes_a_hold_that_delays_fencing(text: str, ring: RingTiming | None, is_held: bool) -> None:
    takeover = takeovers(cib(f"{text}\nproperty dropout-tolerance=7s", HERE))["data"]
    assert ("7 s" in takeover.text(replace(LEASE, ring=ring))) == is_held


def test_a_clone_with_several_primaries_is_not_said_to_have_one() -> None:
    galera = "primitive db Stateful\nclone galera db meta promotable=true promoted-max=3"
    after = cib(f"{SITE}{galera}\ncolocation c inf: site galera:Promoted")
    (line,) = [line for line in changed_takeovers(cib(""), after, LEASE) if line.startswith("site")]
    assert "promoted" in line and "one node" not in line


def test_only_a_host_that_can_run_the_resource_counts_as_its_failover_target() -> None:
    def predict(*unfit: str, inspected: tuple[str, ...] = ()) -> Answer:
        hosts = HostFindings(inspected, {("ip", node): "no interface" for node in unfit})
        root = cib(f'{ALL} params pcmk_host_list="n1 n2"\nlocation home site 100: n1', HERE, history("ip") + STARTED)
        return build_explanation(root, "web", lease=LEASE, hosts=hosts).answers[-1]

    assert "was not inspected" in predict().causes[0].text
    assert "was not inspected" not in predict(inspected=("n2",)).causes[0].text
    stranded = predict("n2")
    assert "stays down" in stranded.text and {cause.text for cause in stranded.causes} == {"no interface"}
