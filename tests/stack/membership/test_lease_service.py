"""The lease service: when a ring can use leases, and how it blocks addresses and reports its state."""

from __future__ import annotations

import time
from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from hashell.stack.effects import Effect
from hashell.stack.fencing_lease.clocks import not_after_now, steady_time
from hashell.stack.fencing_lease.packet_filter import OPEN
from hashell.stack.membership import lease_service
from hashell.stack.membership.lease_service import FENCED, WANTED, LeaseHolder, find_quorum_obstacle
from hashell.stack.membership.votequorum.calculation import DeviceConfig, VoteConfig
from hashell.stack.wire.corosync.cmap import CmapType
from tests.stack.membership.loopback_ring import Lab
from tests.support.patience import until


@pytest.fixture
async def lab(tmp_path: Path) -> AsyncIterator[Lab]:
    value = Lab(tmp_path)
    yield value
    await value.close()


@pytest.mark.parametrize(
    "votes, nodes, says",
    [
        (VoteConfig(1, expected=3, node_count=3), 3, ""),
        (None, 3, "provider"),
        (VoteConfig(1, expected=2, node_count=2, two_node=True), 2, "3 nodes"),
        (VoteConfig(1, expected=4, node_count=4, auto_tie_breaker=True), 4, "auto_tie_breaker"),
        (VoteConfig(1, expected=4, node_count=4, last_man_standing=True), 4, "last_man_standing"),
        (VoteConfig(1, expected=5, node_count=4, device=DeviceConfig()), 4, "device"),
    ],
)
def test_no_lease_where_a_minority_may_have_quorum(votes: VoteConfig | None, nodes: int, says: str) -> None:
    found = find_quorum_obstacle(votes, nodes)
    assert says in found
    assert bool(found) == bool(says)


class Left:
    """A fake packet filter with an address that was never stopped."""

    deadline = OPEN
    changes = epoch = 0

    def started(self) -> list[str]:
        return ["10.0.0.5"]

    def next_epoch(self) -> None:
        self.epoch += 1

    def stale(self) -> list[str]:
        return self.started() if self.epoch else []

    def close(self) -> None: ...


async def test_leftover_addresses_are_blocked_before_the_node_leaves_the_ring(lab: Lab) -> None:
    await lab.ring(1)
    holder = next(service for service in lab.hosts[1].services if isinstance(service, LeaseHolder))
    holder._filter = left = Left()  # type: ignore[assignment]
    holder.ring.lease.closed = holder.ring.wanted = True
    assert lab.hosts[1].before_goodbye is not None
    await lab.hosts[1].before_goodbye()
    assert left.deadline < time.clock_gettime_ns(time.CLOCK_BOOTTIME)
    holder._filter = None


async def test_addresses_are_blocked_when_the_node_learns_of_its_own_fencing(
    lab: Lab, monkeypatch: pytest.MonkeyPatch
) -> None:
    for interval in ("TICK", "_IDLE_TICK"):
        monkeypatch.setattr(lease_service, interval, 3600.0)
    await lab.ring(1)
    holder = next(service for service in lab.hosts[1].services if isinstance(service, LeaseHolder))
    holder._filter = left = Left()  # type: ignore[assignment]
    cmap = lab.hosts[1].node.cmap
    lab.hosts[1].perform(lab.hosts[1].node.call(lambda: cmap.put_number(FENCED, CmapType.U8, 1)))
    await until(lambda: FENCED not in cmap.values)
    assert left.epoch == 1, "once: what the cluster starts here later on may speak"
    holder._filter = None


async def test_the_kernel_deadline_approaches_the_end_of_the_lease(lab: Lab, monkeypatch: pytest.MonkeyPatch) -> None:
    host = await lab.start(1)
    holder = LeaseHolder(host)  # not started, so neither tokens nor ticks rewrite the deadline
    holder._filter = left = Left()  # type: ignore[assignment]
    kernel_end = time.clock_gettime(time.CLOCK_BOOTTIME) + 1
    end = not_after_now() + 1
    holder.ring.lease.closed = True
    monkeypatch.setattr(holder.ring.lease, "until", lambda: end)
    holder.until(end)
    await until(lambda: left.deadline / 1e9 > kernel_end - 0.005)
    holder._filter = None
    await holder.close()


async def test_a_loss_is_counted_from_the_arrival_of_the_token(lab: Lab, monkeypatch: pytest.MonkeyPatch) -> None:
    """The time at which the token is processed is later than the time from which the ring counts."""
    await lab.ring(1)
    host, handled, arrived = lab.hosts[1], [0.0], list[tuple[float, float]]()
    handle = host.node.packet

    def packet(data: bytes, source: object, now: float) -> list[Effect]:
        handled.append(steady_time())
        return handle(data, source, now)

    monkeypatch.setattr(host.node, "packet", packet)
    host.after_token = lambda _arrival, raw: arrived.append((raw, handled[-1]))
    await until(lambda: len(arrived) > 2)
    assert all(raw <= began for raw, began in arrived)


async def test_lease_protocol_starts_only_when_a_node_requests_a_lease(lab: Lab) -> None:
    await lab.ring(1, 2, 3)
    cmap = lab.hosts[1].node.cmap
    assert cmap.get("runtime.lease.state").python() == "none"
    assert lab.hosts[1].node.cpg.groups() == []
    lab.hosts[1].perform(lab.hosts[1].node.call(lambda: cmap.put_number(WANTED, CmapType.U8, 1)))
    await until(lambda: "embedded" in str(cmap.get("runtime.lease.reason").python()))
    await until(lambda: cmap.names("runtime.lease.late.") == ["runtime.lease.late.2", "runtime.lease.late.3"])
    await lab.hosts[3].close()
    await lab.settled(1, 2)
    assert cmap.names("runtime.lease.silent.") == []
