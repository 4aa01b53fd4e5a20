"""Applying an SBD setup to a running cluster by restarting sbd on all nodes, with rollback.

While sbd is down, fence_sbd would report success without fencing. Its fence devices are therefore stopped during the
change, so that fencing waits and no resource starts twice.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from copy import deepcopy

from lxml import etree

from hashell.client.diagnostics import failed
from hashell.client.host import Host, map_hosts
from hashell.deploy.interrupts import all_or_nothing
from hashell.deploy.local_cluster import LocalCluster
from hashell.deploy.progress_events import ProgressCallback, note, warn
from hashell.deploy.sbd import fence_resources, host_operations
from hashell.deploy.sbd.node_name import find_wrong_name
from hashell.deploy.sbd.settings import RACE_SECONDS, start_delay
from hashell.deploy.sbd.setup import Setup, disk_differs_error, has_quorum_device, read_active_settings
from hashell.deploy.setup_plan import Plan, Step, note_step
from hashell.grammar.editable_cib import Cib
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError
from hashell.stack.corosyncconf.parser import parse_conf
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.stack.membership.effective_config import compute_totem_values
from hashell.stack.watchdog.sbd_config import Variables


def plan(running: LocalCluster, hosts: Sequence[Host], setup: Setup, *, crashdump: bool | None = None) -> Plan:
    """Return the plan that applies an SBD configuration to a running cluster.

    `crashdump` enables or disables crash dumps; None leaves them unchanged.
    """
    endings = [Step("", lambda _: fence_resources.set_crashdump(running, wanted=bool(crashdump)))]
    return Plan([], [step(running, hosts, setup)], endings=[] if crashdump is None else endings)


def predict_cib(cib: etree._Element, hosts: Sequence[Host], setup: Setup) -> etree._Element:
    """Return a copy of a CIB with the fencing settings that an SBD configuration leads to. Raises HashellError."""
    after = Cib(deepcopy(cib))
    fence_resources.apply(after, setup.devices, setup.timeouts, ring_seconds(hosts[0]), _fence_race_delay(hosts))
    return after.root


def plan_purge(running: LocalCluster, hosts: Sequence[Host], devices: Sequence[str]) -> Plan:
    """Return the irreversible plan that removes SBD fencing."""
    names = [host.name for host in hosts]

    def free(_tell: ProgressCallback) -> None:
        for path in devices:
            host_operations.free_slots(hosts[0], path, names)

    return Plan(
        [],
        [],
        endings=[
            Step(
                "delete the fencing devices that use sbd",
                lambda progress: fence_resources.delete_devices(progress, running),
            ),
            Step(f"stop and disable sbd on {', '.join(names)}", lambda _: _uninstall(hosts)),
            Step("", free),
            note_step(f"sbd is disabled on {', '.join(names)}; its settings are kept as sbd.bak in the same directory"),
        ],
    )


def _uninstall(hosts: Sequence[Host]) -> None:
    map_hosts(hosts, host_operations.uninstall)


def step(running: LocalCluster, hosts: Sequence[Host], setup: Setup) -> Step:
    """Return the plan step that applies an SBD configuration to all nodes, with rollback on failure."""
    return Step(
        f"fence through {', '.join(setup.devices)}", lambda progress: _apply_setup(progress, running, hosts, setup)
    )


def plan_first_step(running: LocalCluster, nodes: Mapping[str, Host], setup: Setup) -> Step:
    """Return `step` for a new cluster's hosts, by node name.

    Such a host is known by what the user typed, which may be an address, whereas sbd needs the node's name.
    """
    hosts = [replace(host, name=name, address=host.listed_name) for name, host in nodes.items()]
    drivers = {name: setup.drivers[host.name] for name, host in nodes.items() if host.name in setup.drivers}
    return step(running, hosts, replace(setup, drivers=drivers))


def _apply_setup(progress: ProgressCallback, running: LocalCluster, hosts: Sequence[Host], setup: Setup) -> None:
    """Apply an SBD configuration on all nodes and in the CIB.

    On failure, restores the previous state and raises HashellError.
    """
    running.review("")  # a new fence device stops nothing, but the change needs quorum
    before = {host.name: host_operations.read_config(host) for host in hosts}
    saved = {path: host_operations.save(hosts[0], path) for path in setup.fresh}
    race = _fence_race_delay(hosts)
    delay = start_delay(setup.timeouts, ring_seconds(hosts[0]), race)
    held = fence_resources.devices_without_target_role(running)

    def roll_back() -> None:
        broken = _roll_back(progress, hosts, before, saved)
        if held and broken:
            names = " ".join(held)
            warn(
                progress,
                f"fence device {names} stays stopped because it could report a node as fenced without resetting the "
                "node: sbd may not be running on "
                f"{', '.join(broken)}",
                f"once sbd is running there, or the host is off: resource start {names}",
            )
        else:
            fence_resources.release(running, held)

    with all_or_nothing(progress, roll_back):
        fence_resources.hold(running, held)
        _restart_sbd(hosts, setup, delay)
        fence_resources.configure(running, setup.devices, setup.timeouts, ring_seconds(hosts[0]), race)
        running.configure("property stonith-enabled=true\n")
    fence_resources.release(running, held)
    names = ", ".join(host.name for host in hosts)
    note(
        progress,
        f"sbd watches {', '.join(setup.devices)} on {names}: a node that hangs is reset after "
        f"{setup.timeouts.watchdog} s, and counts as fenced after {setup.timeouts.msgwait} s",
    )


def _restart_sbd(hosts: Sequence[Host], setup: Setup, delay: int) -> None:
    """Write the SBD settings to all hosts, initialize new disks, and restart sbd on the running nodes."""
    for host in hosts:
        if host.name in setup.drivers:
            host_operations.load_driver(host, setup.drivers[host.name])
    # The start delay is only for fenced nodes that reboot quickly, so skip it for this restart.
    map_hosts(hosts, lambda host: host_operations.install(host, settings_with_delay(setup, 0), delay))
    map_hosts(hosts, host_operations.stop)
    written = {path: host_operations.create(hosts[0], path, setup.timeouts) for path in setup.fresh}
    map_hosts(hosts, lambda host: _check_written(hosts[0], host, written))
    map_hosts(hosts, host_operations.start)
    if wrong := next(filter(None, map_hosts(hosts, find_wrong_name)), ""):
        raise failed(wrong, "check on that host: systemctl cat sbd", reason="invalid-name")
    map_hosts(hosts, lambda host: host_operations.write_settings(host, settings_with_delay(setup, delay)))


def _check_written(writer: Host, host: Host, written: Mapping[str, str]) -> None:
    """Verify that the SBD disks are shared: a host must read the UUIDs that another host wrote to them.

    Raises HashellError otherwise.
    """
    for path, uuid in written.items():
        header = host_operations.inspect_disk(host, path).header
        if header is None or header.uuid != uuid:
            raise disk_differs_error(path, writer.name, host.name)


def settings_with_delay(setup: Setup, seconds: int) -> str:
    """Return the text of sbd's settings file with SBD_DELAY_START and SBD_WATCHDOG_TIMEOUT filled in.

    `seconds` is the start delay, and 0 turns the delay off. The watchdog timeout is included because Pacemaker reads it
    from this file.
    """
    variables = Variables(setup.settings)
    variables.set("SBD_DELAY_START", str(seconds) if seconds else "no")
    variables.set("SBD_WATCHDOG_TIMEOUT", str(setup.timeouts.watchdog))
    return str(variables)


def _roll_back(
    progress: ProgressCallback,
    hosts: Sequence[Host],
    before: Mapping[str, host_operations.Files],
    saved: Mapping[str, bytes],
) -> list[str]:
    """Restore the previous SBD disk headers and settings, and return the names of hosts where that failed."""
    broken: dict[str, None] = {}

    def on_each(work: Callable[[Host], object]) -> None:
        for host in [host for host in hosts if host.name not in broken]:
            try:
                work(host)
            except HashellError as error:
                broken[host.name] = None
                warn(
                    progress,
                    f"rollback incomplete: {error.diagnostics[0].text()}",
                    "check on that host: hashell sbd configure show sysconfig, journalctl -u sbd",
                )

    def restore(host: Host) -> None:
        for path, data in saved.items() if host is hosts[0] else ():
            host_operations.restore(host, path, data)

    on_each(host_operations.stop)
    on_each(restore)
    on_each(lambda host: host_operations.restore_config(host, before[host.name]))
    on_each(lambda host: host_operations.start(host) if before[host.name].enabled else None)
    if not broken:
        note(progress, "the previous sbd setup was restored")
    return [*broken]


def ring_seconds(host: Host) -> int:
    """Return the token plus consensus timeout in seconds: the time to exclude a lost node. Raises HashellError."""
    text = host.conf()
    values = compute_totem_values(parse_conf(text, str(host.settings.corosync_conf)), len(CorosyncText(text).names()))
    return -(-(values["token"] + values["consensus"]) // 1000)


def _fence_race_delay(hosts: Sequence[Host]) -> int:
    """Return the maximum random fencing delay in seconds; nonzero only for two nodes without a quorum device."""
    return RACE_SECONDS if len(hosts) == 2 and not has_quorum_device(hosts[0]) else 0


def install_joining(here: Host, setup: Setup) -> None:
    """Set up sbd on a host that is joining the cluster, so that sbd starts together with the cluster service.

    Raises HashellError.
    """
    if here.name in setup.drivers:
        host_operations.load_driver(here, setup.drivers[here.name])
    delay = start_delay(setup.timeouts, ring_seconds(here), RACE_SECONDS)
    host_operations.install(here, settings_with_delay(setup, 0), delay)


def adjust_to_node_count(running: LocalCluster, hosts: Sequence[Host], gone: Sequence[str] = ()) -> None:
    """Update the SBD timeouts and delays after nodes were added or removed. Raises HashellError.

    Also free the SBD disk slots of the cleanly removed nodes named in `gone`.
    """
    settings = read_active_settings(hosts[0])
    for path in Variables(settings).devices:
        host_operations.free_slots(hosts[0], path, gone)
    header = host_operations.inspect_disk(hosts[0], Variables(settings).devices[0]).header if settings else None
    if header is None:
        return
    ring, race = ring_seconds(hosts[0]), _fence_race_delay(hosts)
    delay = start_delay(header.timeouts, ring, race)
    setup = Setup(settings, header.timeouts)
    map_hosts(hosts, lambda host: host_operations.install(host, settings_with_delay(setup, delay), delay))
    fence_resources.configure(running, setup.devices, setup.timeouts, ring, race)
