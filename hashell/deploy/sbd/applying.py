"""Applying a set-up of sbd: it starts anew with it on all nodes of a running cluster, or on none.

Meanwhile a node cannot be fenced through the disk, though the agent would report success. So the fencing devices that
use it are held: who has to be fenced then waits, and nothing is started twice.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence

from hashell.client.hosts import Host, at_once
from hashell.deploy.events import Tell, note, warn
from hashell.deploy.plan import Plan, Step, remark
from hashell.deploy.running import Running
from hashell.deploy.sbd import fencing, machine
from hashell.deploy.sbd.settings import RACE_SECONDS, start_delay
from hashell.deploy.sbd.setup import Setup, has_quorum_device, not_shared, of_cluster
from hashell.deploy.transaction import all_or_nothing
from hashell.model.decoding import encode_text
from hashell.model.diagnostics import HashellError
from hashell.stack.corosyncconf.parser import parse_conf
from hashell.stack.corosyncconf.text import CorosyncText
from hashell.stack.membership.effective import milliseconds
from hashell.stack.watchdog.variables import Variables


def plan(running: Running, hosts: Sequence[Host], setup: Setup, *, crashdump: bool | None = None) -> Plan:
    """Another set-up for a cluster that runs; `crashdump`: whether a node that is fenced dumps its memory, if told."""
    endings = [Step("", lambda _: fencing.set_crashdump(running, wanted=bool(crashdump)))]
    return Plan([], [step(running, hosts, setup)], endings=[] if crashdump is None else endings)


def plan_end(running: Running, hosts: Sequence[Host], devices: Sequence[str]) -> Plan:
    """No fencing by disk any more; this cannot be taken back."""
    names = [host.name for host in hosts]

    def free(_tell: Tell) -> None:
        for path in devices:
            machine.free(hosts[0], path, names)

    return Plan(
        [],
        [],
        endings=[
            Step("delete the fencing devices that use sbd", lambda tell: fencing.take_out_devices(tell, running)),
            Step(f"end sbd on {', '.join(names)}", lambda _: _uninstall(hosts)),
            Step("", free),
            remark(f"sbd is ended on {', '.join(names)}; its settings are kept as sbd.bak in the same directory"),
        ],
    )


def _uninstall(hosts: Sequence[Host]) -> None:
    at_once(hosts, machine.uninstall)


def step(running: Running, hosts: Sequence[Host], setup: Setup) -> Step:
    """The step that brings a set-up into force; it takes back by itself what it did when it fails."""
    return Step(f"fence through {', '.join(setup.devices)}", lambda tell: _renew(tell, running, hosts, setup))


def _renew(tell: Tell, running: Running, hosts: Sequence[Host], setup: Setup) -> None:
    """Bring a set-up into force on all nodes, and the cluster's configuration with it. Raises HashellError with the
    former state restored."""
    before = {host.name: machine.files_of(host) for host in hosts}
    saved = {path: machine.save(hosts[0], path) for path in setup.fresh}
    race = _race(hosts)
    delay = start_delay(setup.timeouts, ring_seconds(hosts[0]), race)
    held = fencing.unheld(running)

    def take_back() -> None:
        broken = _take_back(tell, hosts, before, saved)
        if held and broken:
            names = " ".join(held)
            warn(
                tell,
                f"{names} stays stopped, so that nobody is taken for fenced who is not: sbd "
                f"may not run on {', '.join(broken)}",
                f"once it does, or the machine is off: resource start {names}",
            )
        else:
            fencing.release(running, held)

    with all_or_nothing(tell, take_back):
        fencing.hold(running, held)
        _start_anew(hosts, setup, delay)
        fencing.configure(running, setup.devices, setup.timeouts, ring_seconds(hosts[0]), race)
        running.configure("property stonith-enabled=true\n")
    fencing.release(running, held)
    names = ", ".join(host.name for host in hosts)
    note(
        tell,
        f"sbd watches {', '.join(setup.devices)} on {names}: a node that hangs is reset after "
        f"{setup.timeouts.watchdog} s, and counts as fenced after {setup.timeouts.msgwait} s",
    )


def _start_anew(hosts: Sequence[Host], setup: Setup, delay: int) -> None:
    """Give all machines what they need, and have sbd start anew with it where a node runs."""
    for host in hosts:
        if host.name in setup.drivers:
            machine.load_driver(host, setup.drivers[host.name])
    # The delay is for a node that was fenced and comes back too soon; nobody waits for it now.
    at_once(hosts, lambda host: machine.install(host, delayed(setup, 0), delay))
    at_once(hosts, machine.stop)
    written = {path: machine.create(hosts[0], path, setup.timeouts) for path in setup.fresh}
    at_once(hosts, lambda host: _check_written(hosts[0], host, written))
    at_once(hosts, machine.start)
    at_once(hosts, lambda host: host.write(machine.locate_settings(host), encode_text(delayed(setup, delay))))


def _check_written(writer: Host, host: Host, written: Mapping[str, str]) -> None:
    """Raise HashellError when a machine does not see the UUID that another has written, by disk."""
    for path, uuid in written.items():
        header = machine.look(host, path).header
        if header is None or header.uuid != uuid:
            raise not_shared(path, writer.name, host.name)


def delayed(setup: Setup, seconds: int) -> str:
    """The settings with the delay before sbd starts, 0 for none, and the timeout as Pacemaker's own tools read it."""
    variables = Variables(setup.settings)
    variables.set("SBD_DELAY_START", str(seconds) if seconds else "no")
    variables.set("SBD_WATCHDOG_TIMEOUT", str(setup.timeouts.watchdog))
    return str(variables)


def _take_back(
    tell: Tell, hosts: Sequence[Host], before: Mapping[str, machine.Files], saved: Mapping[str, bytes]
) -> list[str]:
    """Make disks and machines what they were; the names of those where that failed."""
    broken: dict[str, None] = {}

    def on_each(work: Callable[[Host], object]) -> None:
        for host in [host for host in hosts if host.name not in broken]:
            try:
                work(host)
            except HashellError as error:
                broken[host.name] = None
                warn(
                    tell,
                    f"not taken back: {error.diagnostics[0].text()}",
                    "see there: hashell sbd configure show sysconfig, journalctl -u sbd",
                )

    def restore(host: Host) -> None:
        for path, data in saved.items() if host is hosts[0] else ():
            machine.restore(host, path, data)

    on_each(machine.stop)
    on_each(restore)
    on_each(lambda host: machine.put_back(host, before[host.name]))
    on_each(lambda host: machine.start(host) if before[host.name].enabled else None)
    if not broken:
        note(tell, "sbd is as it was before")
    return [*broken]


def ring_seconds(host: Host) -> int:
    """How long the ring of a machine takes to give up a node and make a new membership. Raises HashellError."""
    text = host.conf()
    values = milliseconds(parse_conf(text, str(host.settings.corosync_conf)), len(CorosyncText(text).names()))
    return -(-(values["token"] + values["consensus"]) // 1000)


def _race(hosts: Sequence[Host]) -> int:
    """Seconds by which one of two nodes may be late, where nobody else says which of them goes on."""
    return RACE_SECONDS if len(hosts) == 2 and not has_quorum_device(hosts[0]) else 0


def install_joining(here: Host, setup: Setup) -> None:
    """Have this machine's node start with sbd. Raises HashellError."""
    if here.name in setup.drivers:
        machine.load_driver(here, setup.drivers[here.name])
    delay = start_delay(setup.timeouts, ring_seconds(here), RACE_SECONDS)
    machine.install(here, delayed(setup, 0), delay)


def adjust(running: Running, hosts: Sequence[Host], gone: Sequence[str] = ()) -> None:
    """After the number of nodes has changed: the timeouts and delays that depend on it. Raises HashellError.

    gone: nodes that have left in order, whose slots are free again.
    """
    settings = of_cluster(hosts[0])
    for path in Variables(settings).devices:
        machine.free(hosts[0], path, gone)
    header = machine.look(hosts[0], Variables(settings).devices[0]).header if settings else None
    if header is None:
        return
    ring, race = ring_seconds(hosts[0]), _race(hosts)
    delay = start_delay(header.timeouts, ring, race)
    setup = Setup(settings, header.timeouts)
    at_once(hosts, lambda host: machine.install(host, delayed(setup, delay), delay))
    fencing.configure(running, setup.devices, setup.timeouts, ring, race)
