"""Which services the fencing lease covers, and how the scheduler's input is adjusted for them."""

from __future__ import annotations

from copy import deepcopy

import pytest
from lxml import etree

from hashell.model.fencing_lease_policy import ObstacleReason, SchedulerInputPreparer, coverage_of, find_covered
from tests.model.fencing_lease_policy.cibs import DB, DISK, HERE, IP, LEFT, LOST, OWN, SITE, WEB, cib, history, said

STATEFUL = "primitive s ocf:pacemaker:Stateful\nclone ms s meta promotable=true"
DISKS = (ObstacleReason.DATA, "disk")


@pytest.mark.parametrize(
    "text",
    [
        SITE,
        f"{IP}\n{WEB}\ncolocation c inf: web ip\norder o ip web",
        f"{IP}\n{WEB}\nclone everywhere web\ncolocation c inf: ip everywhere",
        f"{SITE}{DISK}\n{DB}\ngroup data disk db",
        f"{SITE}{DISK}\ncolocation c -inf: disk site",
        f"{SITE}{DISK}\norder o Optional: disk site",
        f"{SITE}{DISK}\ncolocation c 100: disk site",
        f"rsc_template t IPaddr2\nprimitive ip @t params ip=192.0.2.1\n{WEB}\ngroup site ip web",
        f"{IP}\nprimitive web systemd:own meta requires=quorum\ngroup site ip web",
        f"{IP}\n{OWN} meta fencing-lease=yes\ngroup site ip own",
        f"{IP}\n{OWN}\ngroup site ip own meta fencing-lease=yes",
        f"rsc_template t systemd:own meta fencing-lease=yes\nprimitive own @t\n{IP}\ngroup site ip own",
        f"{IP}\n{OWN}\ngroup site ip own\nrsc_defaults fencing-lease=yes",
        f"{IP} meta fencing-lease=yes\n{OWN} meta fencing-lease=yes\ngroup site ip own meta fencing-lease=no",
        f"{SITE}primitive near ping params host_list=192.0.2.9\nclone hub near\norder o hub site\n{DB}\norder q hub db",
    ],
)
def test_stateless_service_behind_a_virtual_ip_is_covered(text: str) -> None:
    assert {id for id in find_covered(cib(text)) if id != "near"} >= {"ip"}
    assert all(address == "ip" for address in find_covered(cib(text)).values())
    assert not {"ip", "web"} & set(coverage_of(cib(text)).waiting)


@pytest.mark.parametrize(
    ("text", "why", "blame"),
    [
        (f"{IP}\n{DISK}\n{WEB}\ngroup site disk ip web", *DISKS),
        (f"{IP}\n{DISK}\n{WEB}\ngroup site ip web disk", *DISKS),
        (f"{SITE}{DISK}\norder o disk site", *DISKS),
        (f"{SITE}{DISK}\ncolocation c inf: site disk", *DISKS),
        (f"{SITE}{DISK}\norder o [ disk ] [ site ]", *DISKS),
        (f"{SITE}{DISK}\nclone disks disk\norder o disks site", *DISKS),
        (f"{SITE}{DISK}\n{OWN}\nclone disks disk\nclone owns own\norder o disks owns\norder q owns site", *DISKS),
        (f"{SITE}{STATEFUL}\norder o ms:promote site", ObstacleReason.PROMOTABLE, "s"),
        (f"{SITE}{OWN}\norder o own site", ObstacleReason.UNKNOWN, "own"),
        (f"{IP}\nprimitive web systemd:nginx meta requires=fencing\ngroup site ip web", ObstacleReason.REQUIRES, "web"),
        (f"{IP}\n{DISK} meta requires=quorum\ngroup site ip disk", *DISKS),
        (f"{IP}\n{DISK} meta fencing-lease=yes\ngroup site ip disk", *DISKS),
        (f"{IP}\n{WEB} meta fencing-lease=no\ngroup site ip web", ObstacleReason.REFUSED, "web"),
        (f"{IP}\n{WEB} meta fencing-lease=maybe\ngroup site ip web", ObstacleReason.REFUSED, "web"),
        (f"{IP}\n{WEB}\ngroup site ip web\nrsc_defaults fencing-lease=no", ObstacleReason.REFUSED, "ip"),
        (f"{IP}\n{OWN} meta fencing-lease=yes requires=fencing\ngroup site ip own", ObstacleReason.REQUIRES, "own"),
        (f"{SITE}{STATEFUL} fencing-lease=yes\norder o ms:promote site", ObstacleReason.PROMOTABLE, "s"),
        *((f"{IP}\nprimitive disk {agent}\ngroup site ip disk\nrsc_defaults fencing-lease=yes", *DISKS)
          for agent in ("systemd:postgresql-16", "systemd:mariadb@a", "systemd:srv.mount", "VirtualDomain")),
        (f"{IP} network_namespace=far meta fencing-lease=yes", ObstacleReason.NAMESPACE, "ip"),
        ("rsc_template t IPaddr2 params network_namespace=far\nprimitive ip @t params ip=::2",
         ObstacleReason.NAMESPACE, "ip"),
        (f"rsc_template t Filesystem\nprimitive disk @t\n{IP}\ngroup site ip disk", *DISKS),
    ],
)  # fmt: skip
def test_one_uncovered_resource_makes_its_whole_chain_wait(text: str, why: ObstacleReason, blame: str) -> None:
    found = coverage_of(cib(text))
    assert not found.covered and (found.waiting["ip"].why, found.waiting["ip"].id) == (why, blame)


def test_a_service_without_an_address_waits() -> None:
    assert coverage_of(cib(f"{WEB} meta fencing-lease=yes")).waiting["web"].why is ObstacleReason.NO_ADDRESS


@pytest.mark.parametrize(
    "text",
    [
        "property fencing-lease=no",
        "property stonith-enabled=false",
        "property maintenance-mode=true",
        "property no-quorum-policy=freeze",
    ],
)
def test_nothing_is_covered_when_cluster_properties_rule_out_the_lease(text: str) -> None:
    assert not find_covered(cib(SITE + text)) and not coverage_of(cib(SITE + text)).waiting


def test_covered_resource_skips_fencing_unless_the_user_requires_it() -> None:
    apart = f"{IP}\n{WEB}\ncolocation c inf: web ip"
    for text in (f"{IP} meta requires=quorum\n{WEB}\ngroup site ip web", SITE, apart):
        assert said(cib(f"{text}\n{DISK}"), {1}) == {"ip": False, "web": False, "disk": True}, text
    assert said(cib(f"{SITE}{DISK}"), ()) == {"ip": True, "web": True, "disk": True}
    assert said(cib(f"{SITE}{DISK}\nrsc_defaults requires=fencing"), {1}) == {"ip": True, "web": True, "disk": True}


def test_clone_that_an_address_depends_on_does_not_wait_for_fencing() -> None:
    """The web server may have to start on a node that joined just before the loss."""
    beside = "colocation c inf: ip {0}\norder o {0} ip"
    for clone in (f"{WEB}\nclone all web", f"{WEB}\n{OWN} meta requires=quorum\ngroup both web own\nclone all both"):
        assert said(cib(f"{IP}\n{clone}\n{beside.format('all')}\n{DISK}"), {1}) == {
            "ip": False,
            "web": False,
            "disk": True,
        }, clone
    alone = f"{SITE.replace('web', 'own')}{WEB}\nclone all web"
    assert said(cib(alone), {1})["web"]


def test_coverage_is_cached_until_the_epoch_changes() -> None:
    root, questions = cib(SITE), SchedulerInputPreparer()
    root.attrib.update({"admin_epoch": "0", "epoch": "7"})
    assert questions.ease(deepcopy(root), {1})
    for resource in root.findall("configuration/resources/*"):
        resource.getparent().remove(resource)  # type: ignore[union-attr]
    assert questions.ease(deepcopy(root), {1})
    root.set("epoch", "8")
    assert not questions.ease(deepcopy(root), {1})


@pytest.mark.parametrize("defaults", ["requires=fencing", "requires=quorum", "$id-ref=shared"])
def test_requires_in_resource_defaults_is_not_overridden(defaults: str) -> None:
    shared = "primitive other Dummy meta $id=shared requires=fencing\n" if "ref" in defaults else ""
    root = cib(f"{SITE}{shared}rsc_defaults {defaults}")
    before = etree.tostring(root.find("configuration/resources"))
    SchedulerInputPreparer().ease(root, {1})
    assert etree.tostring(root.find("configuration/resources")) == before


@pytest.mark.parametrize(
    ("first", "on_first", "on_second", "silent"),
    [
        (LOST, "", "", set()),
        (LOST, "", "", {3}),
        (HERE, "", "", {1}),
        (LEFT, "", "", {1}),
        (LOST, "", history("web", "stop", 1), {1}),
        (LOST, "", history("web", "stop", 0, 2), {1}),
    ],
)
def test_input_is_unchanged_unless_every_unclean_node_has_an_expired_lease(
    first: str, on_first: str, on_second: str, silent: set[int]
) -> None:
    assert not SchedulerInputPreparer().ease(cib(SITE, first, on_first, on_second), silent)


def test_input_is_unchanged_without_quorum() -> None:
    root = cib(SITE)
    root.set("have-quorum", "false")
    assert not SchedulerInputPreparer().ease(root, {1})


def test_lost_nodes_history_of_a_taken_over_resource_is_identified() -> None:
    both = history("ip") + history("disk")
    root = cib(f"{SITE}{DISK}", LOST, both + history("web"), both)
    (history_of_ip,) = SchedulerInputPreparer().taken_over(root)
    assert history_of_ip is root.find("status/node_state[@id='1']//lrm_resource[@id='ip']")


def test_takeover_is_recognized_while_the_lost_node_rejoins_without_a_controller() -> None:
    coming = LOST.replace('in_ccm="0"', 'in_ccm="1700000009"')
    assert SchedulerInputPreparer().prepare(cib(SITE, coming, history("ip"), history("ip")), (), [1]) == [("1", "ip")]
    assert SchedulerInputPreparer().prepare(cib(SITE, coming, history("ip"), history("ip")), ()) == [], (
        "it has never left"
    )


def test_start_pending_on_another_node_counts_as_a_takeover() -> None:
    root = cib(SITE, LOST, history("ip") + history("web"), history("ip", "start", 193, -1))
    assert [each.get("id") for each in SchedulerInputPreparer().taken_over(root)] == ["ip"]


@pytest.mark.parametrize("task", ["start", "stop"])
def test_operation_pending_on_a_lost_node_is_recorded_as_a_stop_after_a_takeover(task: str) -> None:
    root = cib(SITE, LOST, history("ip", task, 193, -1), history("ip"))
    assert SchedulerInputPreparer().prepare(root, ()) == [("1", "ip")]
    assert root.xpath("//node_state[@id='1']//*[@operation='stop' and @op-status='0' and @rc-code='0']")


def test_no_takeover_is_recognized_when_fencing_is_disabled() -> None:
    root = cib(f"{SITE}property stonith-enabled=false", LOST, history("ip"), history("ip"))
    assert not SchedulerInputPreparer().taken_over(root)


@pytest.mark.parametrize(
    ("first", "on_first", "on_second"),
    [
        (HERE, history("ip"), history("ip")),
        (f'{LOST} remote_node="true"', history("ip"), history("ip")),
        (LOST, history("ip"), history("ip", "stop")),
        (LOST, history("ip"), history("ip", "monitor", 7)),
        (LOST, history("ip", "stop"), history("ip")),
        (LOST, history("ip", "stop", 193, -1), history("ip", "monitor", 7)),
        (HERE, history("ip", "stop", 193, -1), history("ip")),
    ],
)
def test_history_is_kept_when_there_was_no_takeover(first: str, on_first: str, on_second: str) -> None:
    assert not SchedulerInputPreparer().taken_over(cib(SITE, first, on_first, on_second))
