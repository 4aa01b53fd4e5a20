"""Resources that fail permanently do not keep another one from recovering from a single failure."""

from __future__ import annotations

import pytest

from hashell.model.events import EventId
from hashell.model.result_codes import OcfCode
from hashell.stack.crmd.transition.throttle import Mode
from tests.simulation.cluster_scenario import PAIR
from tests.simulation.sites import Site, _meta, _primitive
from tests.simulation.stall_cases import start

#: The transitions within which the recovery must be complete, for each resource that keeps failing.
BOUND = 12
SHOPS = {
    "primitive": _primitive("shop"),
    "group": f'<group id="store">{_primitive("disk")}{_primitive("shop")}{_primitive("till")}</group>',
    "clone": f'<clone id="stores">{_meta("stores", notify="true")}{_primitive("shop")}</clone>',
}


def start_looping(shape, loops, limit, *, passes_first_monitor=False):
    """Return a cluster in which `loops` resources, which precede the shop in the CIB, restart continually."""
    names = tuple(f"flap{number}" for number in range(loops))
    flaps = "".join(_primitive(name).replace('"10s"', '"50ms"') for name in names)
    members = ("disk", "shop", "till") if shape == "group" else ("shop",)
    single, cloned = (names, members) if shape == "clone" else (names + members, ())
    options = {"batch_limit": "1"} if limit == "batch" else {}
    stalls = start(Site(flaps + SHOPS[shape], "", single, cloned, frozenset()), PAIR, **options)
    stalls.cluster.judge.touch(*stalls.net.members)
    stalls.cluster.slow = 0.0
    for node in stalls.cluster.nodes.values():
        node.machine._outcome = fail_monitors(node.machine._outcome, names, passes_first_monitor)
        if limit == "load":
            controller = node.processes["crmd"]
            controller.perform(controller.core.load(Mode.HIGH, 4, controller.now()))
    stalls.net.run(5.0)
    return stalls, members


def fail_monitors(outcome, names, passes_first):
    fresh = set()

    def decide(job):
        if job.action == "start" and passes_first:
            fresh.add(job.resource)
        is_failing = job.resource in names and job.interval and job.resource not in fresh
        if job.interval:
            fresh.discard(job.resource)
        return OcfCode.NOT_RUNNING if is_failing else outcome(job)

    return decide


def count_transitions_until_recovery(stalls, members, *, fails_start):
    """Crash the shop, and return how many transitions pass until it and its group run and are monitored again."""
    home, copies = stalls.find_holder("shop"), len(stalls.cluster.holders("shop"))
    nodes = stalls.cluster.nodes.values()
    for node in nodes:
        node.machine.broken["shop", "start"] = int(fails_start and node is home)
    home.machine.ends("shop")
    history = home.processes["crmd"].core.lrm.state.resources["shop"]
    stalls.measure(lambda: history.failed is not None)
    stalls.actions.clear()
    before = stalls.count(EventId.TRANSITION_STARTED)

    def count_monitored(name):
        resources = (node.processes["crmd"].core.lrm.state.resources[name] for node in nodes)
        return sum(any(not op.failed for op in resource.recurring.values()) for resource in resources)

    stalls.measure(lambda: "start shop" in stalls.actions and all(count_monitored(name) == copies for name in members))
    return stalls.count(EventId.TRANSITION_STARTED) - before


@pytest.mark.parametrize(
    ("shape", "loops", "limit"),
    [("primitive", 1, "batch"), ("primitive", 1, "load"), ("primitive", 3, "load"), ("group", 2, "batch")],
)
def test_a_failed_start_is_recovered_beside_restart_loops(shape, loops, limit):
    stalls, members = start_looping(shape, loops, limit)
    assert count_transitions_until_recovery(stalls, members, fails_start=True) <= BOUND * loops


@pytest.mark.parametrize("shape", SHOPS)
def test_a_crash_is_recovered_beside_loops_whose_first_monitor_succeeds(shape):
    stalls, members = start_looping(shape, 3, "load", passes_first_monitor=True)
    assert count_transitions_until_recovery(stalls, members, fails_start=shape != "clone") <= BOUND * 3


def test_a_clone_with_slow_notifications_is_recovered_beside_a_restart_loop():
    stalls, members = start_looping("clone", 1, "none")
    for node in stalls.cluster.nodes.values():
        node.machine.takes["shop", "notify"] = 1.0
    assert count_transitions_until_recovery(stalls, members, fails_start=False) <= BOUND
