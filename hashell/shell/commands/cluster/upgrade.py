"""The handler of `cluster upgrade`, which installs a release or runs a command on one node at a time."""

from __future__ import annotations

import subprocess
import sys
import time
from collections.abc import Iterable, Sequence
from contextlib import suppress
from pathlib import Path

from hashell.client.diagnostics import CommandFailed, failed
from hashell.client.host import Host, all_hosts, last_line
from hashell.deploy.host_setup import packages
from hashell.deploy.rolling_upgrade import preflight, resume_state, version_skew
from hashell.deploy.rolling_upgrade.host_facts import Facts
from hashell.deploy.rolling_upgrade.install_wheel import InstallWheel
from hashell.deploy.rolling_upgrade.os_upgrade import RunCommand
from hashell.deploy.rolling_upgrade.restart import Restart
from hashell.deploy.rolling_upgrade.resume_state import RollingJob
from hashell.deploy.rolling_upgrade.stack_control import HASHELL
from hashell.grammar.editable_cib import Cib
from hashell.lightclass import replace
from hashell.model.cib.version import compare_feature_sets
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.release import VERSION
from hashell.model.rolling_markers import INSTALL, RUN
from hashell.operations.rolling_job import Job, abort_job, check_names, member_hosts, run_job
from hashell.settings import NodeSettings
from hashell.shell.command_options import Arguments
from hashell.shell.commands.cluster.rolling_dialog import Dialog, check_job
from hashell.shell.diagnostics import usage_error
from hashell.shell.session import Session

_USAGE = "upgrade [-y] [--check] [--maintenance] WHEEL|FOLDER|--run COMMAND [--reboot]|--restart|--install [NODE…]"
_CHECK, _MAINTENANCE, _REBOOT, _RESTART = "--check", "--maintenance", "--reboot", "--restart"
_INSTALL, _ABORT = "--install", "--abort"


def upgrade(session: Session, words: Arguments) -> ExitCode:
    _check_arguments(words)
    begun, hosts = resume_state.read(NodeSettings()), member_hosts(session)
    if words.has(_INSTALL):
        return _install_from_repository(session, words)
    if words.has(_ABORT):
        work = None
        if begun is not None:
            _check_is_upgrade(begun)
            with suppress(HashellError):  # a lost wheel must not prevent the abort
                work = _build_job(begun).work
        return abort_job(session, hosts, begun, work, Dialog(session))
    ordered = _build_request(words, begun, hosts)
    job = _build_job(ordered)
    if begun is None:  # Refusing to resume could leave a node stopped.
        version_skew.require_supported(all_hosts(session.environ()), session.connection.read_cib)
    if words.has(_CHECK):
        return check_job(session, hosts, job)
    if begun is not None and ordered != begun:
        session.confirm(f"Continue the unfinished upgrade on {' '.join(ordered.nodes)} so that {job.work.what}")
    return run_job(session, hosts, job, Dialog(session), begun=begun is not None)


def _check_is_upgrade(begun: RollingJob) -> None:
    if begun.work not in (INSTALL, RUN):
        raise failed("an interrupted migration must be finished first", begun.choices, reason="operation-unfinished")


def _build_job(ordered: RollingJob) -> Job:
    if ordered.work == RUN:
        return Job(ordered, RunCommand(ordered.what, ordered.ident, reboot=ordered.reboot), _check_for_command)
    if ordered.what:
        return Job(ordered, InstallWheel(Path(ordered.what)), _check_for_install)
    return Job(ordered, Restart(), lambda *_: (), alone=True)


def _check_arguments(words: Arguments) -> None:
    """Raise HashellError if the arguments of `cluster upgrade` are invalid."""
    flags = set(filter(words.has, (_CHECK, _MAINTENANCE, _REBOOT, _RESTART, _INSTALL, _ABORT)))
    command = words.get("--run")
    if words.has("--run") and not command:
        raise _usage_error("--run needs a command")
    if _REBOOT in flags and not command:
        raise _usage_error("--reboot requires --run")
    if _RESTART in flags and command:
        raise _usage_error("--restart cannot be combined with --run, which already restarts the nodes")
    if _INSTALL in flags and (command or len(flags) > 1):
        raise _usage_error("--install cannot be combined with other options")
    if _ABORT in flags and (command or words or len(flags) > 1):
        raise _usage_error("--abort takes no other arguments")


def _install_from_repository(session: Session, names: Sequence[str]) -> ExitCode:
    """Install the packages of this host's release on the other hosts, one at a time. Raises HashellError."""
    hosts = all_hosts(session.environ())  # including voters
    check_names(names, hosts)
    version_skew.require_supported(hosts, session.connection.read_cib)
    chosen = [host for host in hosts if not names or host.name in names]
    found = version_skew.query_releases(chosen)
    if newer := [one for one in found if compare_feature_sets(one.installed, VERSION) > 0]:
        raise failed(
            f"{newer[0].name} has hashell {newer[0].installed}, which is newer than {VERSION} on this host",
            f"run the upgrade on {newer[0].name}: cluster upgrade --install",
            reason="unsupported-version",
        )
    former = [one.name for one in found if one.installed != VERSION]
    if former:
        session.confirm(f"Install hashell {VERSION} on {', '.join(former)}, one after the other")
    for host in chosen:
        if host.name in former:
            packages.upgrade_packages(session.tell, host)
    after = version_skew.query_releases(chosen) if former else found
    session.tell(*version_skew.version_skew_warnings(after))
    away = [host.name for host in chosen if host.name not in [one.name for one in after]]
    if away:
        raise failed(
            f"{' '.join(away)}: unreachable, so not upgraded",
            "repeat the command when all hosts are reachable",
            reason="host-unreachable",
        )
    session.note(f"{' '.join(one.name for one in after)}: hashell {VERSION} is installed")
    return ExitCode.OK


def _usage_error(problem: str) -> HashellError:
    return usage_error("cluster", _USAGE, problem)


def _build_request(words: Arguments, begun: RollingJob | None, hosts: Sequence[Host]) -> RollingJob:
    """Return the upgrade that the arguments ask for, as a correction of the unfinished one, if any.

    Nodes that have run the same command do not run it again. Raises HashellError.
    """
    if begun is None:
        return _build_new_request(words, hosts)
    _check_is_upgrade(begun)
    if not (words.has("--run") or words):
        return begun
    if words.has("--run") != (begun.work == RUN):
        raise failed("an interrupted upgrade must be finished first", begun.choices, reason="operation-unfinished")
    new = _build_new_request(words, [host for host in hosts if words or host.name in begun.nodes])
    if begun.turn and begun.turn not in new.nodes:
        raise failed(
            f"the upgrade of {begun.turn} was interrupted and must be finished first",
            f"name {begun.turn} too; or {begun.choices}",
            reason="operation-unfinished",
        )
    ident = begun.ident if new.what == begun.what else new.ident
    standby = begun.standby and new.standby
    return replace(begun, nodes=new.nodes, standby=standby, what=new.what, reboot=new.reboot, ident=ident)


def _build_new_request(words: Arguments, hosts: Sequence[Host]) -> RollingJob:
    """Return the upgrade that the arguments ask for. Raises HashellError."""
    standby, names = not words.has(_MAINTENANCE), list(words)
    everybody = [host.name for host in hosts]
    if command := words.get("--run"):
        check_names(names, hosts)
        ident = f"{time.time_ns():x}"
        return RollingJob(RUN, names or everybody, standby, what=command, reboot=words.has(_REBOOT), ident=ident)
    if words.has(_RESTART):
        check_names(names, hosts)
        return RollingJob(INSTALL, names or everybody, standby)
    if not names:
        raise _usage_error("missing release to install: name a wheel of hashell, or a source directory")
    source = Path(names.pop(0))
    check_names(names, hosts)
    return RollingJob(INSTALL, names or everybody, standby, what=str(_stage_wheel(source)))


def _stage_wheel(source: Path) -> Path:
    """Build or copy the new hashell wheel into the upgrade's working directory, and return its path.

    Raises HashellError.
    """
    folder = resume_state.job_directory(NodeSettings()) / "new"
    if not source.exists():
        raise failed(
            f"cannot upgrade: {source} does not exist",
            "name a wheel of hashell, or a source directory",
            reason="no-such-file",
        )
    for old in folder.glob("*.whl"):
        old.unlink()
    pip_wheel = [sys.executable, "-m", "pip", "wheel", "--quiet", "--no-deps"]
    result = subprocess.run([*pip_wheel, "--wheel-dir", str(folder), str(source.resolve())], capture_output=True)
    if result.returncode:
        raise failed(
            f"cannot build a wheel from {source}: {last_line(result.stderr)}",
            "name a wheel of hashell, or a source directory",
            reason="invalid-package",
        )
    found = sorted(folder.glob("*.whl"))
    return found[0]


def _check_for_command(_cib: Cib, _conf: str, machines: Sequence[Facts]) -> Iterable[Diagnostic]:
    return preflight.check_boot_units(machines)


def _check_for_install(_cib: Cib, _conf: str, machines: Sequence[Facts]) -> Iterable[Diagnostic]:
    yield from preflight.check_boot_units(machines)
    for one in machines:
        if one.services.stack not in (None, HASHELL):
            yield CommandFailed(
                message=f"{one.name} runs Pacemaker, and uses hashell only as a client",
                hint="install the new release there with pip: no node has to stop for it",
                reason="unsupported-on-pacemaker",
            )
