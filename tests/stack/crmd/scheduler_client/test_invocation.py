"""The DC never computes a transition from a CIB that it read before the latest request for one."""

from __future__ import annotations

import pytest

from tests.stack.crmd.fencing.worlds import world_of
from tests.stack.crmd.waits import set_options


def test_fencing_that_ends_while_the_dc_reads_the_cib_is_not_repeated(monkeypatch: pytest.MonkeyPatch) -> None:
    world = world_of(3)
    answers = []
    world.fence = lambda by, target, action, done: answers.append(done)
    world.crash(2)
    world.run_until(lambda: bool(answers), 60)
    world.run(1)

    world.requests.clear()
    set_options(world, batch_limit="7")  # any change that needs a new transition
    world.run_until(lambda: any(asked.op == "cib_query" and not asked.section for _, asked in world.requests), 1)
    with monkeypatch.context() as patch:
        patch.setattr(world, "latency", lambda: 0.5)  # recording the fencing takes longer than a scheduler run
        answers[0](True)
    world.run(5)

    assert len(answers) == 1
    assert world.settled() and world.holders("a")
