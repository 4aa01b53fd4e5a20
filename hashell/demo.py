"""`hashell demo`: starts a three-node web cluster on this host, kills a node and shows the failover.

Each step is printed, followed by a summary line. On a terminal the shell and the web console then open on the cluster,
and leaving the shell stops it.
"""

from __future__ import annotations

import asyncio
import contextlib
import os
import re
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import time
import urllib.request
from collections.abc import AsyncIterator, Awaitable, Callable
from functools import partial
from ipaddress import ip_address
from pathlib import Path
from typing import TypeVar

from rich.console import Console

from hashell.authoring.example_configs import EXAMPLES
from hashell.client.cluster import Cluster
from hashell.client.factory import open_cluster
from hashell.client.sources import LiveSource
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.exit_codes import ExitCode
from hashell.ra import bundled_agents
from hashell.settings import embedded_dir
from hashell.stack.embedded import EmbeddedCluster
from hashell.stack.supervisor.process_cleanup import NODE_VARIABLE
from hashell.status.dashboard.board import Board
from hashell.status.dashboard.board_builder import read_board
from hashell.status.dashboard.problem_detection import problems_of
from hashell.system.launcher import python_command
from hashell.system.linuxcalls import exit_with_parent

NODES = 3
# Number of ports to try, starting at the script's, because 8080 is often in use.
_PORTS = 50
_ADDRESSES = 10  # addresses to try; another cluster may run the same example
_LEAST_FREE = 10_000_000  #: bytes for the nodes' files and logs
SHELL_BANNER = """
The cluster is yours now. Try: status, monitor, help. It ends when you leave the shell: quit
In another terminal: {elsewhere}
{web_console}
"""
_WEB_CONSOLE_SECONDS = 60
_WEB_CONSOLE_DIR = "console"
T = TypeVar("T")


class StepFailed(Diagnostic):
    """A step of the demo timed out."""

    code = "H110"
    step: str
    seconds: float
    seen: str = ""
    helps = "the nodes' logs are in the directory printed at the start"

    def text(self) -> str:
        return f"the demo stopped: timed out after {self.seconds:.0f} s waiting for {self.step}" + (
            f"; last seen: {self.seen}" if self.seen else ""
        )


class MissingPrerequisite(Diagnostic):
    """A prerequisite of the demo is missing or in use."""

    code = "H111"
    what: str
    how: str
    says = "{what}"
    helps = "{how}"


class ScriptFailed(Diagnostic):
    code = "H112"
    script: str
    said: str
    says = "loading {script} failed: {said}"


class Demo:
    """One run of the demo on an embedded cluster."""

    def __init__(
        self, base: Path, script: Path, site: tuple[str, int], console: Console, *, interactive: bool = False
    ) -> None:
        self._base, self._script, self._site, self._console = base, script, site, console
        self._nodes = EmbeddedCluster(base, NODES)
        self._began = time.monotonic()
        self._is_interactive = interactive
        self._server: asyncio.subprocess.Process | None = None
        self.web_console_hint = ""

    @property
    def _url(self) -> str:
        return f"http://{self._site[0]}:{self._site[1]}/"

    def say(self, text: str) -> None:
        stamp = f"[{time.monotonic() - self._began:5.1f} s]"
        self._console.print(stamp, text, markup=False, highlight=False, soft_wrap=True)

    async def run(self) -> str:
        """Run all steps and return the summary line. Raises HashellError if a step fails."""
        await self.start()
        await self.configure()
        server = await self.wait("the web site", self.served_by, 60)
        self.say(f"{self._url} is served by {server}")
        await self.show_status()
        if self._is_interactive:  # before the failover, so that the console's timeline shows it
            with self.busy("starting the web console"):
                survivor = next(name for name in reversed(self._nodes.names) if name != server)
                self.web_console_hint = await self.start_web_console(survivor)
        other, seconds = await self.fail_over(server)
        await self.restart_node(server)
        if not self._is_interactive:
            self.say("to open the web console, run the demo on a terminal: it then prints a URL and a login token")
        return f"demo: web served by {server}, {server} killed, served by {other} after {seconds:.2f} s"

    async def start(self) -> None:
        self.say(f"starting {NODES} nodes on this machine (state and logs: {self._base})")
        with self.busy("starting the nodes"):
            await self._nodes.start()
        await self.wait("all nodes to join and elect a DC", self._all_online, 90)
        board = await self.board()
        self.say(f"cluster formed, DC is {board.dc}, online: {' '.join(n.name for n in board.nodes)}")

    async def configure(self) -> None:
        self.say(f"loading the crm configuration {self._script.name}")
        self._site = await asyncio.to_thread(find_free_site, self._site, self.has_address)
        script = self._base / self._script.name
        script.write_text(relocate_site(self._script.read_text(encoding="utf-8"), self._site), encoding="utf-8")
        with self.busy("validating and committing the configuration"):
            code, said = await self._hashell("configure", "load", "update", str(script))
        if code:
            raise HashellError(ScriptFailed(script=self._script.name, said=said.strip()))

    def has_address(self, address: str) -> bool:
        """Try to reserve a virtual IP for the demo, and return whether the demo now has it.

        The address is reserved by running the bundled IPaddr2 agent, which fails if another cluster on this host holds
        it. Without this check, the demo could mistake that cluster's web page for its own.
        """
        node = self._nodes.names[0]
        environ = {
            **self.environment(),
            NODE_VARIABLE: self._nodes.plan.marker(node),
            "HA_RSCTMP": str(self._nodes.node_settings(node).agent_dir),
            "OCF_RESOURCE_INSTANCE": "demo",
            "OCF_RESKEY_ip": address,
        }
        agent = bundled_agents.command(bundled_agents.AGENTS / "ocf/IPaddr2", sys.executable)
        return subprocess.run([*agent, "start"], env=environ, capture_output=True).returncode == 0

    async def show_status(self) -> None:
        with self.busy("reading the cluster status"):
            _, said = await self._hashell("status")
        self.say("hashell status, in the format of Pacemaker's crm_mon; all daemons are hashell's")
        for line in said.rstrip().splitlines():
            self._console.out(f"          {line}", highlight=False)

    async def _hashell(self, *words: str) -> tuple[int | None, str]:
        """Run a hashell command in a subprocess, and return its exit code and output."""
        command = [*python_command("hashell.cli"), *words]
        process = await asyncio.create_subprocess_exec(
            *command, env=self.environment(), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT
        )
        output, _ = await process.communicate()
        return process.returncode, output.decode(errors="replace")

    async def start_web_console(self, node: str) -> str:
        """Run the HTTP server for a node on a free loopback port. Return how to log in, or why it did not start."""
        command = [*python_command("hashell.cli"), "serve"]
        directory = self._base / _WEB_CONSOLE_DIR
        options = ["--node", node, "--tokens", str(directory / "tokens.json")]
        directory.mkdir(exist_ok=True)
        with (directory / "serve.log").open("ab") as log:
            spawn = partial(
                asyncio.create_subprocess_exec,
                env=self.environment(),
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=log,
                preexec_fn=exit_with_parent,
            )
            token, _ = await (await spawn(*command, "token", "create", "demo", "--fence", *options)).communicate()
            self._server = await spawn(
                *python_command("hashell.demo"), self._url, "--port", "0", "--allow-changes", *options
            )
        assert self._server.stdout is not None
        with contextlib.suppress(TimeoutError):
            if token and (line := await asyncio.wait_for(self._server.stdout.readline(), _WEB_CONSOLE_SECONDS)):
                return f"Web console: {line.decode().split()[-1]}\nLogin token: {token.decode().strip()}"
        reason = Path(log.name).read_text(errors="replace").strip().rpartition("\n")[2]
        return f"The web console did not start. The last line of {log.name}:\n{reason}"

    async def fail_over(self, server: str) -> tuple[str, float]:
        """Kill the node that serves the demo web site. Return the node that takes over and the downtime in seconds."""
        self.say(f"killing every process of {server} (SIGKILL)")
        killed = time.monotonic()
        await self._nodes.kill_node(server)

        async def elsewhere() -> str:
            name = await self.served_by()
            return name if name != server else ""

        other = await self.wait("the web site on another node", elsewhere, 120, step=0.01)
        seconds = time.monotonic() - killed
        fenced = await self.wait("the fencing record", lambda: self._describe_fencing(server), 30)
        self.say(f"fencing of {server} confirmed: {fenced}, none of its processes is left")
        self.say(f"{self._url} is served by {other} after {seconds:.2f} s")
        self.say("local nodes are fenced at once; for real hosts, see docs/operate/fast-failover.md")
        return other, seconds

    async def restart_node(self, node: str) -> None:
        self.say(f"starting {node} again")
        with self.busy(f"starting {node}"):
            await self._nodes.start_node(node)
        await self.wait(f"{node} to rejoin the cluster", self._all_online, 120)
        self.say(f"{node} is back and online")

    async def stop(self) -> None:
        with self.busy("stopping the cluster"):
            if self._server is not None:
                with contextlib.suppress(ProcessLookupError):
                    self._server.kill()
                await self._server.wait()
            await self._nodes.stop()

    def runs(self) -> bool:
        """Return whether any demo node is running."""
        return any(node.running for node in self._nodes.status())

    def forget(self) -> None:
        """Delete the files of a finished demo, so that the next one starts clean."""
        shutil.rmtree(self._base / _WEB_CONSOLE_DIR, ignore_errors=True)
        self._nodes.remove()
        (self._base / self._script.name).unlink(missing_ok=True)
        with contextlib.suppress(OSError):
            self._base.rmdir()

    def busy(self, doing: str) -> contextlib.AbstractContextManager[object]:
        """Return a context manager that shows a spinner with this text if the output is a terminal."""
        return self._console.status(doing) if self._console.is_terminal else contextlib.nullcontext()

    # -- polling -------------------------------------------------------------------------------------------

    async def wait(self, what: str, probe: Callable[[], Awaitable[T]], seconds: float, step: float = 0.2) -> T:
        """Poll an async function until it returns a true value, and return that. Raises HashellError on timeout."""
        deadline = time.monotonic() + seconds
        with self.busy(f"waiting for {what}"):
            while True:
                value = await probe()
                if value:
                    return value
                if time.monotonic() > deadline:
                    raise HashellError(StepFailed(step=what, seconds=seconds, seen=await self._seen()))
                await asyncio.sleep(step)

    async def served_by(self) -> str:
        """Return the node that serves the page at the virtual IP, or ''."""
        return await asyncio.to_thread(fetch_node, self._url)

    @contextlib.asynccontextmanager
    async def cluster(self, avoid: str = "") -> AsyncIterator[Cluster]:
        """Connect to any running demo node, optionally excluding one, for the duration of a `with` block."""
        last: HashellError | None = None
        for name in self._nodes.names:
            if name == avoid or not self._nodes.node_running(name):
                continue
            try:
                cluster = await open_cluster(LiveSource(self._nodes.node_settings(name)))
            except HashellError as error:
                last = error
                continue
            try:
                yield cluster
            finally:
                await cluster.close()
            return
        raise last or HashellError(StepFailed(step="a running node", seconds=0))

    async def board(self) -> Board:
        async with self.cluster() as cluster:
            return await read_board(cluster)

    async def _all_online(self) -> bool:
        try:
            board = await self.board()
        except HashellError:
            return False
        return bool(board.dc) and sum(node.state == "online" for node in board.nodes) == NODES

    async def _describe_fencing(self, node: str) -> str:
        async with self.cluster(avoid=node) as cluster:
            history = await cluster.fencing_history(node)
        done = [record for record in history if record.state == "success"]
        return f"{done[0].action} by {done[0].delegate or 'the cluster'}" if done else ""

    async def _seen(self) -> str:
        try:
            board = await self.board()
        except HashellError as error:
            return str(error)
        nodes = ", ".join(f"{n.name} {n.state}" for n in board.nodes)
        resources = ", ".join(f"{r.id} {r.state} {' '.join(r.nodes)}".strip() for r in board.resources if not r.depth)
        return "; ".join(filter(None, [nodes, resources, *(problem.text for problem in problems_of(board))]))

    def environment(self) -> dict[str, str]:
        """Return the environment variables that point hashell at the demo cluster."""
        return dict(os.environ, HASHELL_EMBEDDED_DIR=str(self._base))

    def status_command(self) -> str:
        """Return the command that shows the demo cluster's status from another terminal.

        It uses the program's full path if hashell may be on PATH only in this process, as with uvx.
        """
        beside = Path(sys.executable).with_name("hashell")
        found = shutil.which("hashell")
        only_here = sys.prefix != sys.base_prefix and found == str(beside)
        program = str(beside) if beside.exists() and (only_here or not found) else "hashell"
        return f"HASHELL_EMBEDDED_DIR={shlex.quote(str(self._base))} {shlex.quote(program)} status"


def fetch_node(url: str) -> str:
    """Fetch the demo's web page and return the name of the node that served it, or '' on failure."""
    # A proxy from the environment could not reach this host's local addresses.
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with direct.open(url, timeout=1.0) as response:
            page = response.read(65536).decode(errors="replace")
    except (OSError, ValueError):
        return ""
    match = re.search(r"\bnode\d+\b", page)
    return match.group() if match else ""


def site_of(script: Path) -> tuple[str, int]:
    """Extract the demo web site's IP address and port from its crm configuration file."""
    text = script.read_text(encoding="utf-8")
    address, port = re.search(r"\bip=([\d.]+)", text), re.search(r"\bport=(\d+)", text)
    if not address or not port:
        raise HashellError(
            MissingPrerequisite(what=f"{script.name} configures no address with a port", how="restore the file")
        )
    return address.group(1), int(port.group(1))


def relocate_site(script: str, site: tuple[str, int]) -> str:
    """Return the demo's crm configuration with the web site's address and port replaced."""
    moved = re.sub(r"\b(ip|listenaddress)=[\d.]+", rf"\g<1>={site[0]}", script)
    return re.sub(r"\bport=\d+", f"port={site[1]}", moved)


def find_free_site(site: tuple[str, int], has_address: Callable[[str], bool]) -> tuple[str, int]:
    """Find a free IP address and port for the demo web site, counting up from the preferred ones.

    Raises HashellError if there is none.
    """
    address, first = site
    for port in range(first, first + _PORTS):
        for number in range(_ADDRESSES):
            place = str(ip_address(address) + number), port
            if port_is_free(place) and has_address(place[0]):
                return place
    raise HashellError(
        MissingPrerequisite(
            what=f"no port of {address} from {first} to {first + _PORTS - 1} is free, and the demo needs one",
            how="stop the program that uses them, or a cluster with the same example: hashell cluster stop",
        )
    )


def check_machine(folder: Path, address: str) -> None:
    """Raise HashellError unless this host can run `hashell demo`.

    The host needs a route to the loopback address `address`, and enough free space in `folder`, which is created if
    necessary.
    """
    with socket.socket(type=socket.SOCK_DGRAM) as probe:
        try:
            probe.connect((address, 9))
        except OSError as error:
            what = f"{address} cannot be reached on this machine: {error.strerror}"
            raise HashellError(MissingPrerequisite(what=what, how="as root: ip link set lo up")) from None
    elsewhere = "choose another directory, as in: HASHELL_EMBEDDED_DIR=/tmp/hashell/embedded hashell demo"
    try:
        folder.mkdir(parents=True, exist_ok=True)
        free = shutil.disk_usage(folder).free
    except OSError as error:
        raise HashellError(
            MissingPrerequisite(what=f"cannot create {folder}: {error.strerror}", how=elsewhere)
        ) from None
    if free < _LEAST_FREE:
        what = f"{folder} has {free // 1_000_000} MB left, and the demo needs {_LEAST_FREE // 1_000_000}"
        raise HashellError(MissingPrerequisite(what=what, how=f"free some space, or {elsewhere}"))


def port_is_free(site: tuple[str, int]) -> bool:
    """Return whether a server can bind to this address and port."""
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind(site)
        except OSError:
            return False
    return True


async def _run(console: Console, interactive: bool) -> int:
    script = EXAMPLES / "web-cluster.crm"
    site = site_of(script)
    check_machine(_folder(), site[0])
    demo = Demo(_folder(), script, site, console, interactive=interactive)
    if demo.runs():
        how = "stop it with: hashell demo --stop"
        raise HashellError(MissingPrerequisite(what="a demo is already running, or was left behind", how=how))
    _cancel_on_hangup()
    demo.forget()
    try:
        console.print(await demo.run(), markup=False, highlight=False)
        if interactive:
            yours = SHELL_BANNER.format(elsewhere=demo.status_command(), web_console=demo.web_console_hint)
            console.print(yours, markup=False, highlight=False, soft_wrap=True)
            await run_in_foreground(python_command("hashell.cli"), demo.environment())
    finally:
        await demo.stop()
    demo.forget()  # after a failure its logs are kept
    return ExitCode.OK


def _folder() -> Path:
    return embedded_dir(os.environ).with_name("demo")


def _cancel_on_hangup() -> None:
    """Cancel the demo on SIGHUP and SIGTERM, so that closing the terminal leaves no nodes running."""
    task = asyncio.current_task()
    assert task is not None
    for number in (signal.SIGHUP, signal.SIGTERM):
        asyncio.get_running_loop().add_signal_handler(number, task.cancel)


async def run_in_foreground(words: list[str], environ: dict[str, str]) -> None:
    """Run a program as the terminal's foreground process group, so that Ctrl-C reaches only that program."""

    def take_terminal() -> None:
        os.setpgid(0, 0)
        _give_terminal(os.getpgrp())
        # The demo has no job control to resume a suspended program.
        signal.signal(signal.SIGTSTP, signal.SIG_IGN)

    process = await asyncio.create_subprocess_exec(*words, env=environ, preexec_fn=take_terminal)
    try:
        await process.wait()
    finally:
        with contextlib.suppress(ProcessLookupError):
            process.send_signal(signal.SIGHUP)  # it is still running if the demo was cancelled
        _give_terminal(os.getpgrp())


def _give_terminal(group: int) -> None:
    """Make `group` the terminal's foreground process group. A background caller must ignore SIGTTOU for this."""
    before = signal.signal(signal.SIGTTOU, signal.SIG_IGN)
    with contextlib.suppress(OSError):  # the terminal may be gone
        os.tcsetpgrp(0, group)
    signal.signal(signal.SIGTTOU, before)


async def _stop() -> int:
    nodes = EmbeddedCluster(_folder(), NODES)
    await nodes.stop()
    nodes.remove()
    return ExitCode.OK


HELP = """\
usage: hashell demo [--stop]

Starts three nodes on this machine, loads a web cluster, kills the serving node, and shows the failover.
On a terminal it then opens the shell and the web console; leaving the shell stops the cluster.

  --stop      stop a cluster that an earlier demo left behind
  -h, --help  print this help"""


def main(argv: list[str]) -> int:
    """Run the demo. Options: --stop ends a cluster that an earlier demo left behind."""
    console = Console(emoji=False)
    try:
        if argv in (["--help"], ["-h"]):
            print(HELP)
            return ExitCode.OK
        if argv == ["--stop"]:
            return asyncio.run(_stop())
        if argv:
            print(f"hashell demo: unknown option {argv[0]} (known: --stop)", file=sys.stderr)
            return ExitCode.USAGE
        return asyncio.run(_run(console, sys.stdin.isatty() and sys.stdout.isatty()))
    except HashellError as error:
        print(error, file=sys.stderr)
        return error.exit_code
    except (KeyboardInterrupt, asyncio.CancelledError):
        with contextlib.suppress(OSError):
            print("demo: stopped", file=sys.stderr)
        return 130


def serve_console(url: str, options: list[str]) -> int:
    """Run `hashell serve` with power switches for the embedded nodes, whose web site is at `url`."""
    from hashell.server.demo_site import DemoSite
    from hashell.server.main import main as serve

    return serve(options, DemoSite(EmbeddedCluster(), url, partial(fetch_node, url)))


if __name__ == "__main__":  # the process that `Demo.start_web_console` starts
    sys.exit(serve_console(sys.argv[1], sys.argv[2:]))
