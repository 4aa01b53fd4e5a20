"""Determines from the captured frames which host transmitted from a virtual IP, and when.

Only one host at a time may send from an address. A host counts as transmitting between two of its frames that are at
most SAME seconds apart, and another host's frame in that interval is an overlap. An address cannot fail over and back
within SAME, because each move requires detecting a lost host.
"""

from __future__ import annotations

import contextlib
import subprocess
import sys
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from itertools import pairwise
from pathlib import Path

from tests.lab.harness.peerlab import HOME, PREFIX, Host
from tests.lab.harness.web_service import ADDRESS, VISITOR_ADDRESS

SAME = 0.25
#: The second one moves with the first, on which the visited service is.
ADDRESS6 = "fd00:7::100"
ADDRESSES = {ADDRESS: VISITOR_ADDRESS, ADDRESS6: "ff02::1"}  #: and where the hosts send from them
_HERE = Path(__file__).parent
_FRAMES = HOME / "frames"


@dataclass(frozen=True)
class Speech:
    """A host sent from the address from `first` to `last`, seconds since the epoch."""

    host: int
    first: float
    last: float


@dataclass(frozen=True)
class Clash:
    """Two hosts transmitted at once, for `seconds`, from `at` on."""

    hosts: tuple[int, int]
    at: float
    seconds: float


def speeches(frames: Iterable[tuple[float, int]]) -> list[Speech]:
    """Return the transmission periods, ordered by their start."""
    found: list[Speech] = []
    latest: dict[int, Speech] = {}
    for at, host in sorted(frames):
        before = latest.get(host)
        if before is not None and at - before.last <= SAME:
            latest[host] = Speech(host, before.first, at)
            continue
        if before is not None:
            found.append(before)
        latest[host] = Speech(host, at, at)
    return sorted([*found, *latest.values()], key=lambda speech: speech.first)


def clashes(spoken: list[Speech]) -> list[Clash]:
    found = []
    for position, one in enumerate(spoken):
        for other in spoken[position + 1 :]:
            if other.first >= one.last:
                break
            if other.host != one.host:
                until = min(one.last, other.last)
                found.append(Clash((one.host, other.host), other.first, until - other.first))
    return found


def changes(spoken: list[Speech]) -> list[float]:
    """Return the gap in seconds at each change of the transmitting host."""
    pairs = [(now, then) for now, then in pairwise(spoken) if now.host != then.host]
    return [then.first - now.last for now, then in pairs if then.first > now.last]


@contextlib.contextmanager
def listening(hosts: list[Host], addresses: Iterable[str] = tuple(ADDRESSES)) -> Iterator[None]:
    """Capture every frame that the hosts send from the addresses."""
    _FRAMES.write_text("")
    cards = [f"{PREFIX}v{host.number}" for host in hosts]
    listener = subprocess.Popen([sys.executable, str(_HERE / "listener.py"), ",".join(addresses), str(_FRAMES), *cards])
    try:
        yield
    finally:
        listener.kill()
        listener.wait()


def frames(address: str = ADDRESS) -> list[tuple[float, int]]:
    """Return the time and host of each frame captured from the address."""
    lines = [line.split() for line in _FRAMES.read_text().splitlines()]
    return [(float(line[0]), int(line[1])) for line in lines if line[2:] == [address]]


def speak(host: Host) -> None:
    """Have the host send from the addresses whenever it has them."""
    host.write("/root/beacon.py", (_HERE / "beacon.py").read_text())
    for address, target in ADDRESSES.items():
        program = f"setsid python3 /root/beacon.py {address} {target} >/dev/null 2>&1 </dev/null &"
        host.run("sh", "-c", f"{program} echo $! >/run/beacon.{address}", check=True)


def hush(host: Host) -> None:
    """Close the host's IPv6 socket, which could transmit again once fencing has ended the node and its filter."""
    host.run("sh", "-c", f"kill $(cat /run/beacon.{ADDRESS6})")
