"""Unsafe combinations of timeouts are reported, and the advised values are safe."""

from __future__ import annotations

import re

import pytest

from hashell.model.query import CibQuery
from hashell.model.timing import formulas
from hashell.model.timing.checks import NodeTiming, SbdDisk, TimingSettings, find_hazards, read_settings
from hashell.model.timing.formulas import RingTiming
from tests.grammar.constraint_text.constraints import configured

TOKENS = [0.15 * 400 ** (step / 12) for step in range(13)]
SBD = "rsc_template t stonith:fence_sbd params devices=/dev/a\nprimitive f @t {}\n"
SHOP = (
    "primitive a ocf:pacemaker:Dummy op stop timeout=100s\nprimitive b ocf:pacemaker:Dummy\ngroup shop a b\n"
    "rsc_ticket c T: shop loss-policy={}\n"
)
WITHOUT_HOLD = [
    ("property dropout-tolerance=0", {}),
    ("property no-quorum-policy=ignore", {}),
    ("property stonith-enabled=false", {}),
    ("property dc-version=3.0.0", {}),
    ("primitive dlm ocf:pacemaker:controld", {}),
    ("", {"two_node": True}),
    ("", {"ring": RingTiming(3, 3.6)}),
]


def make_ring(token=0.3, quorum_device=0.0):
    return RingTiming(token, 1.2 * token, 0.19 * token, quorum_device)


def check(text, ring=None, **node):
    settings = read_settings(CibQuery(configured(text + "\n").root))
    return find_hazards(settings, NodeTiming(ring or make_ring(), **node))


def read_advised(hazard):
    return int(re.findall(r"\d+", hazard.advice)[-1])


def test_a_power_switch_relies_on_no_timeout():
    config = configured("primitive f stonith:fence_ipmilan\nproperty no-quorum-policy=ignore dc-version=3.0.0\n")
    assert read_settings(CibQuery(config.root)) == TimingSettings()


@pytest.mark.parametrize(
    ("options", "node", "count"),
    [
        ("stonith-watchdog-timeout=10s", {}, 0),
        ("stonith-watchdog-timeout=10s", {"ring": make_ring(60)}, 0),
        ("stonith-watchdog-timeout=10s dc-version=3.0.0", {"ring": make_ring(60)}, 1),
        ("stonith-watchdog-timeout=10s dc-version=3.0.0", {"ring": make_ring(3.65), "sbd_watchdog": 5}, 0),
        ("fencing-watchdog-timeout=10s stonith-enabled=no", {"two_node": True}, 0),
        ("stonith-watchdog-timeout=10s", {"two_node": True}, 1),
        ("stonith-watchdog-timeout=10s", {"sbd_watchdog": 30}, 1),
        ("stonith-watchdog-timeout=-1", {"sbd_watchdog": 30}, 0),
        ("stonith-watchdog-timeout=1s", {}, 1),
    ],
)
def test_unsafe_watchdog_fencing_settings_are_reported(options, node, count):
    assert len(check(f"property {options}", **node)) == count


@pytest.mark.parametrize("token", TOKENS)
@pytest.mark.parametrize("quorum_device", [0, 30])
def test_advised_values_are_safe(token, quorum_device):
    ring, option = make_ring(token, quorum_device), "property dc-version=3.0.0 stonith-watchdog-timeout={}s"
    for sbd_watchdog in (None, 5, 35):
        (hazard,) = check(option.format(4), ring, sbd_watchdog=sbd_watchdog)
        assert not check(option.format(read_advised(hazard)), ring, sbd_watchdog=sbd_watchdog)
    device = SBD.format("params pcmk_reboot_timeout=300")
    (hazard,) = check(device, ring, disks={"f": (SbdDisk("/dev/a", 35, 36),)})
    assert not check(device, ring, disks={"f": (SbdDisk("/dev/a", 35, read_advised(hazard)),)})


@pytest.mark.parametrize("token", TOKENS)
def test_self_fencing_wait_exceeds_the_watchdog_reset_for_any_option_value(token):
    ring = make_ring(token, quorum_device=30)
    for option in (2, 10, 25, 120):
        for watchdog in (formulas.compute_watchdog_timeout(option), 5, 60):
            reset = ring.token + ring.consensus + 30 + max(4, watchdog / 2) + watchdog
            assert formulas.compute_self_fencing_wait(option, watchdog, ring.detection) > reset


def test_an_sbd_agent_needs_more_time_than_msgwait():
    disks = {"f": (SbdDisk("/dev/a", 60, 120),)}
    (hazard,) = check(SBD.format(""), disks=disks)
    assert not check(SBD.format("") + f"property stonith-timeout={read_advised(hazard)}", disks=disks)
    assert not check(SBD.format("meta target-role=Stopped"), disks=disks)


@pytest.mark.parametrize(("policy", "least"), [("stop", 127), ("fence", 67)])
def test_a_ticket_moves_only_after_its_resources_can_have_stopped(policy, least):
    (hazard,) = check(SHOP.format(policy), acquire_after={"T": least - 1})
    assert read_advised(hazard) == least
    assert not check(SHOP.format(policy), acquire_after={"T": least})
    assert not check(SHOP.format(policy)), "without booth, an operator moves the ticket"


@pytest.mark.parametrize(("text", "node"), WITHOUT_HOLD)
def test_timeouts_need_not_cover_a_hold_that_cannot_occur(text, node):
    timeouts = {"acquire_after": {"T": 121}}
    assert len(check(SHOP.format("stop"), **timeouts)) == 1
    assert not check(SHOP.format("stop") + text, **timeouts, **node)


def test_changed_tolerance_changes_the_settings_that_commit_compares():
    text = SHOP.format("stop")
    before, after = (configured(f"{text}property dropout-tolerance={value}\n") for value in ("6s", "30s"))
    assert read_settings(CibQuery(before.root)) != read_settings(CibQuery(after.root))
