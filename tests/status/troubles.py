"""Cluster states that together cause every kind of problem and notice, and fill every part of the daemons' state."""

from __future__ import annotations

import time
from typing import Any

from lxml import etree

from hashell.client.fencing.history import FencingEvent
from hashell.lightclass import dataclass, field, replace
from hashell.model.faults import ActiveFault, FaultId
from hashell.model.operation.unfinished import AT_JOIN, IN_PROGRESS
from hashell.model.quorum.survivor_record import SurvivorRecord, SurvivorState
from hashell.model.unresponsive_daemons import STALLED_RING
from hashell.model.wait_reasons import Expiry, Wait, WaitReason
from hashell.stack.wire.cib.storage_report import StorageReport
from hashell.status.dashboard.daemon_state import DaemonState
from hashell.status.membership.absent_nodes import Absence, Membership
from hashell.status.membership.lease_view import LeaseView
from hashell.status.membership.node_lists import NodeLists
from tests.model.two_nodes import HOLDER, build_cib
from tests.stack.pengine.cibs import cib, clone, options, primitive, ran, state, table, under_way
from tests.status import incidents
from tests.status.clusters import cluster, ring_with_voter
from tests.status.crashes import crashed
from tests.status.dashboard.cibs import site
from tests.status.replicated import BLOCKED, COPYING, DISCONNECTED, DIVERGED, PAUSED, UNKNOWN, WELL, database, reports
from tests.why.situations import location, standby_node

NOW = int(time.time())
WEB, RUNNING = primitive("web"), state(1, ran("web")) + state(2)
FENCED = options(stonith_enabled="true")
PENDING = '<node_state id="2" uname="n2" in_ccm="1" crmd="0" join="down" expected="down"/>'
OFFLINE = state(2, online=False).replace('expected="member"', 'expected="down"')


@dataclass(frozen=True)
class Trouble:
    """What a node's daemons report. `earlier` is a scheduler input that the node saved a minute before."""

    cib: etree._Element
    daemons: DaemonState = field(default_factory=DaemonState)
    earlier: etree._Element | None = None


def trouble(text: str | etree._Element, **daemons: Any) -> Trouble:
    return Trouble(etree.fromstring(text) if isinstance(text, str) else text, DaemonState(**daemons))


def with_ring(text: str | etree._Element, **parts: Any) -> Trouble:
    return Trouble(trouble(text).cib, DaemonState().with_ring(replace(ring_with_voter(1, 2), **parts)))


def device(hosts: str, name: str = "power", **meta: str) -> str:
    text = primitive(name, **meta).replace('"ocf" provider="pacemaker" type="Dummy"', '"stonith" type="fence_ipmilan"')
    return text.replace("<operations>", table("instance_attributes", name, {"pcmk_host_list": hosts}) + "<operations>")


def fenceable(states: str, **values: str) -> str:
    return cib(device("n1 n2") + WEB, states=states, config=options(stonith_enabled="true", **values))


def with_attribute(name: str, value: str, **values: str) -> str:
    return cib(WEB, states=state(1, ran("web")) + state(2, attrs={name: value}), config=options(**values))


def wait(reason: str, *nodes: str, expiry: str = Expiry.ALERT) -> tuple[Wait]:
    return (Wait(reason, expiry, 70.0, -1.0 if expiry == Expiry.ALERT else 5.0, nodes),)


def surviving(mode: str, record: SurvivorRecord, *, is_waiting: bool = True, **more: Any) -> Trouble:
    root = build_cib(mode)
    etree.SubElement(root.find("status"), "node_state", id="1", uname="a", in_ccm="true", crmd="online", join="member")
    survivor = SurvivorState(1, 2, record, time.monotonic() - 10_000, **more)
    return with_ring(root, membership=Membership((Absence("b"),), is_waiting, ("a", survivor)))


def rolling(states: str) -> str:
    text = standby_node(cib(WEB, states=states), 1)
    return text.replace("nodes-1-standby", "hashell-migration-standby-1-install-2")


def probe_failure(reason: str) -> etree._Element:
    root = incidents.failed_probe()
    root.find("status/node_state[@id='2']//lrm_rsc_op").set("exit-reason", reason)
    return root


def rejoining() -> str:
    stopping = ran("web", "stop").replace("call-id", f'{IN_PROGRESS}="stop" crm-debug-origin="{AT_JOIN}" call-id')
    return fenceable(state(1, ran("web")) + state(2, stopping).replace('join="member"', 'join="pending"'))


def connecting() -> str:
    remote = '<primitive id="far" class="ocf" provider="pacemaker" type="remote"/>'
    return cib(remote, states=state(1, under_way("far", "start").replace("Dummy", "remote")) + state(2))


def diverged_standby() -> str:
    states = state(1, ran("sql", "promote")) + state(2, ran("sql"), attrs={"master-sql": "-1"})
    return cib(PROMOTABLE, states=states).replace("Dummy", "pgsqlms")


HEALTHY = cib(WEB, states=RUNNING)
LOST = state(1, ran("power")) + state(2, ran("web"), online=False)
ALL_LOST = state(1, online=False) + state(2, online=False)
TOPOLOGY = '<fencing-topology><fencing-level id="l" target="n2" index="1" devices="power"/></fencing-topology>'
BROKEN_DEVICE = ran("power", more=incidents.failed("power", "start")).replace('"ocf"', '"stonith"')
PROMOTABLE = clone("db", primitive("sql"), promotable="true")
TICKET = '<rsc_ticket id="t" rsc="web" ticket="paris"/>'
BANS = location("b1", "web", 1) + location("b2", "web", 2)
PREFERENCE = '<rsc_location id="cli-prefer-web" rsc="web" node="n2" score="INFINITY"/>'
REBOOT = FencingEvent("n2", "reboot", "success", "n1", "n1", "crmd.1", NOW)
PACEMAKER = options(dc_version="2.1.7")

TROUBLES = {
    "storage": trouble(HEALTHY, storage=(StorageReport("n1", "disk full"), StorageReport("n2", discarded=("/old",)))),
    "fault": trouble(HEALTHY, faults=(ActiveFault(FaultId.ALERT, "pager", NOW, "exit code 1", "n1"),)),
    "hung DC": trouble(HEALTHY, unresponsive_controller=""),
    "hung controller": trouble(HEALTHY, unresponsive_controller="n2"),
    "stalled ring": trouble(HEALTHY, unresponsive_controller=STALLED_RING),
    "wait": trouble(HEALTHY, waits=wait(WaitReason.CIB) + wait(WaitReason.JOIN, "n2") + wait(WaitReason.REFUSAL, "n2")),
    "wait for a pending node": trouble(HEALTHY, waits=wait(WaitReason.PENDING_NODE, "n2")),
    "fenced and back": trouble(HEALTHY, fencing=(REBOOT,)),
    "expired lease": trouble(
        HEALTHY.replace('"false"', '"true"'), lease=LeaseView("held", "silent until there is a majority")
    ),
    "muted": trouble(HEALTHY, lease=LeaseView("muted", "it was isolated", silent=frozenset({9}))),
    "no lease": trouble(fenceable(RUNNING, fencing_lease="auto"), lease=LeaseView("none", "the kernel lacks support")),
    "mixed cluster": trouble(
        cib(WEB, states=RUNNING, config=PACEMAKER).replace("<cib ", '<cib crm_feature_set="3.19.0" '),
        lease=LeaseView("none"),
    ),
    "voter offline": with_ring(HEALTHY, voters={"small": False}),
    "voter's disk": with_ring(HEALTHY, membership=Membership(voter_error=("small", "disk full"))),
    "cannot join": with_ring(cib(WEB, states=state(1, ran("web")) + OFFLINE), shut_out=("n2",)),
    "other key": with_ring(HEALTHY, membership=Membership((Absence("n3", "key"),), waits_for_all=True)),
    "node lists": with_ring(HEALTHY, lists=NodeLists(("n1", "n2", "new"), ("n1", "n2", "old"))),
    "starts alone": surviving("last-survivor", HOLDER),
    "cannot start alone": surviving("last-survivor", SurvivorRecord()),
    "survivor record": surviving("last-survivor", HOLDER, is_waiting=False, blocks_peer=True),
    "fencing hold": trouble(fenceable(LOST), waits=wait(WaitReason.FENCING_HOLD, "n2", expiry=Expiry.FENCE)),
    "unclean": trouble(fenceable(LOST), fencing=(replace(REBOOT, state="failed"),)),
    "cluster start": trouble(fenceable(ALL_LOST).replace('dc-uuid="1"', "")),
    "no device": trouble(cib(WEB, states=RUNNING, config=FENCED)),
    "uncovered node": trouble(cib(device("n1"), config=FENCED)),
    "stopped device": trouble(cib(device("n1 n2", target_role="Stopped"), config=FENCED)),
    "banned device": trouble(cib(device("n1 n2"), location("ban", "power", 1), config=FENCED)),
    "useless level": trouble(
        cib(device("n1"), config=FENCED).replace("</configuration>", TOPOLOGY + "</configuration>")
    ),
    "failed device": trouble(fenceable(state(1, BROKEN_DEVICE) + state(2, BROKEN_DEVICE))),
    "fencing disabled": trouble(cib(device("n1 n2"))),
    "no watchdog": trouble(with_attribute("#watchdog", "none", stonith_enabled="true", have_watchdog="true")),
    "hung executor": trouble(with_attribute("#silent", f"lrmd={NOW}")),
    "unhealthy": trouble(with_attribute("#health-disk", "red", node_health_strategy="migrate-on-red")),
    "hidden by ACLs": trouble(HEALTHY.replace(' epoch="1"', "").replace('validate-with="pacemaker-4.0"', "")),
    "no quorum": trouble(cib(WEB, quorum=False)),
    "no quorum, node offline": trouble(cib(WEB, states=state(1) + OFFLINE, quorum=False)),
    "no quorum, node lost": trouble(fenceable(LOST).replace('have-quorum="1"', 'have-quorum="0"')),
    "offline": trouble(cluster(lost=3)),
    "connecting": trouble(connecting()),
    "pending": trouble(fenceable(state(1, ran("web")) + PENDING)),
    "rejoining": trouble(rejoining()),
    "standby": trouble(cluster(standby=3)),
    "upgrade": trouble(rolling(RUNNING)),
    "interrupted upgrade": trouble(rolling(state(1) + OFFLINE)),
    "maintenance": trouble(cib(WEB, states=RUNNING, config=options(maintenance_mode="true"))),
    "node maintenance": trouble(standby_node(HEALTHY, 2, "maintenance")),
    "resource maintenance": trouble(cib(primitive("web", maintenance="true"), states=RUNNING)),
    "stop all": trouble(cib(WEB, config=options(stop_all_resources="true"))),
    "many stopped": trouble(cib("".join(primitive(f"r{n}", target_role="Stopped") for n in range(9)))),
    "stopped chain": trouble(incidents.stopped_chain(2)),
    "no ticket": trouble(cib(WEB, TICKET)),
    "failed": trouble(cluster(db_failed=True)),
    "failing often": Trouble(crashed(7, NOW), earlier=crashed(2, NOW - 60)),
    "failed stop": trouble(incidents.failed_stop()),
    "failed probe": trouble(incidents.failed_probe()),
    "held primary": trouble(probe_failure("recovery.conf is forbidden for PostgreSQL 12 and above")),
    "active twice": trouble(
        cib(primitive("web", multiple_active="block"), states=state(1, ran("web")) + state(2, ran("web")))
    ),
    "was active twice": trouble(
        HEALTHY.replace("</status>", '<active_twice id="web" nodes="n1 n2" time="1"/></status>')
    ),
    "moving": trouble(cib(WEB, PREFERENCE, states=state(1) + state(2, under_way("web", "start")))),
    "blocked shutdown": trouble(incidents.blocked_shutdown()),
    "no capacity": trouble(incidents.no_capacity()),
    "banned everywhere": trouble(cib(WEB, BANS)),
    "banned, node lost": trouble(
        cib(device("n1 n2") + WEB, BANS, states=state(1) + state(2, online=False), config=FENCED)
    ),
    "one node only": trouble(cib(WEB, location("ban", "web", 2), states=RUNNING)),
    "lost gateway": trouble(incidents.lost_gateway("1", "0")),
    "not promoted": trouble(cib(PROMOTABLE, states=state(1, ran("sql")) + state(2, ran("sql")), quorum=False)),
    "no promotion score": trouble(cib(PROMOTABLE, states=state(1, ran("sql", "promote")) + state(2, ran("sql")))),
    "diverged standby": trouble(diverged_standby()),
    "paused and silent standbys": trouble(database(), replicas=reports(n2=PAUSED, n3=UNKNOWN)),
    "blocked primary": trouble(database(), replicas=reports(n1=BLOCKED, n2=DISCONNECTED, n3=None)),
    "defect": trouble(database(), replicas=reports(n2=WELL._replace(defects=("fsync is off",)))),
    "pending setting": trouble(database(), replicas=tuple(each._replace(pending=("ssl",)) for each in reports())),
    "repairs": trouble(database(), replicas=reports(n2=COPYING, n3=DIVERGED)),
    "unlisted standby": trouble(database(listed="n1 n3"), replicas=reports()),
    "warning": trouble(cib(site(together=False))),
    "warnings": trouble(cib("".join(site(together=False, number=number) for number in range(1, 5)))),
}
