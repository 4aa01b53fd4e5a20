"""`hashelld`: starts and supervises one node, in the foreground or as a daemon."""

from __future__ import annotations

import argparse
import contextlib
import ipaddress
import json
import logging
import os
import platform
import select
import stat
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, ClassVar, NoReturn

from hashell.model.diagnostics import Diagnostic, HashellError, Severity
from hashell.model.exit_codes import ExitCode
from hashell.model.faults import Fault, FaultId
from hashell.model.release import VERSION
from hashell.model.values.scalars import boolean
from hashell.settings import NodeSettings
from hashell.stack.log_file import open_log
from hashell.stack.supervisor import startup_checks
from hashell.stack.supervisor.check_process import run_forked
from hashell.stack.supervisor.directories import make_node_directories
from hashell.stack.supervisor.installation import check_installation, find_unreadable
from hashell.stack.supervisor.lazy_imports import BrokenModule, find_broken_modules
from hashell.stack.supervisor.node_lock import SUPERVISOR, NodeLock
from hashell.stack.supervisor.preloading import import_daemons
from hashell.stack.supervisor.settings_file import read_settings
from hashell.stack.supervisor.state_machine import DAEMONS, MEMBERSHIP, QDEVICE, TICKLE, DaemonSpec
from hashell.stack.wire.ipc.connection_files import remove_stale_dirs
from hashell.system.launcher import python_command, sanitize_daemon_environment, with_hashell_pythonpath
from hashell.system.limited_reads import read_file

if TYPE_CHECKING:
    from hashell.stack.corosyncconf.nodes import ConfNode
    from hashell.stack.corosyncconf.parser import Conf

_START_SECONDS = 60
_CHECKMK_MARKER = Path("/run/crm/cib_ro")

log = logging.getLogger("hashelld")


@contextlib.contextmanager
def keep_marker(path: Path = _CHECKMK_MARKER) -> Iterator[None]:
    """Keep the socket file by which Checkmk's agent recognizes a cluster node. A failure is only logged.

    The agent calls `crm_mon` only if it finds this file or a process with the name of Pacemaker's controller. Using
    that name would mislead the programs that look for a running Pacemaker. The file misleads none: nothing listens on
    it, and neither Pacemaker 2 and 3 nor their clients use it.
    """
    try:
        path.parent.mkdir(mode=0o755, exist_ok=True)
        path.unlink(missing_ok=True)
        os.mknod(path, stat.S_IFSOCK | 0o600)
    except OSError as error:
        log.warning("cannot create %s, so Checkmk will not detect the cluster: %s", path, error.strerror)
    try:
        yield
    finally:
        with contextlib.suppress(OSError):
            path.unlink()


class DaemonMissing(Diagnostic):
    code: ClassVar[str] = "H516"
    exit_code: ClassVar[ExitCode] = ExitCode.NOT_INSTALLED

    module: str = ""
    reason: str = ""
    says = "the Python module {module} cannot be imported: {reason}"
    helps = "reinstall hashell with its dependencies"


class StartFailed(Diagnostic):
    code: ClassVar[str] = "H517"
    exit_code: ClassVar[ExitCode] = ExitCode.ERROR

    reason: str = ""
    log: str = ""
    says = "the node did not start: {reason}"
    helps = "see {log}"


class NoCorosync(Diagnostic):
    code: ClassVar[str] = "H527"
    exit_code: ClassVar[ExitCode] = ExitCode.UNAVAILABLE
    says = "Corosync is not running on this host"
    helps = "start it first (systemctl start corosync), or use --ring bundled"


class ReleaseFailed(Diagnostic):
    code: ClassVar[str] = "H534"
    exit_code: ClassVar[ExitCode] = ExitCode.ERROR

    reason: str = ""
    says = "cannot unblock this host's virtual IPs: {reason}"


class ForgetFailed(ReleaseFailed):
    address: str = ""
    says = "cannot remove {address} from the lease filter: {reason}"


class _Parser(argparse.ArgumentParser):
    def error(self, message: str) -> NoReturn:
        self.exit(ExitCode.USAGE, f"hashelld: error: {message} (`hashelld --help` lists the options)\n")


def build_parser() -> argparse.ArgumentParser:
    parser = _Parser(
        prog="hashelld",
        description="Run one cluster node: membership and the resource manager.",
        epilog="SIGTERM stops the node gracefully, moving its resources away; SIGQUIT stops it immediately.",
    )
    parser.add_argument(
        "-f", "--foreground", action="store_true", help="run in the foreground instead of as a background daemon"
    )
    parser.add_argument(
        "--settings", type=Path, metavar="FILE", help="read the settings of an embedded test node from this JSON file"
    )
    parser.add_argument(
        "--corosync-conf", type=Path, metavar="FILE", help="read the Corosync configuration from this file"
    )
    parts = parser.add_mutually_exclusive_group()
    parts.add_argument(
        "--ring",
        choices=("bundled", "corosync"),
        help="the membership layer to use: hashell's own (bundled) or this host's Corosync "
        "(default: corosync if it is running, else bundled)",
    )
    parts.add_argument(
        "--only-ring",
        action="store_true",
        help="run only hashell's membership daemon, as a replacement for Corosync under Pacemaker",
    )
    parts.add_argument(
        "--release",
        action="store_true",
        help="remove the packet filter that blocks virtual IPs when the fencing lease expires, and exit; "
        "use when retiring hashell on this host",
    )
    parts.add_argument(
        "--forget",
        type=ipaddress.ip_interface,
        metavar="ADDRESS",
        help="remove ADDRESS from the IP addresses that this node blocks whenever its fencing lease expires, "
        "then exit; use for a virtual IP that the cluster no longer manages",
    )
    parts.add_argument(
        "--check-access",
        action="store_true",
        help="check that the cluster user can read hashell's installation, and exit; "
        "otherwise print the first unreadable path and exit with 4",
    )
    parts.add_argument(
        "--remote",
        action="store_true",
        help="run as a remote node, which hosts resources without being a member (same as hashell-remoted)",
    )
    return parser


def load_settings(arguments: argparse.Namespace) -> NodeSettings:
    """Build the node settings from the command-line options. Raises HashellError."""
    settings = read_settings(arguments.settings) if arguments.settings else NodeSettings()
    if arguments.corosync_conf:
        settings = replace(settings, corosync_conf=arguments.corosync_conf.absolute())
    return settings


def uses_corosync(settings: NodeSettings, arguments: argparse.Namespace) -> bool:
    """Return whether to use a running Corosync. Raises HashellError if it is requested but not running."""
    if arguments.only_ring or arguments.ring == "bundled":
        return False
    found = startup_checks.corosync_pid(settings)
    if not found and arguments.ring == "corosync":
        raise HashellError(NoCorosync())
    if found and not arguments.ring:
        print(f"hashelld: using the running Corosync (process {found})", file=sys.stderr)
    return bool(found)


def choose_daemons(*, with_corosync: bool, only_ring: bool = False) -> tuple[DaemonSpec, ...]:
    """Return the daemons that the supervisor must run on this node, apart from the quorum device client.

    `with_corosync` omits the membership daemon, because Corosync does its job. `only_ring` omits all other daemons, as
    on a quorum-only node.
    """
    left_out = with_corosync, only_ring
    return tuple(spec for spec in DAEMONS if not left_out[spec.name != MEMBERSHIP])


def add_tickle_daemon(specs: tuple[DaemonSpec, ...], environ: Mapping[str, str]) -> tuple[DaemonSpec, ...]:
    """Return a node's daemons with the one that releases clients, unless HASHELL_RELEASE_CLIENTS turns that off.

    It comes before the controller, so that it still runs while a shutdown moves the virtual IPs away.
    """
    if boolean(environ.get("HASHELL_RELEASE_CLIENTS")) is False:
        return specs
    return (*specs[:-1], TICKLE, specs[-1])


def become_remote(settings: Path | None) -> NoReturn:
    """Replace this process with `hashell-remoted`, the daemon for remote nodes.

    Starting a new interpreter frees the memory of modules that only cluster nodes need.
    """
    options = ["--settings", str(settings.absolute())] if settings else []
    os.execve(
        sys.executable, [*python_command("hashell.stack.remoted.main"), *options], with_hashell_pythonpath(os.environ)
    )


def release_addresses(settings: NodeSettings) -> None:
    """Remove the packet filter that keeps blocking virtual IPs after the cluster has stopped on this node.

    Raises HashellError if the node is running, if one of those addresses is still assigned here, or if the removal
    fails.
    """
    from hashell.stack.fencing_lease.filter_removal import release

    startup_checks.check_not_running(settings)
    try:
        here = release()
    except OSError as error:
        raise HashellError(ReleaseFailed(reason=error.strerror or str(error))) from None
    if here:
        text = "still assigned here and may be in use on another node; remove them first (ip address delete)"
        raise HashellError(ReleaseFailed(reason=f"{', '.join(here)} {'is' if len(here) == 1 else 'are'} {text}"))


def forget_address(settings: NodeSettings, address: str) -> None:
    """Remove an address from the lease filter and print a confirmation. Raises HashellError."""
    from hashell.stack.fencing_lease.address_removal import ForgetRefused, forget, query_live_cib

    try:
        forget(address, query_live_cib(settings), settings.address_dir)
    except ForgetRefused as refusal:
        raise HashellError(ForgetFailed(address=address, reason=str(refusal))) from None
    except OSError as error:
        reason = f"{error.strerror or error}" + ("; this needs root" if isinstance(error, PermissionError) else "")
        raise HashellError(ForgetFailed(address=address, reason=reason)) from None
    print(f"hashelld: {address} was removed from the lease filter")


def load_daemons(specs: tuple[DaemonSpec, ...]) -> None:
    """Import the daemons' modules. Raises HashellError if one is missing or broken."""
    for name in (name for spec in specs for name in (spec.module, *spec.first_use)):
        try:
            import_daemons([name])
        except Exception as error:  # a library for another Python version can raise anything
            raise HashellError(DaemonMissing(module=name, reason=str(error))) from None


def check_node(settings: NodeSettings, *, with_corosync: bool, only_ring: bool = False) -> None:
    """Run all startup checks and create the node's directories. Raises HashellError."""
    startup_checks.check_users(settings)
    if not only_ring:
        check_installation(settings)
    if not with_corosync:
        startup_checks.check_configuration(settings)
    make_node_directories(settings)
    startup_checks.check_not_running(settings)
    startup_checks.check_sbd(settings)
    startup_checks.await_sbd(settings)
    startup_checks.check_names(settings, with_membership=not with_corosync, with_manager=not only_ring)
    for warning in run_forked(lambda: _check_files(settings, ring=not with_corosync, cib=not only_ring)):
        print(f"hashelld: {warning}", file=sys.stderr)


def has_device(settings: NodeSettings) -> bool:
    """Return whether corosync.conf configures a supported quorum device (model net)."""
    return _query_conf(settings, lambda conf, _node: conf.text("quorum.device.model") == "net")


def is_configured_as_voter(settings: NodeSettings) -> bool:
    """Return whether corosync.conf makes this node a voter, which runs only the membership daemon."""
    with contextlib.suppress(OSError):
        if b"only_ring" not in read_file(settings.corosync_conf):
            return False  # the common case; parsing the file needs a fork
    return _query_conf(settings, lambda _conf, node: node.only_ring)


def _query_conf(settings: NodeSettings, question: Callable[[Conf, ConfNode], bool]) -> bool:
    """Parse corosync.conf in a child process, and return the result of `question(conf, local_node)`.

    Return False if the file is unreadable or invalid, or does not list this node.
    """

    def check() -> list[Diagnostic]:
        from hashell.stack.membership.daemon import local_node, read_conf
        from hashell.stack.membership.name_resolver import NameResolver

        conf = read_conf(settings)
        if not question(conf, local_node(settings, conf, NameResolver())):
            raise HashellError()
        return []

    try:
        run_forked(check)
    except HashellError:
        return False
    return True


def _check_files(settings: NodeSettings, *, ring: bool, cib: bool) -> list[Diagnostic]:
    """Return the diagnostics for corosync.conf, the key and the saved CIB."""
    found: list[Diagnostic] = startup_checks.find_unfinished_rotation(settings)
    if ring:
        from hashell.stack.membership.daemon import check_conf

        found += check_conf(settings)
    if cib:
        from hashell.stack.cib.storage import CibStorage, ReadOnlyCibDirectory

        notes = CibStorage(ReadOnlyCibDirectory(settings.cib_dir), str(settings.cib_dir)).load().notes
        found += [note for note in notes if note.severity is not Severity.NOTE]
    return found


def serve(
    settings: NodeSettings,
    specs: tuple[DaemonSpec, ...],
    report: Callable[[int, str], None],
    broken: Sequence[BrokenModule] = (),
) -> int:
    """Start and supervise the node's daemons from this process until the node stops; return the exit code.

    `report(exit code, message)` receives the outcome of the start. The `broken` modules are reported as faults.
    """
    from hashell.stack.process_setup import setup_logging
    from hashell.stack.supervisor.node_process import NodeProcess, set_process_name

    os.umask(os.umask(0) | 0o022)  # daemons' files must not be group- or world-writable
    os.chdir("/")  # do not keep the caller's directory busy
    set_process_name(SUPERVISOR)
    lock = NodeLock(settings)
    lock.take()
    remove_stale_dirs(settings)
    log = setup_logging(settings, "hashelld")

    def announce_start() -> None:
        for problem in broken:
            log.error("%s", problem.text(), extra=Fault(FaultId.BROKEN_MODULE, problem.module).extra)
        report(0, "")

    node = NodeProcess(settings, specs, on_ready=announce_start, lock=lock)
    log.info("this is hashell %s with Python %s", VERSION, platform.python_version())
    log.info("starting node with the daemons %s", ", ".join(spec.name for spec in specs))
    is_system_node = settings.run_dir == NodeSettings().run_dir
    has_cib = any("cib_ro" in spec.services for spec in specs)
    try:
        with keep_marker() if is_system_node and has_cib else contextlib.nullcontext():
            code = node.run()
        log.info("node stopped with exit code %d", code)
    finally:
        lock.release()
    report(code or ExitCode.ERROR, node.last_words)
    return code


def detach(run: Callable[[Callable[[int, str], None]], int], logfile: Path) -> int:
    """Run the node as a background daemon, and return an exit code once it is up or has failed to start."""
    read, write = os.pipe()
    if os.fork() == 0:
        os.close(read)
        os.setsid()
        if os.fork():
            os._exit(0)
        _become_daemon(logfile)
        code = _serve_reporting(run, write)
        os._exit(code & 0xFF)
    os.close(write)
    os.wait()
    return _await_start(read, logfile)


def _become_daemon(logfile: Path) -> None:
    null = os.open(os.devnull, os.O_RDWR)
    try:
        out = open_log(logfile)
    except OSError:  # a full disk must not prevent the start
        out = os.open(os.devnull, os.O_WRONLY)
    for source, target in ((null, 0), (out, 1), (out, 2)):
        os.dup2(source, target)
    os.close(null)
    os.close(out)


def _serve_reporting(run: Callable[[Callable[[int, str], None]], int], write: int) -> int:
    reported = False

    def report(code: int, words: str) -> None:
        nonlocal reported
        if not reported:
            reported = True
            with contextlib.suppress(OSError):
                os.write(write, json.dumps([code, words]).encode())
            os.close(write)

    try:
        return run(report)
    except HashellError as error:
        report(error.exit_code, str(error))
        return error.exit_code
    except Exception as error:
        report(ExitCode.SOFTWARE, repr(error))
        return ExitCode.SOFTWARE


def _await_start(read: int, logfile: Path) -> int:
    log = str(logfile.with_name("hashell.log"))
    ready, _, _ = select.select([read], [], [], _START_SECONDS)
    data = os.read(read, 65536) if ready else b""
    os.close(read)
    if not data:
        late = (
            f"the membership daemon has not responded after {_START_SECONDS} s; the node keeps trying until it is "
            "stopped"
        )
        reason = "it exited without a message" if ready else late
        raise HashellError(StartFailed(reason=reason, log=f"{log} and {logfile}"))
    code, words = json.loads(data)
    if code:
        reason = words.removeprefix("error: ") or f"a daemon failed with exit code {code}"
        raise HashellError(StartFailed(reason=reason, log=log), exit_code=ExitCode(code))
    return ExitCode.OK


def main(argv: list[str] | None = None) -> int:
    """Run `hashelld` and return its exit code."""
    arguments = build_parser().parse_args(argv)
    sanitize_daemon_environment(os.environ)
    if arguments.remote:
        become_remote(arguments.settings)
    try:
        settings = load_settings(arguments)
        if arguments.check_access:
            for unreadable in find_unreadable(settings):
                print(unreadable.path)
                raise HashellError(unreadable)
            return ExitCode.OK
        if arguments.release:
            release_addresses(settings)
            return ExitCode.OK
        if arguments.forget:
            forget_address(settings, str(arguments.forget.ip))
            return ExitCode.OK
        with_corosync = uses_corosync(settings, arguments)
        only_ring = arguments.only_ring or (not with_corosync and is_configured_as_voter(settings))
        parts = {"with_corosync": with_corosync, "only_ring": only_ring}
        specs = choose_daemons(**parts)
        if not only_ring and not settings.embedded:  # embedded nodes only simulate IPs
            specs = add_tickle_daemon(specs, os.environ)
        load_daemons(specs)
        check_node(settings, **parts)
        broken = [] if only_ring else find_broken_modules()
        for problem in broken:
            print(f"hashelld: {problem}", file=sys.stderr)
        if not parts["with_corosync"] and has_device(settings):
            specs = (specs[0], QDEVICE, *specs[1:])
        if arguments.foreground:
            return serve(settings, specs, _report_to_terminal, broken)
        return detach(lambda report: serve(settings, specs, report, broken), settings.log_dir / "hashelld.out")
    except HashellError as error:
        for diagnostic in error.diagnostics:
            print(f"hashelld: {diagnostic}", file=sys.stderr)
        return int(error.exit_code)
    except Exception as error:
        logging.getLogger("hashelld").exception("hashelld stopped because of an internal error")
        print(f"hashelld: error: internal error: {error!r} (see the log of the node)", file=sys.stderr)
        return ExitCode.SOFTWARE


def _report_to_terminal(code: int, words: str) -> None:
    if code and words:
        print(f"hashelld: {words}", file=sys.stderr)


if __name__ == "__main__":
    sys.exit(main())
