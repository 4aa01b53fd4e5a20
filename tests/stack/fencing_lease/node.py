"""Run in a node's network namespace by test_filter: moves the filter through its states and sends frames in each."""

from __future__ import annotations

import asyncio
import contextlib
import errno
import json
import os
import socket
import subprocess
import sys
import time
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest.mock import patch

from hashell.stack.fencing_lease import bpf_syscalls, network_interfaces
from hashell.stack.fencing_lease.bpf_program import NEXT, Assembler
from hashell.stack.fencing_lease.interface_watcher import DuplicateAddresses, InterfaceWatcher
from hashell.stack.fencing_lease.lease_guard import LeaseGuard
from hashell.stack.fencing_lease.network_interfaces import has_filter, list_interfaces
from hashell.stack.fencing_lease.packet_filter import HOME, Filter, pin_directory
from tests.stack.fencing_lease.frames import FLOATING, FLOATING6, FRAMES, STATE, ipv4, marked, state_frame
from tests.support.patience import until

FAR = 10**12
NOTES = Path("/nonexistent")  #: nothing is started here


def now() -> int:
    return time.clock_gettime_ns(time.CLOCK_BOOTTIME)


def send_all(state: str) -> None:
    """Send a frame that names the state, and then every sample frame once."""
    with socket.socket(socket.AF_PACKET, socket.SOCK_RAW) as out:
        out.bind(("wire0", 0))
        for frame in (marked(STATE, state_frame(state)), *(marked(i, f) for i, f in enumerate(FRAMES.values()))):
            with contextlib.suppress(OSError):  # what the filter stops is told to the sender
                out.send(frame)


def _refuse_links(_program: int, _card: int) -> int:
    raise OSError(errno.EINVAL, os.strerror(errno.EINVAL))


def earlier_release(words: int, addresses: int, **_kind: bool) -> bytes:
    """Return a BPF program without lease support, which the filter must replace."""
    assembler = Assembler()
    assembler.leave(NEXT)
    return assembler.program()


def states(found: Filter) -> None:
    send_all("open")
    found.deadline = 0
    send_all("over")
    found.deadline = now() + FAR
    send_all("held")
    found.next_epoch()
    send_all("left out")
    for address in (FLOATING, FLOATING6):
        found.put_address(address, found.epoch - 1)
    send_all("ordered before")
    for address in (FLOATING, FLOATING6):
        found.put_address(address, now())
    send_all("started anew")
    for address in (FLOATING, FLOATING6):
        found.block_address(address)
    send_all("stopped")
    found.deadline = 0
    for address in (FLOATING, FLOATING6):
        found.drop_address(address)
    send_all("forgotten")
    doubles = DuplicateAddresses(found)
    doubles.look([FLOATING, FLOATING6])
    send_all("elsewhere, too")
    doubles.look([])
    send_all("here alone")


def race(found: Filter) -> None:
    """Send without a pause across a deadline. Each datagram holds the nanoseconds that were left before it was sent.

    A round is repeated if the process got too little CPU time on either side of the deadline.
    """
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as out:
        out.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
        out.bind((FLOATING, 0))
        early = late = 0
        while min(early, late) <= 100:
            early = late = 0
            found.deadline = over = now() + 50_000_000
            while (left := over - now()) > -50_000_000:
                with contextlib.suppress(OSError):
                    out.sendto(b"%d" % left, ("10.9.9.255", 9))
                early += now() < over
                late += left < 0


def stop(found: Filter) -> None:
    """Stop both addresses as the executor does.

    A socket keeps sending from one of them. Another host now has the other, and this node routes its packets.
    """
    guard = LeaseGuard(NOTES)
    found.deadline = now() + FAR
    with socket.socket(socket.AF_INET6, socket.SOCK_DGRAM) as out:
        out.bind((FLOATING6, 0))
        for word in (b"started", b"stopped"):
            with contextlib.suppress(OSError):
                out.sendto(word, ("ff02::1", 9, 0, socket.if_nametoindex("wire0")))
            for address, size in ((FLOATING, 24), (FLOATING6, 64)):
                subprocess.run(["ip", "addr", "del", f"{address}/{size}", "dev", "wire0"], check=False)
                guard.uncover(address)
    _route(ipv4(FLOATING, to="10.9.9.77"))


def balance(found: Filter) -> None:
    """Stop an address whose agent leaves it on the loopback interface, and print whether the filter still has it."""
    for words in (f"add {FLOATING}/32 dev lo", f"del {FLOATING}/24 dev wire0"):
        subprocess.run(["ip", "addr", *words.split()], check=True)
    LeaseGuard(NOTES).uncover(FLOATING)
    print(json.dumps(found.knows(FLOATING)))


async def _make_again(found: Filter) -> None:
    """Delete an interface and create one with the same index."""
    new = "link add card0 index 77 type veth peer name card1"
    for words, present in ((new, True), ("link del card0", False), (new, True)):
        subprocess.run(["ip", *words.split()], check=True)
        while _is_on(found, 77) != present:
            await asyncio.sleep(0.005)


async def _keep(found: Filter) -> None:
    """Remove the filter's pins, an interface and a qdisc while the interface watcher runs."""
    keeper = InterfaceWatcher(found, NOTES)
    await until(lambda: not keeper.failure, timeout=20)
    subprocess.run(["umount", HOME], check=True)
    send_all("without names")
    keeper.check()
    await until(found.is_pinned, timeout=20)
    await until(lambda: not keeper.failure, timeout=20)
    await asyncio.wait_for(_make_again(found), 20)
    for words in ("qdisc replace dev wire0 clsact", "qdisc del dev wire0 clsact"):  # an administrator's own
        subprocess.run(["tc", *words.split()], check=True)
    await until(lambda: _is_on(found, socket.if_nametoindex("wire0")), timeout=20)
    send_all("on its cards")
    await keeper.close()


def _is_on(found: Filter, interface: int) -> bool:
    """Return whether the filter is attached to an interface, as another process sees it."""
    other = Filter.find(found.folder)
    assert other is not None
    try:
        return has_filter(interface) if found.needs_queues else other.covers(interface)
    finally:
        other.close()


def keep(found: Filter) -> None:
    """Remove parts of the filter, and print the state that a newly started membership daemon finds."""
    found.deadline = 0
    kept = Filter.find(found.folder)
    assert kept is not None
    asyncio.run(_keep(kept))
    kept.close()
    again = Filter.find(found.folder)
    assert again is not None
    print(json.dumps([again.addresses(), again.deadline, again.covers(socket.if_nametoindex("wire0"))]))
    again.close()


def _list_unresolved() -> list[str]:
    lines = subprocess.check_output(["ip", "-4", "neigh", "show", "nud", "incomplete"], text=True).splitlines()
    return [line.split()[0] for line in lines]


async def _resume(found: Filter, notes: Path) -> None:
    keeper = InterfaceWatcher(found, notes)
    await until(lambda: not keeper.failure, timeout=20)
    before = now()
    found.next_epoch()
    keeper.resume(["v4", "v6"], before)
    print(json.dumps(found.stale()))
    # The filter drops the ARP request, and the kernel would not repeat it for a minute.
    Path("/proc/sys/net/ipv4/neigh/wire0/retrans_time_ms").write_text("60000")
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as out:
        out.bind((FLOATING, 0))
        out.sendto(b"reply", ("10.9.9.77", 9))
    assert _list_unresolved() == ["10.9.9.77"]
    keeper.resume(["v4"], now())
    print(json.dumps(found.stale()))
    await until(lambda: not _list_unresolved(), timeout=20)
    await until(lambda: keeper._announcer._repeating, timeout=20)
    await keeper.close()


def resume(found: Filter) -> None:
    """Clear blocked addresses before and after an exclusion. Prints the blocked ones after each attempt."""
    with TemporaryDirectory() as notes:
        for address, resource in ((FLOATING, "v4"), (FLOATING6, "v6")):
            Path(notes, address).write_text(f"wire0\n{resource}")
        asyncio.run(_resume(found, Path(notes)))


def _replace_qdisc(*commands: str) -> None:
    for words in commands:
        subprocess.run(["tc", "qdisc", *words.split()], check=True)


async def _police(found: Filter) -> None:
    interface = socket.if_nametoindex("wire0")
    keeper = InterfaceWatcher(found, NOTES)
    # A worker thread that is still running would add the clsact qdisc again.
    await until(lambda: not keeper.failure and keeper._work is not None and keeper._work.done(), timeout=20)
    _replace_qdisc("del dev wire0 clsact", "add dev wire0 ingress")  # the keeper's loop does not run in between
    assert not found.covers(interface)
    await until(lambda: keeper.failure, timeout=20)
    print(keeper.failure)
    await keeper.close()

    with (
        patch.object(network_interfaces, "_is_clsact", return_value=True),
        patch.object(network_interfaces, "has_filter"),
    ):
        network_interfaces.put_filter(
            interface, bpf_syscalls.open_pinned(found.folder / f"tc-{interface}")
        )  # as release 1.0.0 did
    assert not has_filter(interface)
    keeper = InterfaceWatcher(found, NOTES)
    await until(lambda: "wire0" in keeper.failure, timeout=20)
    assert not subprocess.check_output(["tc", "filter", "show", "dev", "wire0", "ingress"])
    await asyncio.wait_for(_make_again(found), 20)

    _replace_qdisc("del dev wire0 ingress")
    await until(lambda: not keeper.failure, timeout=20)
    send_all("recovered")
    await keeper.close()


def police(found: Filter) -> None:
    """Add an ingress qdisc under a running keeper, restart the keeper, and remove the qdisc. Prints the failure."""
    found.deadline = 0
    kept = Filter.find(found.folder)
    assert kept is not None
    asyncio.run(_police(kept))
    kept.close()


def _route(frame: bytes) -> None:
    """Inject a frame through another interface, addressed to a host on the test link."""
    for words in (
        "link add in0 type veth peer name in1",
        "link set in1 up",
        "link set in0 up",  # last, because a link brought up without carrier drops frames until linkwatch has run
        "neigh add 10.9.9.77 lladdr 02:00:00:00:00:77 dev wire0",
    ):
        subprocess.run(["ip", *words.split()], check=True)
    for name, value in (("ip_forward", 1), ("conf/all/rp_filter", 0), ("conf/in1/rp_filter", 0)):
        Path("/proc/sys/net/ipv4", name).write_text(str(value))
    hardware = bytes.fromhex(Path("/sys/class/net/in1/address").read_text().replace(":", ""))
    with socket.socket(socket.AF_PACKET, socket.SOCK_RAW) as out:
        out.bind(("in0", 0))
        out.send(hardware + frame[6:])


def main(what: str) -> None:
    found = Filter.make(pin_directory())
    try:
        with patch("hashell.stack.fencing_lease.packet_filter.lease_program", earlier_release):
            found.attach_interfaces(list_interfaces())
        for address in (FLOATING, FLOATING6):
            found.put_address(address)
        again = Filter.find(found.folder)
        assert again is not None and again.addresses() == [FLOATING, FLOATING6]
        again.attach_interfaces(list_interfaces())
        again.close()
        {step.__name__: step for step in (states, race, stop, balance, keep, police, resume)}[what](found)
    finally:
        found.remove()
    if what == "states":
        send_all("removed")


if __name__ == "__main__":
    # Kernels before 6.6 know no links.
    with (
        contextlib.nullcontext()
        if sys.argv[1] == "links"
        else patch.object(bpf_syscalls, "link_to_interface", _refuse_links)
    ):
        main(sys.argv[2])
