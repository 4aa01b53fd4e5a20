"""Which of the executor's addresses count as active on this node."""

from __future__ import annotations

import subprocess
from ipaddress import ip_address
from pathlib import Path

import pytest

from hashell.stack.fencing_lease.lease_guard import LeaseGuard
from hashell.stack.tickle.addresses import LocalAddresses
from tests.stack.tickle.network import ADDRESSES, Network

IP = "198.51.100.10"


@pytest.fixture
def guard(network: Network, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> LeaseGuard:
    """Return the executor's guard on a host whose interface `eth0` has `IP`, and a tentative IPv6 address."""
    commands = ["link add eth0 up type veth", f"address add {IP} dev eth0", "address add 2001:db8:1::10 dev eth0"]
    subprocess.run(["ip", "-batch", "-"], input="\n".join(commands), text=True, check=True)
    monkeypatch.setattr("hashell.stack.fencing_lease.lease_guard.pin_directory", lambda: tmp_path / "no filter")
    return LeaseGuard(tmp_path / "notes")


def test_address_is_active_from_its_probe_until_its_stop(guard: LeaseGuard, tmp_path: Path) -> None:
    addresses = LocalAddresses(tmp_path / "notes")
    assert not addresses.list_active() and not addresses.may_have_changed()
    for releases_clients in (True, False, True):
        guard.found(IP, "eth0", "ip", releases_clients)
        assert addresses.may_have_changed()
        assert list(addresses.list_active()) == [ip_address(IP)] * releases_clients
        assert not addresses.may_have_changed()
    guard.uncover(IP)
    assert addresses.may_have_changed() and not addresses.list_active()


def test_loopback_tentative_and_absent_addresses_are_not_active(guard: LeaseGuard, tmp_path: Path) -> None:
    for address in (str(ADDRESSES[4]), "2001:db8:1::10", "198.51.100.11", "no address"):
        guard.cover(address, "eth0", 0, "ip", releases_clients=True)
    addresses = LocalAddresses(tmp_path / "notes")
    assert not addresses.list_active()
    assert addresses.is_unusable(ip_address("198.51.100.11"))
    assert not addresses.is_unusable(ADDRESSES[4])  # its sockets may serve the clients of a load balancer


def test_blocked_address_is_polled_until_it_resumes(
    guard: LeaseGuard, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    guard.cover(IP, "eth0", 0, "ip", releases_clients=True)
    addresses = LocalAddresses(tmp_path / "notes")
    with monkeypatch.context() as patch:
        patch.setattr(LeaseGuard, "is_silenced", lambda _self, _address: True)
        assert not addresses.list_active() and addresses.is_unusable(ip_address(IP))
    assert addresses.may_have_changed() and list(addresses.list_active()) == [ip_address(IP)]
