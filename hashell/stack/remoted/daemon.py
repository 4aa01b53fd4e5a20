"""The remote node daemon: an executor that cluster nodes reach over the network.

Resources, operations and call IDs belong to the executor, not to a connection, so nothing restarts when a cluster node
reconnects or another takes over.
"""

from __future__ import annotations

import asyncio
import logging
import os
import sys
import uuid
from collections.abc import Mapping
from pathlib import Path
from typing import Any, ClassVar

from lxml import etree

from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.query.agent import is_fence_agent
from hashell.model.values.durations import milliseconds
from hashell.model.values.scalars import is_true
from hashell.ra.agent_class import AgentClass
from hashell.settings import NodeSettings
from hashell.stack.effects import Effect, ReplyClient, SendEvent
from hashell.stack.log_file import LogFile
from hashell.stack.lrmd.executor_base import ExecutorBase
from hashell.stack.process_setup import is_debug_enabled
from hashell.stack.remoted import schemas
from hashell.stack.remoted.endpoints import Endpoints
from hashell.stack.remoted.relay import Relay
from hashell.stack.supervisor.node_lock import process_facts
from hashell.stack.supervisor.systemd_notify import ServiceManager
from hashell.stack.watchdog.sbd import PID_FILE, read_variables, resets_in
from hashell.stack.watchdog.sbd_options import parse_options
from hashell.stack.wire.remote.connection import PORT, RemoteStream, make_server_factory
from hashell.stack.wire.remote.credentials import read_credentials
from hashell.stack.wire.remote.gnutls import Tls
from hashell.stack.wire.remote.messages import NOTIFY, PROXY, REPLY, from_remote, number_of, with_remote_header

log = logging.getLogger(__name__)


class CannotListen(Diagnostic):
    code: ClassVar[str] = "H546"
    exit_code: ClassVar[ExitCode] = ExitCode.UNAVAILABLE

    address: str = ""
    port: int = PORT
    reason: str = ""
    says = "cannot listen on port {port}{address}: {reason}"
    helps = (
        "stop the program that uses it (ss -ltnp), or set PCMK_remote_port here and `port` on the connection resource"
    )


class BadPort(Diagnostic):
    code: ClassVar[str] = "H547"
    exit_code: ClassVar[ExitCode] = ExitCode.CONFIG

    value: str = ""
    says = "PCMK_remote_port is {value}, which is not a valid port"
    helps = "set a number between 1 and 65535, or unset it for 3121"


class RemoteNodeDaemon(ExecutorBase):
    """The executor and IPC proxy of a remote node. `environment` holds Pacemaker's `PCMK_*` settings."""

    def __init__(self, settings: NodeSettings, stop: asyncio.Event, environment: Mapping[str, str]) -> None:
        self._service = ServiceManager(os.environ, os.getpid())  # first, so that agents do not inherit its variables
        super().__init__(settings, stop, "remoted")
        self.port = 0  # the bound port, once listening
        self._environment = environment
        self._hosts: dict[str, RemoteStream] = {}  # the cluster nodes' connections, by client id
        self._relay = Relay(self._notify)
        self._endpoints = self.own(Endpoints(settings, self._relay))
        self._listening: asyncio.Server | None = None
        self._leaving = False
        for effect in (ReplyClient, SendEvent):
            self.actions[effect] = self._route_effect(effect)

    def choose_classes(self, classes: list[AgentClass]) -> list[AgentClass]:
        """Return the agent classes that a remote node supports: all but fence agents, which need a fencer."""
        return [found for found in classes if not is_fence_agent(found.name)]

    # -- lifecycle -------------------------------------------------------------------------------------------

    async def start(self) -> None:
        tls = Tls(read_credentials(self._environment), server=True)
        await super().start()
        await self._endpoints.start()
        await self._listen(tls)
        log.info("listening for connections from cluster nodes on port %d", self.port)
        self._service.ready(f"listening for connections from cluster nodes on port {self.port}")

    async def _listen(self, tls: Tls) -> None:
        text = self._environment.get("PCMK_remote_port") or str(PORT)
        if not text.isdecimal() or int(text) > 65535:
            raise HashellError(BadPort(value=text))
        address, make = self._environment.get("PCMK_remote_address") or None, make_server_factory(tls, self._came)
        try:
            self._listening = await asyncio.get_running_loop().create_server(make, address, int(text))
        except OSError as error:
            where = f" at {address}" if address else ""
            reason = os.strerror(error.errno) if error.errno and error.errno > 0 else str(error)
            raise HashellError(CannotListen(port=int(text), address=where, reason=reason)) from None
        self.port = self._listening.sockets[0].getsockname()[1]

    def shutdown(self) -> None:
        """Ask the cluster to stop all resources here. The daemon exits when the cluster disconnects."""
        self._stop_listening()
        host = self._relay.host
        if not host:
            self.end(ExitCode.OK)
        elif not self._leaving:
            self._leaving = True
            log.info("asking the cluster to move all resources off this remote node")
            self._service.stopping()
            self._notify(host, from_remote("shutdown_req", "0"))

    def _stop_listening(self) -> None:
        if self._listening is not None:
            self._listening.close()
            self._listening = None

    async def close(self) -> None:
        self._stop_listening()
        for stream in list(self._hosts.values()):
            stream.close()
        await super().close()

    # -- cluster nodes ---------------------------------------------------------------------------------------

    def _came(self, stream: RemoteStream) -> None:
        host = str(uuid.uuid4())
        self._hosts[host] = stream
        stream.on_message = lambda element: self._handle_message(host, element)
        stream.on_closed = lambda reason: self._handle_disconnect(host, reason)
        log.info("accepted a Pacemaker Remote connection from %s", stream.peer)
        self.deliver(lambda core: core.connected(host, host=True))

    def _handle_disconnect(self, host: str, reason: str) -> None:
        log.info("the Pacemaker Remote connection from %s ended: %s", self._hosts[host].peer, reason)
        del self._hosts[host]
        self._relay.remove_host(host)
        self._endpoints.follow()
        self.deliver(lambda core: core.client_closed(host, self.now()))
        if self._leaving and not self._relay.host:
            self.end(ExitCode.OK)

    def _handle_message(self, host: str, element: etree._Element) -> None:
        number = number_of(element)
        if element.tag == PROXY:
            self._handle_proxy_message(host, element)
            self.deliver(lambda core: core.acknowledge(host, number))
            return
        self.deliver(lambda core: core.client_request(host, number, element, self.now()))
        op = element.get("lrmd_op")
        if op == "register" and element.get("lrmd_is_ipc_provider") == "true":
            self._relay.add_host(host)
            self._endpoints.follow()
            if element.get("lrmd_protocol_version") not in ("1.0", "1.1"):
                self._ask_for_schemas()
        elif op == "lrmd_check" and not is_watchdog_sufficient(element, self._environment):
            log.critical(
                "the cluster relies on watchdog fencing, but this node has no suitable watchdog; exiting (see sbd(8))"
            )
            self.end(ExitCode.FATAL)

    def _handle_proxy_message(self, host: str, element: etree._Element) -> None:
        op = element.get("lrmd_ipc_op")
        if op == "shutdown_nack" and self._leaving:
            log.info("exiting with resources still running on this remote node, because of maintenance mode")
            self.end(ExitCode.OK)
        elif op == "shutdown_ack":
            log.info("the cluster is moving all resources off this remote node")
        else:
            self._relay.heard(host, element)

    def _ask_for_schemas(self) -> None:
        known = schemas.newest(os.listdir(schemas.INSTALLED)) if schemas.INSTALLED.is_dir() else ""
        if known:
            schemas.SchemaRequest(self._relay, known, os.getpid(), self._store_schemas)

    def _store_schemas(self, files: dict[str, str]) -> None:
        folder = Path(self._environment.get("PCMK_remote_schema_directory") or schemas.RECEIVED)
        self.tasks.start(_store(files, folder))

    # -- output ----------------------------------------------------------------------------------------------

    def _notify(self, host: str, element: etree._Element) -> None:
        if host in self._hosts:
            self._hosts[host].send(with_remote_header(element, NOTIFY))

    def _route_effect(self, kind: type[Effect]) -> Any:
        """Return a handler that delivers executor replies or events to a local client or a connected cluster node."""
        local = self.actions[kind]

        def act(effect: Any) -> None:
            if effect.client_id not in self._hosts:
                local(effect)
            elif isinstance(effect, ReplyClient):
                answer = with_remote_header(effect.element, REPLY, effect.request_id)
                self._hosts[effect.client_id].send(answer)
            else:
                self._notify(effect.client_id, effect.element)

        return act


async def _store(files: dict[str, str], folder: Path) -> None:
    try:
        await asyncio.to_thread(schemas.store, files, folder)
    except OSError as error:
        log.warning("cannot store the cluster's CIB schemas in %s: %s", folder, error.strerror)


async def main(settings: NodeSettings, stop: asyncio.Event) -> int:
    """Run a remote node until it has shut down, and return the exit code."""
    environment = {**os.environ, **settings.env}
    configure_logging(environment, logging.getLogger())
    try:
        return await RemoteNodeDaemon(settings, stop, environment).run()
    except HashellError as error:
        log.error("%s", error)
        print(f"hashell-remoted: {error}", file=sys.stderr)
        return int(error.exit_code)


# Log destinations and verbosity of a remote node, from Pacemaker's PCMK_* settings.


def configure_logging(environment: Mapping[str, str], root: logging.Logger) -> None:
    """Reconfigure the `root` logger according to PCMK_logfile, PCMK_stderr and PCMK_debug."""
    (usual,) = root.handlers
    file = environment.get("PCMK_logfile", "")
    handlers: list[logging.Handler] = [usual]
    if file:
        handlers = [LogFile(Path(file))] if file != "none" else []
    if is_true(environment.get("PCMK_stderr")):
        handlers.append(logging.StreamHandler())
    for handler in handlers:
        handler.setFormatter(usual.formatter)
        handler.filters[:] = usual.filters
    root.handlers[:] = handlers or [logging.NullHandler()]
    if is_debug_enabled(environment, "remoted"):
        root.setLevel(logging.DEBUG)


# The check that a remote node self-fences within the cluster's watchdog timeout (docs/protocols/sbd.md 3.1).


def is_watchdog_sufficient(request: etree._Element, environment: Mapping[str, str], pid_file: Path = PID_FILE) -> bool:
    """Return False if the cluster relies on watchdog fencing and sbd would not reset this node in time."""
    told = next((found.get("lrmd_watchdog") for found in request.iter("lrmd_op")), None)
    limit = milliseconds(told) or 0
    if not limit:
        return True
    try:
        name = process_facts(int(pid_file.read_text()))[0]
    except (OSError, ValueError):
        return False
    variables = {key: value for key, value in environment.items() if key.startswith("SBD_")} or read_variables()
    options = parse_options(variables, os.uname().machine)
    # The settings count too: sbd may open its watchdog only after the cluster has connected.
    timeout = max(resets_in(), options.timeout_ms if variables else 0)
    return name.startswith("sbd") and not options.problem and 0 < timeout < limit
