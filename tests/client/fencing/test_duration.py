"""Every wait between the failure of a node and its fencing counts towards the time to fence it."""

from __future__ import annotations

import pytest

from hashell.client.fencing.duration import read_fencing_duration
from hashell.model.query import CibQuery
from hashell.model.timing.checks import NodeTiming
from hashell.model.timing.formulas import RingTiming
from tests.grammar.constraint_text.constraints import configured

CLOUD = NodeTiming(RingTiming(30, 36))
#: The detection time of that ring, and the allowance for an election.
BEFORE_REQUEST = 77 + 5
ONE = "primitive a stonith:fence_x params pcmk_host_list=node1 "
TWO = f"{ONE}\nprimitive b stonith:fence_x params pcmk_reboot_timeout=20 "


def read(text):
    return read_fencing_duration(CibQuery(configured(f"node 1: node1\nnode 2: node2\n{text}\n").root))


@pytest.mark.parametrize(
    ("text", "seconds"),
    [
        (ONE, 60),
        (f"{ONE}\nproperty stonith-timeout=2min", 120),
        (f"{ONE}\nproperty priority-fencing-delay=15s transition-delay=2s", 77),
        (f"{ONE}pcmk_reboot_timeout=20", 20),
        (f"{ONE}pcmk_reboot_timeout=20\nproperty stonith-action=off", 60),
        (f"{ONE}pcmk_off_timeout=100", 100),
        (f"{ONE}pcmk_delay_base=10s", 70),
        (f'{ONE}pcmk_delay_base="node1:5s;node2:30s"', 65),
        (f"{ONE}pcmk_delay_base=10s pcmk_delay_max=30s", 90),
        (f"{ONE}pcmk_delay_base=10s delay=15", 85),
        (f"{ONE}params rule #uname eq node2 pcmk_delay_base=10s", 70),
        (TWO, 80),
        (f"{TWO}\nproperty priority-fencing-delay=15s", 110),
        (f"{TWO}\nproperty priority-fencing-delay=15s\nfencing_topology node1: a b", 95),
        (f"{TWO}pcmk_host_list=node2", 60),
        (f"{TWO}meta target-role=Stopped", 60),
        (f"{TWO}\nfencing_topology node1: b", 20),
        (f"{TWO}\nfencing_topology node1: a b", 80),
        (f"{TWO}\nfencing_topology node1: a,b", 120),
        ("property stonith-watchdog-timeout=10s", 91),
        (f"{ONE}\nproperty stonith-watchdog-timeout=10s", 151),
    ],
)
def test_delays_and_timeouts_of_the_slowest_node_add_up(text, seconds):
    assert read(text).compute_total(CLOUD) == BEFORE_REQUEST + seconds


@pytest.mark.parametrize(
    ("node", "seconds"),
    [
        (NodeTiming(RingTiming(0.3, 0.36)), 71.47),
        (NodeTiming(RingTiming(0.3, 0.36), two_node=True), 65.77),
        (NodeTiming(RingTiming(30, 36, quorum_device=30)), 172),
    ],
)
def test_hold_and_quorum_device_count(node, seconds):
    assert read(ONE).compute_total(node) == seconds


def test_negative_watchdog_option_follows_sbd():
    node = NodeTiming(CLOUD.ring, sbd_watchdog=60)
    assert read("property stonith-watchdog-timeout=-1").compute_total(node) == BEFORE_REQUEST + 77 + 4 + 120


@pytest.mark.parametrize("text", ["", f"{ONE}\nproperty stonith-enabled=false"])
def test_cluster_without_fencing_has_no_duration(text):
    assert read(text) is None
