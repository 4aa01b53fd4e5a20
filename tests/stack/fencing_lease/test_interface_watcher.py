"""The filter is attached to every interface, or else the node has no lease."""

from __future__ import annotations

import asyncio
import errno
from collections.abc import Callable
from pathlib import Path

import pytest

from hashell.stack.fencing_lease import interface_watcher
from hashell.stack.fencing_lease.interface_watcher import AddressTracker, InterfaceWatcher
from hashell.stack.fencing_lease.lease_guard import LeaseGuard
from hashell.stack.fencing_lease.network_interfaces import EgressInterface
from hashell.stack.fencing_lease.packet_filter import address_from_key, address_key

STOPPED = "10.0.0.5"


class Covered:
    """A fake packet filter."""

    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        self.done = asyncio.Event()
        self.started: list[str] = []

    needs_queues = False

    def is_pinned(self) -> bool:
        return True

    def hidden(self) -> list[str]:
        return []

    def knows(self, address: str) -> bool:
        return address in self.started

    def put_address(self, address: str) -> None:
        self.started.append(address)

    def attach_interfaces(self, interfaces: list[EgressInterface]) -> None:
        self._loop.call_soon_threadsafe(self.done.set)


@pytest.mark.parametrize("first", ["watch_interfaces", "list_addresses", "list_interfaces"])
async def test_initial_failure_is_reported_and_retried(first: str, monkeypatch: pytest.MonkeyPatch) -> None:
    works: Callable[[], object] = getattr(interface_watcher, first)
    failures: list[str] = []

    def fail_twice() -> object:
        failures.append(interfaces.failure if failures else "")
        if len(failures) < 3:
            raise OSError(errno.ENOBUFS, "no room")
        return works()

    monkeypatch.setattr(interface_watcher, first, fail_twice)
    monkeypatch.setattr(interface_watcher, "RETRY_SECONDS", 0)
    covered = Covered()
    interfaces = InterfaceWatcher(covered, Path("/nonexistent"))  # type: ignore[arg-type]
    assert interfaces.failure
    await covered.done.wait()
    await interfaces.close()
    assert failures[1:3] == ["cannot attach the lease filter: no room"] * 2
    assert interfaces.failure == ""


async def test_addresses_started_before_the_filter_are_covered_before_there_is_a_lease(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("hashell.stack.fencing_lease.lease_guard.pin_directory", lambda: tmp_path / "no filter")
    guard = LeaseGuard(tmp_path / "notes")
    for address in ("192.0.2.1", "192.0.2.2"):
        guard.cover(address, "", 0)
    guard.found("2001:db8::1", "")
    guard.uncover("192.0.2.2")
    covered = Covered()
    interfaces = InterfaceWatcher(covered, tmp_path / "notes")  # type: ignore[arg-type]
    await covered.done.wait()
    assert covered.started == ["192.0.2.1", "2001:db8::1"]
    await interfaces.close()


class Noted:
    """A fake packet filter."""

    def __init__(self, *known: str) -> None:
        self.known = list(known)
        self.done: list[str] = []

    def is_blocked(self, address: str) -> bool:
        return address == STOPPED

    def knows(self, address: str) -> bool:
        return address in self.known

    def put_address(self, address: str) -> None:
        self.done.append(f"put {address}")

    def block_address(self, address: str) -> None:
        self.done.append(f"block {address}")

    def drop_address(self, address: str) -> None:
        self.done.append(f"drop {address}")


PRESENT = {"10.0.0.1", "10.0.0.7", "10.0.0.8"}


def test_unassigned_address_is_blocked_until_it_is_added() -> None:
    found = Noted("10.0.0.8")
    addresses = AddressTracker(found, PRESENT)  # type: ignore[arg-type]
    addresses.follow(["10.0.0.7", "10.0.0.8", "fd00::9", "nonsense"])
    assert sorted(found.done) == ["block fd00::9", "put 10.0.0.7"]
    found.done.clear()
    addresses.heard([("fd00::9", True), ("fd00::9", True), ("10.0.0.1", False), ("10.0.0.7", False)])
    addresses.heard([("10.0.0.7", True)])
    assert found.done == ["put fd00::9", "block 10.0.0.7", "put 10.0.0.7"]
    found.done.clear()
    addresses.follow(["10.0.0.7"])
    assert sorted(found.done) == ["drop 10.0.0.8", "drop fd00::9"]


def test_stopped_address_that_is_added_by_hand_is_dropped_from_the_filter(monkeypatch: pytest.MonkeyPatch) -> None:
    found = Noted("10.0.0.5", "10.0.0.6")
    addresses = AddressTracker(found, PRESENT)  # type: ignore[arg-type]
    addresses.heard([("10.0.0.5", True), ("10.0.0.6", True)])
    assert found.done == ["drop 10.0.0.5"] and addresses.has("10.0.0.6")
    addresses.heard([("10.0.0.5", False)])
    monkeypatch.setattr(interface_watcher, "list_addresses", lambda: {"10.0.0.5"})
    addresses.look()
    assert found.done == ["drop 10.0.0.5"] * 2 and not addresses.has("10.0.0.6")


def test_address_added_since_tracking_began_may_transmit() -> None:
    """So may one that was removed and added again. 10.0.0.1 was there before, and may have been taken over."""
    found = Noted(*PRESENT)
    news = [("10.0.0.7", True), ("10.0.0.8", False), ("10.0.0.8", True), ("fd00::9", False)]
    addresses = AddressTracker(found, PRESENT, news)  # type: ignore[arg-type]
    addresses.follow([*PRESENT, "fd00::9"])
    found.done.clear()
    addresses.heard(news)
    assert found.done == ["put 10.0.0.7", "block 10.0.0.8", "put 10.0.0.8", "block fd00::9"]


def test_missed_events_are_recovered_from_the_interfaces(monkeypatch: pytest.MonkeyPatch) -> None:
    found = Noted("10.0.0.8")
    addresses = AddressTracker(found, PRESENT)  # type: ignore[arg-type]
    addresses.follow(["10.0.0.7", "10.0.0.8", "fd00::9"])
    found.done.clear()
    monkeypatch.setattr(interface_watcher, "list_addresses", lambda: {"10.0.0.8", "fd00::9"})
    addresses.look()
    assert sorted(found.done) == ["block 10.0.0.7", "put fd00::9"]


@pytest.mark.parametrize("address", ["10.0.0.9", "fd00::9"])
def test_address_survives_a_round_trip_through_its_key(address: str) -> None:
    assert address_from_key(address_key(f"{address}/24")) == address
    assert len(address_key(address)) == 16
