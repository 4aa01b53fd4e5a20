"""A host with a watchdog or sbd stops only as far as its fencer allows."""

from __future__ import annotations

import pytest

from hashell.model.exit_codes import ExitCode
from hashell.stack.supervisor.state_machine import COMPLETE, Phase, StopCheck
from tests.stack.supervisor.core_node import Node


def begin_stop(*, has_sbd_disk=False):
    node = Node()
    node.core.is_guarded = True
    node.apply(node.core.request_stop(has_sbd_disk=has_sbd_disk))
    assert node.core.phase is Phase.RUNNING
    node.apply(node.core.pass_check(StopCheck.BEGIN))
    return node


def finish(node):
    """Let the remaining daemons exit, and return the supervisor's last action."""
    return [node.exit(name, 0) for name in reversed(node.running())][-1][-1]


def test_stop_is_complete_only_after_the_second_check():
    node = begin_stop(has_sbd_disk=True)
    for name in ("crmd", "schedulerd", "attrd"):
        node.exit(name, 0)
    assert node.exit("lrmd", 0) == []
    assert node.exit("stonithd", -9) == ["+stonithd"]
    node.apply(node.core.pass_check(StopCheck.BEGIN))
    assert node.state != COMPLETE
    node.apply(node.core.pass_check(StopCheck.DISARM))
    assert node.state == COMPLETE
    assert finish(node) == "finish 0"


def test_stop_after_a_fatal_error_needs_the_second_check():
    node = Node()
    node.core.is_guarded = True
    node.exit("attrd", ExitCode.FATAL)
    node.exit("crmd", 0)
    assert node.core.check is StopCheck.DISARM


@pytest.mark.parametrize(("has_sbd_disk", "last"), [(False, "finish 0"), (True, "panic")])
@pytest.mark.parametrize("lost", ["crmd", "stonithd", "membership"])
def test_stop_without_a_proof_ends_in_a_reset(lost, has_sbd_disk, last):
    node = begin_stop(has_sbd_disk=has_sbd_disk)
    node.exit("crmd", ExitCode.FATAL if lost == "crmd" else 0)
    if lost == "stonithd":
        node.apply(node.core.fail_check())
    elif lost == "membership":
        node.exit(lost)
    assert finish(node) == last
    assert node.state != COMPLETE


def test_immediate_stop_ends_a_wait():
    node = begin_stop(has_sbd_disk=True)
    node.exit("crmd", 0)
    node.apply(node.core.stop_now())
    for name in node.running():
        node.apply(node.core.exited(name, -9, "", 0.0))
    assert node.log[-1] == "finish 0"
    assert node.state != COMPLETE
