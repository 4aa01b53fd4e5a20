"""What users have of a daemon together, in virtual time."""

from __future__ import annotations

import pytest

from hashell.stack.wire.ipc.quotas import UNPRIVILEGED_LIMITS, Account, UserQuotas


class Queue:
    def __init__(self, account: Account) -> None:
        self.account = account
        self.size = 0
        self.given_up = False

    def put(self, size: int) -> None:
        self.size += size
        self.account.record_queued_bytes(self, size)

    def give_up(self, _reason: str) -> None:
        self.given_up = True
        size, self.size = self.size, 0
        self.account.record_queued_bytes(self, -size)


def test_whoever_lets_most_wait_goes_first() -> None:
    account = Account(UNPRIVILEGED_LIMITS)
    mute = [Queue(account) for _ in range(20)]
    reader = Queue(account)
    for _ in range(100):
        for queue in mute:
            if not queue.given_up:
                queue.put(100_000)
        reader.put(100_000)
        reader.put(-100_000)
        assert sum(queue.size for queue in mute) <= UNPRIVILEGED_LIMITS.waiting
    assert any(queue.given_up for queue in mute) and not reader.given_up


def test_many_connections_get_a_user_no_more_than_one() -> None:
    guests = UserQuotas((0, 90))
    account = guests.account(1000)
    assert account is guests.account(1000) and account is not guests.account(1001)
    account.connections = UNPRIVILEGED_LIMITS.connections or 0
    assert not account.allows_connection() and guests.account(1001).allows_connection()
    guests.account(90).connections = 10**6
    assert guests.account(90).allows_connection(), "the cluster's own daemons are never too many"


def test_buffers_shrink_to_the_least_when_a_user_has_many() -> None:
    account = Account(UNPRIVILEGED_LIMITS)
    assert UNPRIVILEGED_LIMITS.buffers is not None
    account.buffers = UNPRIVILEGED_LIMITS.buffers - 100
    assert (account.buffer(100, 10), account.buffer(101, 10)) == (100, 10)


def test_a_user_gets_his_part_of_the_time_and_no_more() -> None:
    """He asks without a pause, for an hour; each request takes 0.1 s."""
    account = Account(UNPRIVILEGED_LIMITS)
    now = worked = 0.0
    while now < 3600:
        pause = account.pause(now)
        now += pause
        if not pause:
            now += 0.1
            worked += 0.1
            account.charge_time(0.1, now)
    assert worked == pytest.approx(3600 * UNPRIVILEGED_LIMITS.share, rel=0.02)


def test_who_asks_now_and_then_never_waits() -> None:
    account = Account(UNPRIVILEGED_LIMITS)
    for second in range(0, 1000, 2):
        assert not account.pause(float(second))
        account.charge_time(0.4, float(second))


def test_nobody_waits_for_longer_than_his_program_does() -> None:
    account = Account(UNPRIVILEGED_LIMITS)
    account.charge_time(1000.0, 0.0)
    assert 0 < account.pause(0.0) <= 5.0
    assert not account.pause(5.1)
