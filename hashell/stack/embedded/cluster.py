"""Creating, starting, stopping and killing the nodes of an embedded cluster, which are real hashelld processes."""

from __future__ import annotations

import asyncio
import contextlib
import fcntl
import os
import shutil
import signal
import socket
import zlib
from collections.abc import AsyncIterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import ClassVar

from lxml import etree

from hashell.model.cib.document import empty_cib
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.text.node_names import unknown_node_hint
from hashell.model.text.xml_format import pretty
from hashell.ra.secrets import secrets_folder
from hashell.settings import NodeSettings, embedded_dir
from hashell.stack.embedded import plan
from hashell.stack.embedded.plan import Plan
from hashell.stack.embedded.remote_nodes import Remotes
from hashell.stack.supervisor.process_cleanup import NODE_VARIABLE, kill_marked, marked_processes
from hashell.stack.supervisor.startup_checks import running_pid
from hashell.stack.wire.ipc.connection_files import remove_stale_dirs
from hashell.system.atomicfile import write_atomically
from hashell.system.launcher import python_command, with_hashell_pythonpath

_FIRST_PORT, _PORT_STEP, _PORT_TRIES = 5405, 10, 500
_FENCED_SECONDS = 2.0
_POLL_SECONDS = 0.05
_STOP_SECONDS = 90.0
_KILL_SECONDS = 10.0
_RESOURCES = """\
<primitive id="fencing" class="stonith" type="fence_embedded"><operations>
<op name="monitor" interval="60s" timeout="20s" id="fencing-monitor-60s"/></operations></primitive>"""
_DEFAULTS = """\
<rsc_defaults><meta_attributes id="rsc-options">
<nvpair name="resource-stickiness" value="1" id="rsc-options-resource-stickiness"/></meta_attributes></rsc_defaults>"""


class NoSuchNode(Diagnostic):
    code: ClassVar[str] = "H520"
    exit_code: ClassVar[ExitCode] = ExitCode.NOSUCH

    name: str = ""
    names: tuple[str, ...] = ()
    says = "the embedded cluster has no node {name}"

    def remedy(self) -> str:
        return unknown_node_hint(self.name, self.names)


class NoCluster(Diagnostic):
    code: ClassVar[str] = "H521"
    exit_code: ClassVar[ExitCode] = ExitCode.NOT_CONFIGURED

    folder: str = ""
    reason: str = ""
    helps = "start one: hashell cluster start --embedded 3"

    def text(self) -> str:
        return f"there is no embedded cluster in {self.folder}" + (f": {self.reason}" if self.reason else "")


class BadNodeCount(Diagnostic):
    code: ClassVar[str] = "H522"
    exit_code: ClassVar[ExitCode] = ExitCode.USAGE

    nodes: int = 0
    says = "an embedded cluster cannot have {nodes} nodes"

    def remedy(self) -> str:
        return f"choose from 1 to {plan.NODES_MAX}"


class BadRemoteCount(Diagnostic):
    code: ClassVar[str] = "H539"
    exit_code: ClassVar[ExitCode] = ExitCode.USAGE

    remotes: int = 0
    least: int = 0
    says = "this embedded cluster cannot have {remotes} remote nodes"

    def remedy(self) -> str:
        fewer = "; for fewer, start over: hashell cluster destroy" if self.least else ""
        return f"choose from {self.least} to {plan.REMOTES_MAX}{fewer}"


class ClusterRuns(Diagnostic):
    code: ClassVar[str] = "H523"
    exit_code: ClassVar[ExitCode] = ExitCode.EXISTS

    folder: str = ""
    nodes: int = 0
    says = "a cluster of {nodes} nodes runs in {folder}"
    helps = "stop it before changing the number of its nodes"


class StateUnwritable(Diagnostic):
    code: ClassVar[str] = "H524"
    exit_code: ClassVar[ExitCode] = ExitCode.CANTCREAT

    path: str = ""
    reason: str = ""
    says = "{path} cannot be written: {reason}"
    helps = "free some space, or choose another directory with HASHELL_EMBEDDED_DIR"


class NoFreePort(Diagnostic):
    code: ClassVar[str] = "H525"
    exit_code: ClassVar[ExitCode] = ExitCode.UNAVAILABLE

    reason: str = ""
    says = "no UDP port is free on the loopback addresses of the cluster: {reason}"
    helps = "stop the other clusters on this machine"


class NodeStartFailed(Diagnostic):
    code: ClassVar[str] = "H526"
    exit_code: ClassVar[ExitCode] = ExitCode.ERROR

    name: str = ""
    output: str = ""
    log: str = ""
    helps = "see {log}"

    def text(self) -> str:
        return f"{self.name} did not start: {self.output or 'it gave no reason'}"


@dataclass(frozen=True)
class NodeStatus:
    name: str
    nodeid: int
    address: str
    running: bool
    pid: int  # supervisor PID, or 0 if stopped
    processes: int  # number of processes, including services started by agents


class EmbeddedCluster:
    """Controls an embedded cluster, whose nodes all run as unprivileged processes on this host.

    `base_dir` holds the cluster's files, and defaults to the current user's `embedded_dir`. `nodes` and `remotes` are
    the numbers of cluster nodes and remote nodes, and default to those of the existing cluster. `command` is a command
    to run instead of hashelld. Raises HashellError if a number is invalid, or if `nodes` is omitted and no cluster
    exists.
    """

    def __init__(
        self,
        base_dir: Path | None = None,
        nodes: int | None = None,
        *,
        remotes: int | None = None,
        command: Sequence[str] = (),
    ) -> None:
        self.command = list(command) or python_command("hashell.stack.hashelld")
        self.base = (base_dir or embedded_dir(os.environ)).absolute()
        if nodes is not None and not 1 <= nodes <= plan.NODES_MAX:
            raise HashellError(BadNodeCount(nodes=nodes))
        known = self._read_plan(required=nodes is None)
        self.plan: Plan = known or Plan(nodes or 1, 0, plan.make_prefix(self.base, os.getuid()))
        if known and nodes is not None and known.nodes != nodes:
            if any(self.node_running(name) for name in known.names):
                raise HashellError(ClusterRuns(folder=str(self.base), nodes=known.nodes))
            self.plan = replace(known, nodes=nodes)
        if remotes is not None:
            if not self.plan.remotes <= remotes <= plan.REMOTES_MAX:
                raise HashellError(BadRemoteCount(remotes=remotes, least=self.plan.remotes))
            self.plan = replace(self.plan, remotes=remotes)

    @property
    def remotes(self) -> Remotes:
        return Remotes(self.plan, self.base)

    @property
    def names(self) -> list[str]:
        return self.plan.names

    @property
    def is_new(self) -> bool:
        """Whether the cluster has never been started."""
        return not (self.base / "cluster.json").exists()

    # -- files --------------------------------------------------------------------------------------------

    def _read_plan(self, *, required: bool) -> Plan | None:
        path = self.base / "cluster.json"
        try:
            return Plan.from_json(path.read_text())
        except OSError as error:
            if required:
                reason = "" if isinstance(error, FileNotFoundError) else str(error.strerror)
                raise HashellError(NoCluster(folder=str(self.base), reason=reason)) from None
        except ValueError as error:
            if required:
                raise HashellError(NoCluster(folder=str(self.base), reason=f"{path}: {error}")) from None
        return None

    def _write(self, claims: contextlib.ExitStack | None = None) -> None:
        """Write the embedded cluster's cluster.json and each node's configuration files.

        If no node is running, a free port is chosen for the cluster first. The port stays reserved until the exit stack
        `claims` is closed, because the nodes take a second to bind it.
        """
        if not any(self.node_running(name) for name in self.names):
            self.plan = replace(self.plan, port=self._free_port(claims))
            self._forget_nodes()
        path = self.base / "cluster.json"
        if not path.exists():
            self._write_first_cib()
        self._copy_secrets()
        for name in self.names:
            settings = self.node_settings(name)
            _write_file(settings.corosync_conf, plan.corosync_conf(self.plan, settings.log_dir / "ring.log"))
            _write_file(self._settings_file(name), settings.to_json() + "\n")
        _write_file(path, self.plan.to_json())
        with contextlib.suppress(OSError):  # optional; the user can create it
            plan.own_agents(self.base).mkdir(exist_ok=True)

    def _copy_secrets(self) -> None:
        """Copy the secrets directory of the first embedded node to newly added nodes. Raises HashellError."""
        source = secrets_folder(self.node_settings(self.names[0]).state_dir)
        if not source.is_dir():
            return
        added = [self.node_settings(name) for name in self.names[1:] if not self._settings_file(name).exists()]
        remotes = (plan.remote_settings(self.plan, self.base, name) for name in self.plan.remote_names)
        for settings in [*added, *(remote for remote in remotes if not remote.state_dir.parent.exists())]:
            try:
                shutil.copytree(source, secrets_folder(settings.state_dir), dirs_exist_ok=True)
            except OSError as error:
                raise HashellError(StateUnwritable(path=str(settings.state_dir), reason=str(error))) from None

    def _forget_nodes(self) -> None:
        """Delete the surplus nodes of a shrunken cluster from its CIB. Raises HashellError."""
        larger = replace(self.plan, nodes=plan.NODES_MAX)
        others = [name for name in larger.names if name not in self.names]
        gone = [plan.node_settings(larger, self.base, n) for n in others if self._settings_file(n).exists()]
        if not gone:
            return
        from hashell.stack.embedded.node_removal import forget_nodes

        unwritten = forget_nodes(gone, [self.node_settings(name) for name in self.names])
        if unwritten:
            raise HashellError(StateUnwritable(path=unwritten[0].file, reason=unwritten[0].reason))
        for settings in gone:  # last, so that an interrupted run is repeated
            self._settings_file(settings.name).unlink(missing_ok=True)

    def _settings_file(self, name: str) -> Path:
        return self.base / name / "settings.json"

    def _write_first_cib(self) -> None:
        """Write the initial CIB, unless a node already has a CIB directory."""
        folders = [self.node_settings(name).cib_dir for name in self.names]
        if not any(folder.exists() for folder in folders):
            for folder in folders:
                _write_file(folder / "cib.xml", first_cib(), mode=0o600)
                folder.chmod(0o750)

    def _free_port(self, claims: contextlib.ExitStack | None = None) -> int:
        tries = [self.plan.port] if self.plan.port else []
        ports = list(range(_FIRST_PORT, _FIRST_PORT + _PORT_TRIES * _PORT_STEP, _PORT_STEP))
        # The search starts at a port derived from the directory, so that concurrent clusters pick different ones.
        usual = embedded_dir({name: value for name, value in os.environ.items() if name != "HASHELL_EMBEDDED_DIR"})
        first = 0 if self.base == usual else zlib.crc32(str(self.base).encode()) % _PORT_TRIES
        tries += ports[first:] + ports[:first]
        fault = ""
        for port in tries:
            fault = self._find_bind_error(port)
            if not fault and (claims is None or _claim(port, claims)):
                return port
        raise HashellError(NoFreePort(reason=fault))

    def _find_bind_error(self, port: int) -> str:
        """Return an error message if an embedded node cannot bind this UDP port, or '' if all can."""
        for name in self.names:
            with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
                try:
                    probe.bind((self.plan.address(name), port))
                except OSError as error:
                    return f"{self.plan.address(name)}:{port}: {error.strerror}"
        return ""

    def node_settings(self, name: str) -> NodeSettings:
        """Return a node's settings. Raises HashellError if there is no such node."""
        self._check(name)
        return plan.node_settings(self.plan, self.base, name)

    def _check(self, name: str) -> None:
        if name not in self.names:
            raise HashellError(NoSuchNode(name=name, names=(*self.names, *self.remotes.names)))

    # -- the cluster --------------------------------------------------------------------------------------

    async def start(self) -> None:
        """Start all stopped nodes and wait for their membership daemons to respond. Raises HashellError."""
        with contextlib.ExitStack() as claims:
            self._write(claims)
            await self._start_remotes(self.remotes.names)  # first, so that the cluster finds them
            waiting = [name for name in self.names if not self.node_running(name)]
            results = await asyncio.gather(*(self._launch(name) for name in waiting), return_exceptions=True)
        for result in results:
            if isinstance(result, BaseException):
                raise result

    async def stop(self) -> None:
        """Stop all nodes gracefully, killing any that time out."""
        await asyncio.gather(*(self.stop_node(name) for name in self.names))
        await asyncio.gather(*(self.remotes.stop(name, _STOP_SECONDS) for name in self.remotes.names))

    async def _start_remotes(self, names: Sequence[str]) -> None:
        """Start the named remote nodes. Raises HashellError if one does not come up."""
        silent = await self.remotes.start(names)
        if silent:
            log = plan.remote_settings(self.plan, self.base, silent[0]).log_dir / "hashell.log"
            raise HashellError(NodeStartFailed(name=silent[0], log=str(log)))

    def status(self) -> list[NodeStatus]:
        return [self._status(name) for name in self.names]

    def _status(self, name: str) -> NodeStatus:
        pid = running_pid(self.node_settings(name))
        count = len(marked_processes(self.plan.marker(name)))
        return NodeStatus(name, self.plan.nodeid(name), self.plan.address(name), bool(pid), pid, count)

    # -- one node -----------------------------------------------------------------------------------------

    def node_running(self, name: str) -> bool:
        return bool(running_pid(self.node_settings(name)))

    async def start_node(self, name: str) -> None:
        """Start a node unless it is running, and wait for its membership daemon to respond. Raises HashellError."""
        if name in self.remotes.names:
            await self._start_remotes([name])
            return
        self._check(name)
        if self.node_running(name):
            return
        if self.plan != self._read_plan(required=False):
            self._write()
        await self._launch(name)

    async def _launch(self, name: str) -> None:
        """Start an embedded node unless it is already running. Raises HashellError on failure.

        The other nodes may fence the node while it is starting. If it is killed, the start is therefore repeated, for
        up to three attempts in total.
        """
        for tries_left in (2, 1, 0):
            async with _start_lock(self.base / name):
                if self.node_running(name):
                    return
                returncode, output = await self._begin(name)
            if not returncode:
                return
            if returncode == -signal.SIGKILL and tries_left:
                await asyncio.sleep(_FENCED_SECONDS)
            else:
                log = str(self.node_settings(name).log_dir / "hashell.log")
                raise HashellError(NodeStartFailed(name=name, output=output, log=log))

    async def _begin(self, name: str) -> tuple[int, str]:
        """Try once to start an embedded node, and return hashelld's exit code and error output.

        Exit code 0 means that the node's membership daemon responds.
        """
        marker = self.plan.marker(name)
        # Kill leftover services, which agents would not expect on a freshly booted node.
        await asyncio.to_thread(kill_marked, marker)
        # Remove their state files too, as a boot empties /run.
        shutil.rmtree(self.node_settings(name).agent_dir, ignore_errors=True)
        environment = {**with_hashell_pythonpath(os.environ), NODE_VARIABLE: marker}
        process = await asyncio.create_subprocess_exec(
            *self.command,
            "--settings",
            str(self._settings_file(name)),
            stdin=asyncio.subprocess.DEVNULL,
            stdout=asyncio.subprocess.DEVNULL,
            stderr=asyncio.subprocess.PIPE,
            env=environment,
            start_new_session=True,
        )
        _out, errors = await process.communicate()
        output = errors.decode(errors="replace").strip().removeprefix("hashelld: ").removeprefix("error: ")
        return process.returncode or 0, output

    async def stop_node(self, name: str) -> None:
        """Stop a node gracefully, moving its resources away. Kill it if that times out."""
        if name in self.remotes.names:
            await self.remotes.stop(name, _STOP_SECONDS)
            return
        pid = running_pid(self.node_settings(name))
        if pid:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGTERM)
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(_STOP_SECONDS):
                    while self.node_running(name):
                        await asyncio.sleep(_POLL_SECONDS)
        await self.kill_node(name)

    async def kill_node(self, name: str) -> None:
        """SIGKILL every process of the node, services of its agents too, as a power loss would.

        Raises HashellError when one cannot be killed.
        """
        if name in self.remotes.names:
            await self.remotes.kill(name)
            return
        settings = self.node_settings(name)
        marker = self.plan.marker(name)
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(_KILL_SECONDS):
                # An exiting process loses its marker before it releases its sockets and locks.
                while not await asyncio.to_thread(kill_marked, marker) or self.node_running(name):
                    await asyncio.sleep(_POLL_SECONDS)
        left = marked_processes(marker)
        if left:
            output = f"processes {left} cannot be killed"
            raise HashellError(NodeStartFailed(name=name, output=output, log=str(settings.log_dir)))
        remove_stale_dirs(settings)

    def remove(self) -> None:
        """Delete the files of the cluster, if there is one. Raises HashellError while it runs."""
        if any(self.node_running(name) for name in self.names):
            raise HashellError(ClusterRuns(folder=str(self.base), nodes=self.plan.nodes))
        path = self.base / "cluster.json"
        if not path.exists():
            return  # other files there are not hashell's
        for name in plan.node_names(plan.NODES_MAX):
            # Include former nodes, whose old CIB would return if the cluster grew again.
            shutil.rmtree(self.base / name, ignore_errors=True)
        shutil.rmtree(self.base / "remotes", ignore_errors=True)
        plan.remote_key(self.base).unlink(missing_ok=True)
        path.unlink(missing_ok=True)
        with contextlib.suppress(OSError):  # the user's own agents stay
            plan.own_agents(self.base).rmdir()


@contextlib.asynccontextmanager
async def _start_lock(folder: Path) -> AsyncIterator[None]:
    """Lock a node's directory against concurrent starts, since each start first kills the node's processes."""
    handle = os.open(folder, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
    try:
        while True:
            try:
                fcntl.flock(handle, fcntl.LOCK_EX | fcntl.LOCK_NB)
                break
            except BlockingIOError:
                await asyncio.sleep(_POLL_SECONDS)
        yield
    finally:
        os.close(handle)


def _claim(port: int, claims: contextlib.ExitStack) -> bool:
    """Reserve a port for this embedded cluster; return False if another one has reserved it.

    The reservation lasts until the exit stack `claims` is closed.
    """
    try:
        claims.enter_context(socket.socket(socket.AF_UNIX)).bind(f"\0hashell-embedded-port-{port}")
    except OSError:
        return False
    return True


def _write_file(path: Path, text: str, mode: int = 0o644) -> None:
    """Write a file atomically. Raises HashellError."""
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        write_atomically(path, text, mode=mode)
    except OSError as error:
        raise HashellError(StateUnwritable(path=str(path), reason=error.strerror or str(error))) from None


def first_cib() -> str:
    """Return the cib.xml with which a new embedded cluster starts.

    Without a fence device, no resource would start and the user's first one would be rejected. One device covers all
    nodes, including later ones, because it queries the node list. The IDs match those that `configure` generates, so
    equivalent statements change nothing.

    Its epoch is 1, so that it takes precedence over an empty CIB.
    """
    cib = empty_cib()
    cib.set("epoch", "1")
    configuration, resources = cib.find("configuration"), cib.find("configuration/resources")
    assert configuration is not None and resources is not None
    resources.append(_element(_RESOURCES))
    configuration.append(_element(_DEFAULTS))
    return pretty(cib)


def _element(text: str) -> etree._Element:
    return etree.fromstring(text, etree.XMLParser(remove_blank_text=True))
