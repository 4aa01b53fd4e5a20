"""Applying an SBD setup to a running cluster by restarting sbd on all nodes, with rollback.

While sbd is down, fence_sbd would report success without fencing. Its fence devices are therefore stopped during the
change, so that fencing waits and no resource starts twice.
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
    """Return the plan that applies `setup`. `crashdump` enables or disables crash dumps; None leaves them."""
    endings = [Step("", lambda _: fencing.set_crashdump(running, wanted=bool(crashdump)))]
    return Plan([], [step(running, hosts, setup)], endings=[] if crashdump is None else endings)


def plan_end(running: Running, hosts: Sequence[Host], devices: Sequence[str]) -> Plan:
    """Return the irreversible plan that removes SBD fencing."""
    names = [host.name for host in hosts]

    def free(_tell: Tell) -> None:
        for path in devices:
            machine.free(hosts[0], path, names)

    return Plan(
        [],
        [],
        endings=[
            Step("delete the fencing devices that use sbd", lambda tell: fencing.take_out_devices(tell, running)),
            Step(f"stop and disable sbd on {', '.join(names)}", lambda _: _uninstall(hosts)),
            Step("", free),
            remark(f"sbd is disabled on {', '.join(names)}; its settings are kept as sbd.bak in the same directory"),
        ],
    )


def _uninstall(hosts: Sequence[Host]) -> None:
    at_once(hosts, machine.uninstall)


def step(running: Running, hosts: Sequence[Host], setup: Setup) -> Step:
    """Return the step that applies `setup` and rolls itself back on failure."""
    return Step(f"fence through {', '.join(setup.devices)}", lambda tell: _renew(tell, running, hosts, setup))


def _renew(tell: Tell, running: Running, hosts: Sequence[Host], setup: Setup) -> None:
    """Apply `setup` on all nodes and in the CIB. Raises HashellError after restoring the previous state."""
    before = {host.name: machine.files_of(host) for host in hosts}
    saved = {path: machine.save(hosts[0], path) for path in setup.fresh}
    race = _race(hosts)
    delay = start_delay(setup.timeouts, ring_seconds(hosts[0]), race)
    held = fencing.unheld(running)

    def roll_back() -> None:
        broken = _take_back(tell, hosts, before, saved)
        if held and broken:
            names = " ".join(held)
            warn(
                tell,
                f"{names} stays stopped so that fencing cannot falsely succeed: sbd may not be running on "
                f"{', '.join(broken)}",
                f"once sbd is running there, or the host is off: resource start {names}",
            )
        else:
            fencing.release(running, held)

    with all_or_nothing(tell, roll_back):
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
    """Install the settings, initialize new disks, and restart sbd on the running nodes."""
    for host in hosts:
        if host.name in setup.drivers:
            machine.load_driver(host, setup.drivers[host.name])
    # The start delay is only for fenced nodes that reboot quickly, so skip it for this restart.
    at_once(hosts, lambda host: machine.install(host, delayed(setup, 0), delay))
    at_once(hosts, machine.stop)
    written = {path: machine.create(hosts[0], path, setup.timeouts) for path in setup.fresh}
    at_once(hosts, lambda host: _check_written(hosts[0], host, written))
    at_once(hosts, machine.start)
    at_once(hosts, lambda host: host.write(machine.locate_settings(host), encode_text(delayed(setup, delay))))


def _check_written(writer: Host, host: Host, written: Mapping[str, str]) -> None:
    """Raise HashellError unless `host` sees the UUID that `writer` wrote to each disk."""
    for path, uuid in written.items():
        header = machine.look(host, path).header
        if header is None or header.uuid != uuid:
            raise not_shared(path, writer.name, host.name)


def delayed(setup: Setup, seconds: int) -> str:
    """Return the settings text with a start delay (0 for none) and the watchdog timeout that Pacemaker reads."""
    variables = Variables(setup.settings)
    variables.set("SBD_DELAY_START", str(seconds) if seconds else "no")
    variables.set("SBD_WATCHDOG_TIMEOUT", str(setup.timeouts.watchdog))
    return str(variables)


def _take_back(
    tell: Tell, hosts: Sequence[Host], before: Mapping[str, machine.Files], saved: Mapping[str, bytes]
) -> list[str]:
    """Restore the disks and hosts, and return the names of the hosts where that failed."""
    broken: dict[str, None] = {}

    def on_each(work: Callable[[Host], object]) -> None:
        for host in [host for host in hosts if host.name not in broken]:
            try:
                work(host)
            except HashellError as error:
                broken[host.name] = None
                warn(
                    tell,
                    f"rollback incomplete: {error.diagnostics[0].text()}",
                    "check on that host: hashell sbd configure show sysconfig, journalctl -u sbd",
                )

    def restore(host: Host) -> None:
        for path, data in saved.items() if host is hosts[0] else ():
            machine.restore(host, path, data)

    on_each(machine.stop)
    on_each(restore)
    on_each(lambda host: machine.put_back(host, before[host.name]))
    on_each(lambda host: machine.start(host) if before[host.name].enabled else None)
    if not broken:
        note(tell, "the previous sbd setup is restored")
    return [*broken]


def ring_seconds(host: Host) -> int:
    """Return the token plus consensus timeout in seconds: the time to exclude a lost node. Raises HashellError."""
    text = host.conf()
    values = milliseconds(parse_conf(text, str(host.settings.corosync_conf)), len(CorosyncText(text).names()))
    return -(-(values["token"] + values["consensus"]) // 1000)


def _race(hosts: Sequence[Host]) -> int:
    """Return the maximum random fencing delay in seconds; nonzero only for two nodes without a quorum device."""
    return RACE_SECONDS if len(hosts) == 2 and not has_quorum_device(hosts[0]) else 0


def install_joining(here: Host, setup: Setup) -> None:
    """Configure a joining host to start sbd with its node. Raises HashellError."""
    if here.name in setup.drivers:
        machine.load_driver(here, setup.drivers[here.name])
    delay = start_delay(setup.timeouts, ring_seconds(here), RACE_SECONDS)
    machine.install(here, delayed(setup, 0), delay)


def adjust(running: Running, hosts: Sequence[Host], gone: Sequence[str] = ()) -> None:
    """Update the SBD timeouts and delays after the number of nodes has changed. Raises HashellError.

    gone: cleanly removed nodes, whose disk slots are freed.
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
