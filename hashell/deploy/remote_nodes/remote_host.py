"""The host of a remote node: inspecting its daemon and ports, and controlling its service."""

from __future__ import annotations

import shlex
from pathlib import Path

from hashell.client.diagnostics import failed
from hashell.client.host import Host, last_line
from hashell.deploy.host_setup.system import label_daemon, write_unit
from hashell.deploy.remote_nodes.sysconfig import Settings
from hashell.lightclass import dataclass
from hashell.model.text.decoding import decode_text
from hashell.system.distribution import format_install
from hashell.system.sysconfig_files import find_settings

# systemd unit by program name, hashell's first.
SERVICES = {"hashell-remoted": "hashell-remoted", "pacemaker-remoted": "pacemaker_remote"}
_LISTENS, _CONNECTED = "0A", "01"
_INSPECT_SCRIPT = f"""\
PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin
service_of() {{ case $1 in {" ".join(f"{name}) echo {unit};;" for name, unit in SERVICES.items())} esac; }}
echo "name $(uname -n)"
for one in {" ".join(SERVICES)}; do
  found=$(command -v $one) && echo "$one $found"
  pgrep -x "$(printf %.15s $one)" >/dev/null && echo "runs $one"
  systemctl is-active --quiet "$(service_of $one)" 2>/dev/null && echo "runs $one"
  systemctl is-enabled --quiet "$(service_of $one)" 2>/dev/null && echo "enabled $one"
done
test -d /run/systemd/system && echo "systemd yes"
ldconfig -p | grep -q 'libgnutls\\.so\\.30' && echo "gnutls yes"
cat /proc/net/tcp /proc/net/tcp6 2>/dev/null | while read -r number own peer state rest; do
  echo "socket ${{own##*:}} $state"
done | sort -u
true"""


@dataclass(frozen=True)
class RemoteHost:
    """The result of inspecting a host for use as a Pacemaker Remote node.

    It records which remote daemon is installed, that daemon's state and settings, and the TCP ports in use.
    """

    name: str  # short host name
    program: str  # the installed remote daemon, or ""
    path: str = ""
    running: bool = False  # the daemon is running
    at_boot: bool = False
    systemd: bool = False
    gnutls: bool = False
    listening: frozenset[str] = frozenset()  # listening TCP ports
    connected: frozenset[str] = frozenset()  # local ports of established connections
    settings: Settings = Settings("")

    @property
    def service(self) -> str:
        return SERVICES[self.program]

    @property
    def ours(self) -> bool:
        return self.program == next(iter(SERVICES))


def locate_settings(host: Host) -> Path:
    """Return the path of the file with the PCMK_* variables on a host."""
    return find_settings("pacemaker", host.read_optional)


def inspect_host(host: Host) -> RemoteHost:
    """Collect a host's Pacemaker Remote setup: the installed daemon, its settings and the TCP ports in use.

    Raises HashellError if the host is unreachable.
    """
    said = [line.split(" ") for line in host.run(_INSPECT_SCRIPT).stdout.decode("utf-8", "replace").splitlines()]
    text = decode_text(host.read_optional(locate_settings(host)) or b"")
    return parse_inspection(said, text)


def parse_inspection(said: list[list[str]], settings: str) -> RemoteHost:
    """Parse the output of the script that inspects a host's Pacemaker Remote daemon and TCP ports."""
    facts = {words[0]: words[1] for words in said if len(words) == 2}
    running = [words[1] for words in said if words[0] == "runs"]
    enabled = [words[1] for words in said if words[0] == "enabled"]
    there = [name for name in SERVICES if name in facts]
    # Prefer the running daemon; Debian starts pacemaker-remoted as soon as it is installed.
    program = next((name for name in there if name in running), there[0] if there else "")
    sockets = [(int(words[1], 16), words[2]) for words in said if words[0] == "socket" and _is_port(words[1])]
    return RemoteHost(
        facts.get("name", "").split(".")[0],
        program,
        facts.get(program, ""),
        running=program in running,
        at_boot=program in enabled,
        systemd="systemd" in facts,
        gnutls="gnutls" in facts,
        listening=frozenset(str(port) for port, state in sockets if state == _LISTENS),
        connected=frozenset(str(port) for port, state in sockets if state == _CONNECTED),
        settings=Settings(settings),
    )


def _is_port(word: str) -> bool:
    return len(word) == 4 and all(digit in "0123456789ABCDEF" for digit in word)


def check(machine: RemoteHost, host: Host, port: str, *, connected_to_us: bool) -> None:
    """Raise HashellError if the host cannot be a remote node of this cluster."""
    name = host.name
    if not machine.program:
        raise failed(
            f"{name} has no remote node daemon installed",
            f"on that host: {format_install('hashell-remoted')}; with pip, link hashell-remoted into /usr/local/bin; "
            f"or use Pacemaker's daemon: {format_install('pacemaker-remote')}",
            reason="not-installed",
        )
    if machine.ours and not machine.gnutls:
        raise failed(
            f"{name}: GnuTLS is not installed", f"on that host: {format_install('libgnutls30')}", reason="not-installed"
        )
    if port in machine.listening and not machine.running:
        raise failed(
            f"{name}: port {port} is in use by another program",
            "stop that program, or choose another port: -p PORT",
            reason="port-unavailable",
        )
    if port in machine.connected and not connected_to_us:
        raise failed(
            f"{name} is a remote node of another cluster, "
            "which would fence the node if this cluster took over the connection",
            "remove the node from that cluster first: cluster remove-remote, or delete its connection resource",
            reason="different-cluster",
        )


# -- service control ---------------------------------------------------------------------------------------------


def start(host: Host, machine: RemoteHost) -> None:
    """Enable and restart the remote daemon, so that it reads its settings and key. Raises HashellError."""
    if machine.systemd:
        if machine.ours:
            write_unit(host, f"{machine.service}.service", machine.path)
            label_daemon(host, machine.path)  # `cluster health` reports a missing label
        _systemctl(host, f"enable --quiet {machine.service}")
        _systemctl(host, f"restart {machine.service}")
        return
    _terminate_daemon(host, machine)
    host.run(f"{shlex.quote(machine.path)} </dev/null >/dev/null 2>&1 &")


def stop(host: Host, machine: RemoteHost) -> None:
    """Stop and disable the remote daemon. Raises HashellError."""
    if machine.systemd:
        _systemctl(host, f"disable --quiet --now {machine.service}")
    else:
        _terminate_daemon(host, machine)


def restore_service(host: Host, machine: RemoteHost) -> None:
    """Restore the remote daemon's service to its earlier running and enabled state. Raises HashellError."""
    if machine.running:
        start(host, machine)
    else:
        stop(host, machine)
    if machine.systemd and machine.at_boot != machine.running:
        _systemctl(host, f"{'enable' if machine.at_boot else 'disable'} --quiet {machine.service}")


def _terminate_daemon(host: Host, machine: RemoteHost) -> None:
    """Stop the Pacemaker Remote daemon with pkill, on a host without systemd.

    The daemon exits at once if no cluster is connected.
    """
    name = machine.program[:15]
    host.run(f"pkill -x {name}; for i in $(seq 100); do pgrep -x {name} >/dev/null || break; sleep 0.1; done")


def _systemctl(host: Host, words: str) -> None:
    result = host.run(f"systemctl {words}")
    if result.returncode:
        raise failed(
            f"{host.name}: systemctl {words}: {last_line(result.stderr)}",
            "check on that host: journalctl -e",
            reason="systemctl-failed",
        )
