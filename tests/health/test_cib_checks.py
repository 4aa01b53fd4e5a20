"""Health never passes while a resource that should run or be promoted is not."""

from __future__ import annotations

import os
from types import SimpleNamespace

import pytest
from lxml import etree

from hashell.health.cib_checks import check_configuration, check_status
from hashell.health.results import Check, State
from hashell.stack.pengine import is_disabled
from hashell.status.dashboard.board_builder import build_board, read_full_status
from hashell.status.dashboard.pending_starts import with_pending_starts
from tests.health.conftest import Settle
from tests.stack.pengine.cibs import NOW, cib, clone, primitive, ran, state, under_way
from tests.status import incidents
from tests.why.generated import generate_cluster
from tests.why.situations import colocation


def find_faults(root: etree._Element) -> list[Check]:
    """Return the failed checks of resources, just after some activity that makes `status` expect starts."""
    board = with_pending_starts(build_board(root, now=NOW), root, NOW, forgotten=NOW)
    checks = check_status(SimpleNamespace(board=board, working_set=read_full_status(root, NOW)))
    return [check for check in checks if check.resource and check.state in (State.PROBLEM, State.UNKNOWN)]


def replicas(*tasks: str, **meta: str) -> str:
    states = "".join(state(node, ran("db", task)) for node, task in enumerate(tasks, 1))
    return cib(clone("ms", primitive("db"), promotable="true", **meta), states=states)


@pytest.mark.parametrize(
    "text",
    [
        cib(primitive("web")),
        cib(primitive("web"), states=state(1, ran("web", "monitor", 7)) + state(2, ran("web", "monitor", 7))),
        cib(primitive("web"), states=state(1, under_way("web", "start")) + state(2)),
        replicas("start", "start").replace('call-id="1"', f'call-id="1" last-rc-change="{NOW}"'),
        replicas("promote", "start", promoted_max="2"),
        etree.tostring(incidents.stopped_chain(3)),
        cib(primitive("web") + clone("cl", primitive("db", target_role="Stopped")), colocation("with", "web", "cl")),
    ],
    ids=["unprobed", "about-to-start", "starting", "no-primary", "too-few-primaries", "chain", "stopped-instances"],
)
def test_resource_that_is_down_fails_the_check(text: str) -> None:
    assert find_faults(etree.fromstring(text))


@pytest.mark.parametrize("text", [cib(primitive("web", target_role="Stopped")), replicas("promote", "start")])
def test_resource_in_its_intended_state_passes(text: str) -> None:
    assert not find_faults(etree.fromstring(text))


@pytest.mark.parametrize("seed", range(int(os.environ.get("HASHELL_ROUNDS", "30"))))
def test_down_is_never_ok(seed: int) -> None:
    root = generate_cluster(seed)
    leaves = [leaf for top in read_full_status(root, NOW).resources for leaf in top.leaves()]
    down = {leaf.xml_id() for leaf in leaves if leaf.managed and not leaf.fence_device and not is_disabled(leaf)}
    down -= {leaf.xml_id() for leaf in leaves if leaf.active_nodes}
    assert not down or root.get("have-quorum") == "0" or find_faults(root)


@pytest.mark.parametrize("target", ["noed3", "node3.example.com"])
def test_warnings_of_verify_are_notes(settle: Settle, target: str) -> None:
    device = f'primitive power stonith:fence_embedded params pcmk_host_list="node1 node2 {target}"'
    checks = list(check_configuration(settle(device, fencing="")))
    assert any(each.state is State.NOTE and target in each.message and "node3" in each.advice for each in checks)
    assert not any(each.state is State.PROBLEM for each in checks)
