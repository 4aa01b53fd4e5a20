"""System integration of a node: systemd units, cluster user, man pages, log rotation and firewall."""

from __future__ import annotations

import io
import shlex
import subprocess
import sys
import tarfile
from contextlib import suppress
from functools import cache
from pathlib import Path

from hashell.client.diagnostics import failed
from hashell.client.host import Host, last_line
from hashell.deploy.progress_events import ProgressCallback, note, warn
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.hazards import Hazard

UNIT = "hashelld.service"
EXPORTER_UNIT = "hashell-exporter.service"
_HERE = Path(__file__).parent
_UNIT_PATH = Path("/etc/systemd/system") / UNIT
#: The systemd generator that turns Pacemaker's and Corosync's units into proxies, and their SyslogIdentifier.
GENERATOR = "hashell-units"
#: A shell command that returns those units to the real daemons.
RELEASE_UNITS = "rm -f /etc/systemd/system-preset/50-hashelld-*.preset"
_ROTATION_PATH = Path("/etc/logrotate.d/hashell")
_MANUAL = Path("/usr/local/share/man")
_PAGES = _HERE.parents[1] / "man"
# Services that get a drop-in, taken from the file `NAME-with-hashelld.conf`.
_DROP_IN_UNITS = {"sbd": "sbd.service", "booth": "booth@.service", "corosync": "corosync.service",
           "pacemaker": "pacemaker.service"}  # fmt: skip
# Shell condition: systemd is running and hashelld.service is installed.
_UNIT_INSTALLED = f"test -d /run/systemd/system && systemctl cat {UNIT} >/dev/null 2>&1"
_NEEDS_UNIT = f"test -d /run/systemd/system && ! {{ {_UNIT_INSTALLED}; }}"
_HAS_FIREWALLD = "command -v firewall-cmd >/dev/null && firewall-cmd --state >/dev/null 2>&1"
_FIREWALL = (
    f"if {_HAS_FIREWALLD}; then "
    "firewall-cmd -q --permanent --add-service=high-availability && firewall-cmd -q --reload && echo open; fi"
)
# Starts the node, through systemd if the unit is installed.
START = f"if {_UNIT_INSTALLED}; then systemctl start {UNIT}; else hashelld; fi"
#: Longer than a node takes to move its resources away.
NODE_SECONDS = 240.0
_MISSING = 127


def has_unit() -> bool:
    """Return whether systemd is running and hashelld.service is installed."""
    return subprocess.run(["sh", "-c", _UNIT_INSTALLED]).returncode == 0


def needs_unit(host: Host) -> bool:
    """Return whether a host runs systemd but lacks hashelld.service. Raises HashellError."""
    return host.run(_NEEDS_UNIT).returncode == 0


def is_disabled(host: Host) -> bool:
    """Return whether a host has hashelld.service, but does not start it at boot. Raises HashellError."""
    return host.run(f"{_UNIT_INSTALLED} && ! systemctl is-enabled --quiet {UNIT}").returncode == 0


def run_hashell_on(host: Host, words: str, seconds: float = NODE_SECONDS) -> subprocess.CompletedProcess[bytes]:
    """Run a hashell command on `host`. Raises HashellError if hashell is not installed there."""
    result = replace(host, seconds=seconds).run(f"hashell {words}")
    if result.returncode == _MISSING:
        raise failed(
            f"{host.name}: hashell not found in the PATH of ssh sessions",
            f"install it there, so that this works: {host.login.format_command('hashell --version')}",
            reason="not-installed",
        )
    return result


def run_accepting(host: Host, command: str, *hazards: Hazard) -> subprocess.CompletedProcess[bytes]:
    """Run a hashell command line that is a step of a procedure, whose risks the procedure has judged.

    The option is added only after a refusal, because the host's release may not have it.
    """
    result = host.run(command)
    if result.returncode == ExitCode.REFUSED:
        return host.run(f"{command} --accept-risk={','.join(hazards)}")
    return result


def unit_text(program: str, unit: str = UNIT) -> str:
    """Return the text of a bundled unit with `program` as the executable."""
    name = "hashell" if unit == EXPORTER_UNIT else unit.removesuffix(".service")
    return (_HERE / unit).read_text().replace(f"/usr/local/bin/{name}", program)


def write_unit(host: Host, unit: str, program: str) -> None:
    """Install a bundled systemd unit that runs `program`, unless the host already has it. Raises HashellError."""
    if host.run(f"systemctl cat {unit} >/dev/null 2>&1").returncode:
        text = (_HERE / unit).read_text().replace(f"/usr/local/bin/{Path(program).name}", program)
        host.write(_UNIT_PATH.with_name(unit), text.encode())
        _exempt_from_needrestart(host)
        host.run("systemctl daemon-reload")


def _write_node_unit(host: Host) -> None:
    """Install hashell's systemd files on a host. Raises HashellError.

    These are the units of hashelld and the exporter, a systemd generator, and drop-ins for the sbd, booth, corosync
    and pacemaker units.
    """
    host.write(_UNIT_PATH, unit_text(_program(host)).encode())
    for name, unit in _DROP_IN_UNITS.items():
        place = _UNIT_PATH.with_name(f"{unit}.d") / "with-hashelld.conf"
        host.write(place, (_HERE / f"{name}-with-hashelld.conf").read_bytes())
    _write_generator(host)
    _write_exporter_unit(host)
    _exempt_from_needrestart(host)


def _write_exporter_unit(host: Host) -> None:
    """Write the exporter's unit to a host where hashell was installed with pip, without enabling it.

    A failure must not stop the change of a node's unit. The wizard that enables the exporter reports a missing one.
    """
    with suppress(HashellError):
        program = Path(_program(host)).parent / "hashell"
        host.write(_UNIT_PATH.with_name(EXPORTER_UNIT), unit_text(str(program), EXPORTER_UNIT).encode())


def _exempt_from_needrestart(host: Host) -> None:
    """Keep library updates from restarting a pip installation. Raises HashellError.

    The file's name differs from the package's, or dpkg would ask about it at a switch to packages.
    """
    host.write(Path("/etc/needrestart/conf.d/hashell-pip.conf"), (_HERE / "needrestart.conf").read_bytes())


def _write_generator(host: Host) -> None:
    """Write hashell's systemd generator to a host where hashell was installed with pip. Raises HashellError."""
    host.write(Path("/etc/systemd/system-generators", GENERATOR), (_HERE / GENERATOR).read_bytes(), 0o755)


def _program(host: Host) -> str:
    """Return the path of hashelld on `host`."""
    beside = Path(sys.executable).with_name("hashelld")
    if host.local and beside.exists():
        return str(beside)
    result = host.run("command -v hashelld")
    if result.returncode:
        raise failed(
            f"{host.name}: hashelld not found in PATH",
            "install the hashelld package, or pass --install to init or join",
            reason="not-installed",
        )
    return result.stdout.decode().strip()


def label_daemon(host: Host, path: str = "") -> str:
    """Give hashelld, or the program at `path`, the SELinux type of cluster daemons if SELinux is enabled.

    Return the reason of a failure, or "". A node without sbd, booth and DLM works without the label. Raises
    HashellError if the host is unreachable.
    """
    if host.run("PATH=$PATH:/usr/sbin; selinuxenabled 2>/dev/null").returncode:
        return ""
    result = host.run(f"sh -s add {shlex.quote(path or _program(host))}", (_HERE / "hashell-label").read_bytes())
    return last_line(result.stderr) if result.returncode else ""


def format_label_command(path: str) -> str:
    """Return the shell command that permanently gives a program the SELinux type of cluster daemons."""
    return f"p=$(readlink -f {path}); semanage fcontext -a -t cluster_exec_t $p; restorecon $p"


def prepare(progress: ProgressCallback, host: Host) -> None:
    """Create the cluster user, systemd unit, man pages and log rotation where missing, and open the firewall.

    With SELinux, also label hashelld. Raises HashellError.
    """
    settings = host.settings
    user, group = shlex.quote(settings.user), shlex.quote(settings.group)
    result = host.run(
        f"getent group {group} >/dev/null || {{ groupadd -r {group} && echo group {group}; }} && "
        f"{{ getent passwd {user} >/dev/null || "
        f"{{ useradd -r -g {group} -s /usr/sbin/nologin {user} && echo user {user}; }}; }}"
    )
    if result.returncode:
        raise failed(
            f"{host.name}: cannot create user {settings.user}: {last_line(result.stderr)}",
            f"on that host: groupadd -r {group}; useradd -r -g {group} -s /usr/sbin/nologin {user}",
            reason="program-failed",
        )
    made = result.stdout.decode().split("\n")[:-1]
    if needs_unit(host):
        _write_node_unit(host)
        reload = host.run("systemctl daemon-reload")
        if reload.returncode:
            raise failed(
                f"{host.name}: systemctl daemon-reload: {last_line(reload.stderr)}",
                "check on that host: journalctl",
                reason="systemctl-failed",
            )
        made.append(f"unit {UNIT}")
        folder = shlex.quote(str(_MANUAL))
        # Man pages are optional, so errors are ignored.
        host.run(f"umask 022 && mkdir -p {folder} && tar -C {folder} -xf -", man_pages())
    rotation = shlex.quote(str(_ROTATION_PATH))
    host.run(
        f"test -d {shlex.quote(str(_ROTATION_PATH.parent))} && test ! -e {rotation} && umask 022 && cat > {rotation}",
        (_HERE / "hashell.logrotate").read_bytes(),
    )
    if problem := label_daemon(host):
        warn(progress, f"{host.name}: {problem}", f"on that host: {format_label_command(_program(host))}")
    if open_firewall(host):
        note(progress, f"{host.name}: the cluster's ports are open in firewalld")
    if made:
        note(progress, f"{host.name}: created {', '.join(made)}")


@cache
def man_pages() -> bytes:
    """Return the man pages as a tar archive, built once for all hosts."""
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as archive:
        for page in sorted(_PAGES.glob("man?/*")):
            entry = tarfile.TarInfo(str(page.relative_to(_PAGES)))
            entry.size = page.stat().st_size
            with page.open("rb") as file:
                archive.addfile(entry, file)
    return packed.getvalue()


def has_firewalld(host: Host) -> bool:
    """Return whether firewalld is running on a host. Raises HashellError."""
    return host.run(_HAS_FIREWALLD).returncode == 0


def is_firewall_open(host: Host) -> bool:
    """Return whether firewalld allows the cluster's ports, both now and permanently."""
    query = "firewall-cmd -q --query-service=high-availability"
    return host.run(f"{query} && {query} --permanent").returncode == 0


def open_firewall(host: Host) -> bool:
    """Open the cluster's ports in firewalld; return False if it is not running. Raises HashellError."""
    result = host.run(_FIREWALL)
    if result.returncode:
        raise failed(
            f"{host.name}: cannot open the cluster's ports in firewalld: {last_line(result.stderr)}",
            "on that host: firewall-cmd --permanent --add-service=high-availability; firewall-cmd --reload",
            reason="firewall-failed",
        )
    return bool(result.stdout.strip())


def enable_at_boot(progress: ProgressCallback, host: Host) -> None:
    """Enable hashelld.service at boot, if it is installed. Raises HashellError.

    Debian's packages enable pacemaker.service and corosync.service, which would conflict with hashelld. These two units
    are therefore disabled, except for a unit that is currently running the actual Pacemaker or Corosync daemon.
    """
    result = host.run(
        f"if {_UNIT_INSTALLED}; then for one in pacemaker corosync; do "
        "if systemctl is-enabled $one 2>/dev/null | grep -q ^enabled && { ! systemctl is-active --quiet $one || "
        f"systemctl show -p SyslogIdentifier $one | grep -q ={GENERATOR}; }}; then "
        "systemctl disable --quiet $one && echo $one; fi; done; "
        f"systemctl enable --quiet {UNIT}; fi"  # last, because disabling a proxy disables hashelld
    )
    if result.returncode:
        raise _systemctl_error(host, "enable", result.stderr)
    others = result.stdout.decode().split()
    if others:
        note(progress, f"{host.name}: hashelld will start at boot instead of {' and '.join(others)}")


def enable_running(progress: ProgressCallback, host: Host) -> None:
    """Enable the cluster service at boot on a host whose node has just been set up and started.

    A failure causes only a warning, because an error would roll back the setup of a working node.
    """
    try:
        enable_at_boot(progress, replace(host, seconds=NODE_SECONDS))
    except HashellError as error:
        warn(
            progress,
            f"{error.diagnostics[0].text()}: the node is running, but will not start at boot",
            "fix the cause, then run on that node: cluster enable",
        )


def set_unit_at_boot(host: Host, *, wanted: bool) -> bool:
    """Enable or disable hashelld.service, and return whether the host has it. Raises HashellError.

    This also installs the systemd files that a pip installation lacks.
    """
    verb = "enable" if wanted else "disable"
    if host.run(_UNIT_INSTALLED).returncode:
        if not wanted:
            return False
        _write_node_unit(host)
    elif host.run(f"test -e /usr/lib/systemd/system-generators/{GENERATOR}").returncode:
        _write_generator(host)
        _write_exporter_unit(host)
        _exempt_from_needrestart(host)
    result = host.run(f"systemctl daemon-reload && systemctl {verb} {UNIT}")
    if result.returncode:
        raise _systemctl_error(host, verb, result.stderr)
    return True


def _systemctl_error(host: Host, verb: str, said: bytes) -> HashellError:
    return failed(
        f"{host.name}: systemctl {verb} {UNIT}: {last_line(said, 'no systemd')}",
        "this requires root and systemd",
        reason="systemctl-failed",
    )
