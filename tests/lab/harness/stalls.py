"""Stalls of one lab host, and a cluster with a free virtual IP and an address that is tied to a primary."""

from __future__ import annotations

import re
import subprocess
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass
from typing import Self

from lxml import etree

from hashell.model.events import Event, EventId, decode_line
from tests.lab.harness import pausing, web_service
from tests.lab.harness.fencing import is_on
from tests.lab.harness.peerlab import HOME, NET, PREFIX, Host, wait_for
from tests.lab.harness.web_service import CLOSE, WARM, Response, Ring, WebServiceLab

#: The default of `dropout-tolerance`, in seconds. Stalls with less time between them count as one.
TOLERANCE = 6.0
#: Extra seconds to wait between separate stalls, because the DC may note the node's return later than the test.
BUDGET_MARGIN = 0.5

_TIED_ADDRESS, _TIED_PORT = f"{NET}.101", 8080
_LOG, _ACTION_LOG = "/var/log/hashell/hashell.log", "/var/log/stateful-actions"
# The order and colocation are those of the database recipes. A restart of the address also restarts `db-user`.
_DATABASE = f"""primitive db-server ocf:pacemaker:Stateful params envfile={_ACTION_LOG} \
    op monitor interval=10s role=Promoted op monitor interval=11s role=Unpromoted
clone db db-server meta promotable=true
primitive db-ip ocf:heartbeat:IPaddr2 params ip={_TIED_ADDRESS} cidr_netmask=24 nic=eth0 op monitor interval=10s
primitive db-user ocf:pacemaker:Dummy params envfile={_ACTION_LOG} op monitor interval=10s
group db-access db-ip db-user
colocation db-access-on-primary inf: db-access db:Promoted
order promote-then-access Mandatory: db:promote db-access:start
"""
# The server behind the tied address runs outside the cluster, so that it is independent of the free address's.
_TIED_SERVER = web_service.NGINX.replace("listen 80", f"listen {_TIED_PORT}").replace("nginx.pid", "tied.pid")
_LATEST_BYTES = 256
_CALM_SECONDS = 0.5  # before a fault, so that the lab's own queries have ended


def freeze(host: Host) -> AbstractContextManager[None]:
    """Stop all processes of a host for the duration of the block."""
    return pausing.paused(pausing.processes(host))


@contextmanager
def cut(host: Host) -> Iterator[None]:
    """Take a host's link down for the duration of the block."""
    link = ["ip", "link", "set", f"{PREFIX}v{host.number}"]
    subprocess.run([*link, "down"], check=True)
    try:
        yield
    finally:
        subprocess.run([*link, "up"], check=True)


Fault = Callable[[Host], AbstractContextManager[None]]


def forget_stalls(host: Host) -> None:
    """Cancel all nodes' earlier exclusions, by raising `dropout-tolerance` by a millisecond."""
    option = ("crm_attribute", "--name", "dropout-tolerance")
    current = host.run(*option, "--query", "--quiet").stdout.strip().removesuffix("ms")
    milliseconds = int(current) if current.isdecimal() else round(TOLERANCE * 1000)
    host.run(*option, "--update", f"{milliseconds + 1}ms", check=True)


def _read_file(host: Host, path: str) -> str:
    """Return a file that a host has written, even if the host is off."""
    file = HOME / "nodes" / str(host.number) / "upper" / path.lstrip("/")
    return file.read_text(errors="replace") if file.exists() else ""


class EventLog:
    """The events that hosts have logged since this object was created."""

    def __init__(self, hosts: Iterable[Host]) -> None:
        self._offsets = {host: len(self._read(host)) for host in hosts}

    def find(self, event_id: EventId, node: Host) -> list[Event]:
        """Return the events with this id that concern `node`, grouped by the host that logged them."""
        lines = (line for host, offset in self._offsets.items() for line in self._read(host)[offset:].splitlines())
        events = (decode_line(line)[1] for line in lines)
        return [event for event in events if event and event.id == event_id and event["node"] == node.name]

    def list_hold_ends(self, node: Host) -> list[str]:
        """Return the reason of each `fencing.hold-ended` event for `node`."""
        return [event["reason"] for event in self.find(EventId.FENCING_HOLD_ENDED, node)]

    @staticmethod
    def _read(host: Host) -> str:
        return _read_file(host, _LOG)


@dataclass(frozen=True)
class Outcome:
    """What a fault cost. The gaps are the longest times without an answer, in seconds."""

    free_gap: float
    tied_gap: float
    fencings: int  #: requests that reached the fence device
    restarts: int  #: stops and demotions of the database, and stops of its address group
    load: float


class StallLab(WebServiceLab):
    """Three nodes with both kinds of address, each polled by its own client."""

    _tied_notes = HOME / "visits-tied"
    _present_since: dict[Host, float]
    _planned_restarts = 0

    @classmethod
    @contextmanager
    def start(cls, ring: Ring, *, real: bool = False) -> Iterator[Self]:
        """Yield the cluster once both addresses answer. It runs Pacemaker if `real`, or else hashell."""
        with (
            cls.up(ring, WARM + _DATABASE, real=real) as lab,
            web_service.run_client(f"{_TIED_ADDRESS}:{_TIED_PORT}", cls._tied_notes, *CLOSE),
        ):
            lab.restore()
            lab._present_since = dict.fromkeys(lab.nodes, time.monotonic())
            yield lab

    def primary(self) -> Host:
        """Return the node that answered last at the tied address."""
        name = web_service.read_responses(self._tied_notes, _LATEST_BYTES)[-1].host
        return next(host for host in self.nodes if host.name == name)

    def place_services(self, host: Host) -> None:
        """Move the primary and the free address to `host`, and leave no constraint behind."""
        self.move(host)
        if self.primary() is not host:
            before = self.count_unplanned_restarts()
            host.run("crm_resource", "--move", "--promoted", "-r", "db", "-N", host.name, check=True)
            wait_for(f"the primary on {host.name}", lambda: self.primary() is host, 60)
            self.wait_idle()
            host.run("crm_resource", "--clear", "-r", "db", check=True)
            self._planned_restarts += self.count_unplanned_restarts() - before
        self.wait_idle()

    def wait_until_ready(self, victim: Host) -> None:
        """Wait until `victim` has its full budget, and hashell has its leases and a plan for the loss of `victim`."""
        if not self.real:
            forget_stalls(victim)
            self.wait_idle()
            wait_for("a lease on every node", self._have_leases, 60)
        if not self.real and victim is self.active():
            wait_for(f"a failover plan for {victim.name}", lambda: self._has_current_plan(victim))
        ready = max(time.monotonic() + _CALM_SECONDS, self._present_since[victim] + TOLERANCE + BUDGET_MARGIN)
        time.sleep(ready - time.monotonic())

    def stall(self, fault: Fault, victim: Host, seconds: float, observed: float = 0.0) -> Outcome:
        """Stall a node, and return the cost up to when the cluster is idle again, at least `observed` seconds later."""
        finish = self._begin_measurement()
        with fault(victim):
            time.sleep(seconds)
        ended = time.monotonic()
        self._readmit(victim)
        time.sleep(max(0.0, ended + observed - time.monotonic()))
        self.restore()
        return finish()

    def cut_power(self, victim: Host) -> Outcome:
        """Power off the node with the services, and switch it on again once both addresses answer elsewhere.

        The gaps end with the takeover. The counts include the node's return.
        """
        finish, began = self._begin_measurement(), time.monotonic()
        victim.kill()
        wait_for("both addresses elsewhere", lambda: victim not in (self.active(), self.primary()), 90, 0.05)
        gaps = self._find_gaps(began)
        self._readmit(victim)
        self.restore()
        outcome = finish()
        return Outcome(*gaps, outcome.fencings, outcome.restarts, outcome.load)

    def count_unplanned_restarts(self) -> int:
        """Return the number of stateful stops and demotions so far, without those caused by `place_services`."""
        logs = "".join(_read_file(host, _ACTION_LOG) for host in self.nodes)
        return len(re.findall(r"^### (?:stop|demote)\b", logs, re.MULTILINE)) - self._planned_restarts

    def restore(self) -> None:
        """Boot the nodes that are off, and wait until the cluster is idle and both addresses answer."""
        super().restore()
        now = time.monotonic()
        wait_for("an answer at the tied address", lambda: any(v.answered > now for v in self._read_tied()[-1:]))
        self.wait_idle()

    def _boot(self, host: Host) -> None:
        super()._boot(host)
        host.write("/etc/tied.conf", _TIED_SERVER % host.name)
        host.run("nginx", "-c", "/etc/tied.conf", check=True)

    def _readmit(self, victim: Host) -> None:
        """Wait until the other nodes list `victim` as online, booting it if it is off."""
        witness = next(host for host in self.nodes if host is not victim and is_on(host.number))

        def is_back() -> bool:
            if not is_on(victim.number):
                self.boot(victim)
            status = witness.run("crm_mon", "--output-as=xml").stdout
            return re.search(rf'<node name="{victim.name}"[^>]* online="true"[^>]* pending="false"', status) is not None

        wait_for(f"{victim.name} online", is_back)
        self._present_since[victim] = time.monotonic()

    def _begin_measurement(self) -> Callable[[], Outcome]:
        began, fencings, restarts = time.monotonic(), len(self.power.asked), self.count_unplanned_restarts()

        def finish() -> Outcome:
            counts = len(self.power.asked) - fencings, self.count_unplanned_restarts() - restarts
            return Outcome(*self._find_gaps(began), *counts, web_service.load())

        return finish

    def _find_gaps(self, since: float) -> tuple[float, float]:
        return web_service.find_longest_gap(self.visits(), since), web_service.find_longest_gap(
            self._read_tied(), since
        )

    def _read_tied(self) -> list[Response]:
        return web_service.read_responses(self._tied_notes)

    def _has_current_plan(self, victim: Host) -> bool:
        """Return whether the DC has logged a failover plan for the current CIB. It has no event for that."""
        cib = etree.fromstring(victim.run("cibadmin", "--query", "--no-children", check=True).stdout)
        version = ".".join(cib.get(name) for name in ("admin_epoch", "epoch", "num_updates"))
        pattern = re.compile(rf"failover plan for {victim.name}: .* version {re.escape(version)} ")
        return any(pattern.search(_read_file(host, _LOG)) for host in self.nodes)

    def _have_leases(self) -> bool:
        return all("held" in host.run("corosync-cmapctl", "-g", "runtime.lease.state").stdout for host in self.nodes)
