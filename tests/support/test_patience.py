"""The polling functions, on which most tests of running daemons rely to fail."""

import asyncio

import pytest

from tests.support.patience import WaitTimeout, until, wait_until


def poll_in_loop(condition, *args, **options):
    return asyncio.run(until(condition, *args, **options))


def poll_coroutine(condition, *args, **options):
    async def check():
        return condition()

    return poll_in_loop(check, *args, **options)


pytestmark = pytest.mark.parametrize("poll", [wait_until, poll_in_loop, poll_coroutine])


def test_first_true_result_is_returned(poll) -> None:
    results = iter([None, [], "node1", "node2"])
    assert poll(lambda: next(results)) == "node1"


def test_condition_is_checked_even_after_the_deadline(poll) -> None:
    assert poll(lambda: "node1", timeout=0) == "node1"


def test_timeout_names_the_awaited_state(poll) -> None:
    with pytest.raises(WaitTimeout, match="quorum"):
        poll(lambda: False, "quorum", timeout=0.01)


def test_exception_of_the_condition_ends_the_wait(poll) -> None:
    with pytest.raises(KeyError):
        poll(lambda: {}["node1"])
