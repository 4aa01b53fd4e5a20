"""Handlers of the sbd level, which inspect and configure disk-based SBD on all nodes of a running cluster."""

from __future__ import annotations

from collections.abc import Sequence

from hashell.client.diagnostics import failed
from hashell.client.host import Host, all_hosts
from hashell.deploy.corosync.conf_updates import check_one_cluster
from hashell.deploy.sbd import cluster_status, fence_resources, host_operations, rollout, setup
from hashell.deploy.sbd.fence_resources import remove_devices
from hashell.deploy.sbd.settings import TIMEOUTS
from hashell.deploy.sbd.setup import CRASHDUMP, WATCHDOG_DEVICE, Setup
from hashell.deploy.setup_plan import execute_plan
from hashell.model.exit_codes import ExitCode
from hashell.model.hazards import Hazard
from hashell.model.text.suspicious_characters import check_lines
from hashell.operations.actions import edit_copy
from hashell.operations.commit import announce_risks
from hashell.operations.harm import Harm, Risk
from hashell.shell.commands.cluster.session_cluster import SessionCluster, exclusive
from hashell.shell.diagnostics import usage_error
from hashell.shell.session import Session
from hashell.shell.timing_warnings import confirm_sbd_timing
from hashell.stack.watchdog.sbd_config import split_devices

_SHOWN = ("disk_metadata", "sysconfig", "property")
_PROPERTIES = (
    "have-watchdog",
    "stonith-enabled",
    "stonith-timeout",
    "stonith-watchdog-timeout",
    "priority-fencing-delay",
)
_USAGE = (
    "configure show [disk_metadata|sysconfig|property], configure "
    + " ".join(f"[{name}-timeout=S]" for name in TIMEOUTS)
    + f" [{CRASHDUMP}=S] [{WATCHDOG_DEVICE}=DEVICE]"
)


def _hosts(session: Session, *, all_reached: bool = True) -> list[Host]:
    """Return the hosts of the running cluster, this one first. Raises HashellError.

    all_reached: require every host to be reachable, because all will be changed.
    """
    hosts = all_hosts(session.environ())
    if hosts[0].settings.embedded:
        raise failed(
            "embedded nodes do not use SBD",
            "create a cluster of real hosts: cluster init -s DEVICE",
            reason="unsupported-on-embedded",
        )
    session.cluster()
    if all_reached:
        check_one_cluster(hosts)
    return sorted(hosts, key=lambda host: not host.local)


def _apply_setup(session: Session, hosts: Sequence[Host], wanted: Setup, *, crashdump: bool | None = None) -> ExitCode:
    confirm_sbd_timing(session, wanted, rollout.predict_cib(session.cib().root, hosts, wanted))
    plan = rollout.plan(SessionCluster(session), hosts, confirm_overwrite(session, wanted), crashdump=crashdump)
    with session.accepting([Hazard.UNSAFE_TIMING]):  # only the outcome counts, not the steps towards it
        return execute_plan(plan, session.tell)


def confirm_overwrite(session: Session, wanted: Setup) -> Setup:
    """Return the SBD setup unchanged. Raises HashellError if it overwrites data, unless the user accepts that."""
    messages = [f"{path} has data on it: {content}; sbd would overwrite it" for path, content in wanted.erased.items()]
    session.confirm_risks(
        Risk(Harm.DATA_LOSS, message, "name another disk", hazard=Hazard.OVERWRITTEN_DISK) for message in messages
    )
    return wanted


@exclusive
def add(session: Session, devices: Sequence[str], watchdog: str = "") -> ExitCode:
    """Enable SBD on a running cluster, or replace its disks, for `cluster init sbd -s DEVICE`."""
    hosts = _hosts(session)
    force = session.options.force
    return _apply_setup(
        session, hosts, setup.new_setup_for_running_cluster(session.tell, hosts, devices, watchdog, force=force)
    )


# -- status ------------------------------------------------------------------------------------------------------


def status(session: Session, words: list[str]) -> ExitCode:
    """Print the SBD service, watchdog and disk status of each node, and any problems."""
    hosts = _hosts(session, all_reached=False)
    found = cluster_status.collect_status(hosts, setup.require_settings(hosts), session.run(session.cluster().cib()))
    session.out("# Type of SBD:\nDisk-based SBD configured\n\n# Status of sbd.service:")
    answer = {True: "YES", False: "NO"}
    rows = [(node.name, answer[node.active], answer[node.enabled], node.since or "N/A") for node in found.nodes]
    _table(session, ("Node", "Active", "Enabled", "Since"), rows)
    session.out("\n# Watchdog info:")
    head = ("Node", "Device", "Driver", "Kernel Timeout")
    _table(session, head, [(node.name, *(part or "N/A" for part in node.watchdog)) for node in found.nodes])
    session.out("\n# Disks:")
    for disk in found.disks:
        if disk.header is not None:
            times, names = disk.header.timeouts, " ".join(disk.slots) or "none"
            session.out(f"{disk.path}: watchdog {times.watchdog} s, msgwait {times.msgwait} s, nodes {names}")
    session.out("\n# Status of fence_sbd:")
    for name, disks in found.devices.items():
        session.out(f"{name}: {disks or 'has no devices'}")
    session.tell(*found.problems)
    return ExitCode.OK


def _table(session: Session, head: Sequence[str], rows: Sequence[Sequence[str]]) -> None:
    widths = [max(len(row[n]) for row in (head, *rows)) for n in range(len(head))]
    for row in (head, *rows):
        session.out("  |".join(text.ljust(width) for text, width in zip(row, widths)).rstrip())


# -- configure ---------------------------------------------------------------------------------------------------


def configure(session: Session, words: list[str]) -> ExitCode:
    """Show or change the SBD settings: `configure show [PART]`, `configure NAME=VALUE…`."""
    if words[0] == "show":
        return _show(session, words[1:])
    return _change_settings(session, _assignments(words))


@exclusive
def _change_settings(session: Session, values: dict[str, str]) -> ExitCode:
    hosts = _hosts(session)
    wanted = setup.with_values(session.tell, hosts, setup.current_setup(hosts), values, force=session.options.force)
    if wanted.fresh and (fault := wanted.timeouts.fault()):
        hint = f"for example: sbd configure watchdog-timeout={max(5, wanted.timeouts.watchdog)}"
        session.confirm_risks([Risk(Harm.DUPLICATE, fault, hint, hazard=Hazard.UNSAFE_TIMING)])
    return _apply_setup(session, hosts, wanted, crashdump=True if CRASHDUMP in values else None)


def _assignments(words: Sequence[str]) -> dict[str, str]:
    """Parse NAME=VALUE settings. Raises HashellError for an unknown name or an invalid value."""
    names = [*(f"{name}-timeout" for name in TIMEOUTS), CRASHDUMP]
    values = {}
    for word in words:
        name, _, value = word.partition("=")
        problem = "" if value and name in (*names, WATCHDOG_DEVICE) else f"invalid setting '{word}'"
        if name in names and value and not (value.isascii() and value.isdigit() and int(value)):
            problem = f"'{value}' is not a number of seconds"
        if problem:
            raise usage_error("sbd", _USAGE, problem)
        values[name] = value
    return values


def _show(session: Session, words: Sequence[str]) -> ExitCode:
    if len(words) > 1 or not set(words) <= set(_SHOWN):
        raise usage_error("sbd", _USAGE, f"'{words[-1]}' cannot be shown")
    hosts = _hosts(session, all_reached=False)
    settings = setup.require_settings(hosts)
    session.tell(*check_lines(str(settings), f"{hosts[0].name}: sbd settings", refuse=False))
    for part in words or _SHOWN:
        session.note(f"sbd configure show {part}")
        if part == "disk_metadata":
            for path in settings.devices:
                session.out(host_operations.dump(hosts[0], path))
        elif part == "sysconfig":
            session.out("\n".join(settings.assignments()))
        else:
            _show_properties(session)
    return ExitCode.OK


def _show_properties(session: Session) -> None:
    config = session.workspace.config
    for name in _PROPERTIES:
        value = config.query.options().get(name)
        if value is not None:
            session.out(f"{name}={value}")
    for one in fence_resources.fencing_devices(config.configuration):
        session.out(config.text_of(one))


# Changing disks and removing SBD


@exclusive
def device(session: Session, words: list[str]) -> ExitCode:
    """Add or remove SBD disks, keeping the others in use."""
    verb, named = words[0], split_devices(words[1:])
    if verb not in ("add", "remove") or not named:
        raise usage_error(
            "sbd",
            "device add|remove DEVICE…",
            "no device named" if verb in ("add", "remove") else f"unknown action '{verb}'",
        )
    hosts = _hosts(session)
    old = setup.current_setup(hosts)
    if verb == "add":
        return _apply_setup(session, hosts, setup.with_disks(session.tell, hosts, old, named))
    return _apply_setup(session, hosts, setup.without_disks(session.tell, old, named))


@exclusive
def purge(session: Session, words: list[str]) -> ExitCode:
    """Remove SBD from the cluster or, with `crashdump`, only disable crash dumps on fencing."""
    hosts = _hosts(session)
    if words == ["crashdump"]:
        return _apply_setup(session, hosts, setup.without_crashdump(setup.current_setup(hosts)), crashdump=False)
    if words:
        raise usage_error("sbd", "purge [crashdump]", f"unexpected argument '{words[0]}'")
    plan = rollout.plan_purge(SessionCluster(session), hosts, setup.require_settings(hosts).devices)
    before = session.cib().root
    announce_risks(session, before, edit_copy(before, remove_devices))  # sbd cannot be brought back afterwards
    return execute_plan(plan, session.tell)
