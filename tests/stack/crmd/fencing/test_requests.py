"""Which fencing results the DC records, and how it gets them into the CIB."""

from __future__ import annotations

from functools import partial

import pytest

from hashell.model.cib.document import Rc
from hashell.model.wait_reasons import WaitReason
from hashell.stack.boots import FencingTiming
from hashell.stack.crmd.controller import Controller
from hashell.stack.effects import AskCib
from hashell.status.dashboard.dc_waits import wait_problems
from tests.simulation.perfect import PerfectWorld
from tests.stack.crmd.fencing.worlds import leader, world_of
from tests.stack.crmd.unmet_nodes import fenced
from tests.stack.crmd.waits import ask_dc, set_options


def test_a_refused_record_is_a_problem_and_causes_no_second_fencing(monkeypatch: pytest.MonkeyPatch) -> None:
    world = world_of(3)
    assert leader(world) == 3
    apply = world._apply

    def refuse_record(node_id: int, asked: AskCib, text: bytes | None) -> None:
        if b"send_stonith_update" in (text or b""):
            world.hosts[node_id].do(lambda core: core.cib_reply(asked.call_id, Rc.OLD_DATA, None, world.now))
        else:
            apply(node_id, asked, text)

    with monkeypatch.context() as patch:
        patch.setattr(world, "_apply", refuse_record)
        world.crash(2)
        world.run_until(lambda: bool(fenced(world)), 60)
        world.run(2)
        set_options(world, batch_limit="7")  # any change that needs a new transition
        world.run(90)
        waits = ask_dc(world)
        assert fenced(world) == ["n2"]
        assert [wait.reason for wait in waits] == [WaitReason.CIB] and list(wait_problems(waits))
    world.run_until(world.settled, 10)
    assert world.cib.find("status/node_state[@uname='n2']").get("expected") == "down"
    assert fenced(world) == ["n2"]


def start_in_boot(world: PerfectWorld, boot: str) -> None:
    """Start the controller of n2, which announces a boot id unless that is empty, as in older releases."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("tests.simulation.host.Controller", partial(Controller, boot=boot))
        world.start(2)
    world.run(5)


def world_in_boot(boot: str) -> PerfectWorld:
    world = world_of(3)
    world.crash(2, machine=False)
    start_in_boot(world, boot)
    return world


def is_recorded(world: PerfectWorld) -> bool:
    world.run(0.5)
    return world.cib.find("status/node_state[@uname='n2']").get("expected") == "down"


@pytest.mark.parametrize("is_lost", [False, True])
@pytest.mark.parametrize(
    ("before", "after", "is_unfenced", "counts"),
    [("A", "A", False, True), ("A", "B", False, False), ("A", "A", True, False), ("", "", False, False)],
    ids=["same boot", "new boot", "unfenced", "older release"],
)
def test_result_counts_for_a_new_controller_of_the_same_boot(
    before: str, after: str, is_unfenced: bool, counts: bool, is_lost: bool
) -> None:
    world, answers = world_in_boot(before), []
    world.fence = lambda by, target, action, done: answers.append(done)
    world.crash(2, machine=False)
    world.run_until(lambda: bool(answers), 20)
    start_in_boot(world, after)
    if is_unfenced:
        world.hosts[3].do(lambda core: core.fencing_notice("n2", "on", "n1", True, world.now))
    if is_lost:
        world.crash(2)
    else:
        world.hosts[2].alive = False
    answers[0](True)
    assert is_recorded(world) is counts


@pytest.mark.parametrize(("boot", "counts"), [("A", True), ("earlier", False)])
def test_other_clients_fencing_of_a_newly_booted_node_counts_if_it_names_that_boot(boot: str, counts: bool) -> None:
    world = world_in_boot("A")
    world.hosts[2].alive = False
    world.hosts[3].do(lambda core: core.fencing_notice("n2", "off", "n1", True, world.now, FencingTiming(boot=boot)))
    assert is_recorded(world) is counts


def test_late_manual_confirmation_does_not_count_for_a_node_that_is_back_in_the_same_boot() -> None:
    world, confirmation = world_in_boot("A"), FencingTiming(is_manual=True)
    world.run(100)
    world.crash(2, machine=False)
    start_in_boot(world, "A")
    world.hosts[3].do(lambda core: core.fencing_notice("n2", "off", "n1", True, world.now, confirmation))
    assert not is_recorded(world) and not world.hosts[3].core.te.has_dismissed("n2")
