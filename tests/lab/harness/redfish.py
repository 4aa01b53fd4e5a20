"""A simulated management controller with the part of Redfish that Debian's fence_redfish uses, over HTTPS.

The agent lists the systems unless it is given `systems_uri`, reads a system's `PowerState` and reset action, posts
`{"ResetType": "ForceOff"}` or `On`, and polls until the state matches. A reset really kills or starts the lab host, and
the state is that of its first process. Every request is recorded, on the clock of the hosts' file timestamps.

If two hosts fence each other at the same moment, one wins: requests are executed one at a time, and none from a host
that has lost power.
"""

from __future__ import annotations

import base64
import json
import re
import ssl
import subprocess
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

ROOT = "/redfish/v1"
SYSTEMS = f"{ROOT}/Systems"
USER, PASSWORD = "lab", "secret"
_SYSTEM = re.compile(rf"{SYSTEMS}/(\d+)(/Actions/ComputerSystem\.Reset)?/?\Z")


@dataclass(frozen=True)
class Seen:
    """One request: its arrival and reply times, its system (0 for none) and its reset type ('' for a read)."""

    began: float
    ended: float
    system: int
    method: str
    order: str
    status: int
    reports_off: bool = False


@dataclass(frozen=True)
class Power:
    """The functions with which the controller queries and switches hosts, by number."""

    is_on: Callable[[int], bool]
    off: Callable[[int], None]
    on: Callable[[int], None]


@dataclass
class InjectedFaults:
    """The faults injected for one system. `failures` is decremented by each request that fails."""

    failures: int = 0
    hangs: bool = False
    refuses: bool = False
    is_read_only: bool = False  #: the account may read the power state, but not change it
    is_dead: bool = False  #: the controller accepts `On`, but the server does not start


@dataclass
class Controller:
    """A controller that listens at `address`, with one system for each host in `numbers`."""

    address: str
    numbers: tuple[int, ...]
    power: Power
    folder: Path
    port: int = 0
    password: str = PASSWORD
    seen: list[Seen] = field(default_factory=list)
    moods: dict[int, InjectedFaults] = field(default_factory=dict)

    def __post_init__(self) -> None:
        self.moods = {number: InjectedFaults() for number in self.numbers}
        self._free = threading.Event()  # set to release the hanging requests
        self._waiting: list[int] = []
        self._switching = threading.Lock()
        controller = self

        class Handler(_Handler):
            owner = controller

        self._server = ThreadingHTTPServer((self.address, self.port), Handler)
        self._server.daemon_threads = True
        self._context = _tls(self.folder, self.address)
        self.port = self._server.server_address[1]
        self._thread = threading.Thread(target=self._server.serve_forever, daemon=True)

    def start(self) -> None:
        self._thread.start()

    def close(self) -> None:
        self._free.set()
        self._server.shutdown()
        self._server.server_close()

    def calm(self) -> None:
        """Clear all injected faults, and fail the requests that are hanging."""
        for mood in self.moods.values():
            mood.failures, mood.hangs, mood.refuses, mood.is_read_only = 0, False, False, False
            mood.is_dead = False
        self._waiting.clear()
        self._free.set()
        self._free = threading.Event()

    def waiting(self, system: int) -> int:
        """Return the number of requests for the system since it began to hang."""
        return self._waiting.count(system)

    def orders(self, system: int | None = None, since: float = 0.0) -> list[Seen]:
        """Return the executed resets, for one system or all, in the order of arrival."""
        done = [s for s in list(self.seen) if s.order and s.status == 204]
        found = [s for s in done if s.began >= since and system in (None, s.system)]
        return sorted(found, key=lambda s: s.began)

    def find_off_confirmation(self, system: int, since: float = 0.0) -> float:
        """Return when the controller first reported a system as off, after its latest `ForceOff` if there was one."""
        since = max((seen.ended for seen in self.orders(system, since) if seen.order == "ForceOff"), default=since)
        return min(s.ended for s in list(self.seen) if s.system == system and s.reports_off and s.ended >= since)

    # --- for the handler

    def secure(self, connection: Any) -> Any:
        return self._context.wrap_socket(connection, server_side=True, do_handshake_on_connect=False)

    def answer(self, method: str, path: str, login: str, order: str, sender: int = 0) -> tuple[int, dict[str, Any]]:
        """Execute one request from host `sender`, and return its status and body."""
        began = time.time()
        match = _SYSTEM.match(path)
        system = int(match[1]) if match else 0
        status, body = self._work(method, path, login, order, system, bool(match and match[2]), sender)
        self.seen.append(Seen(began, time.time(), system, method, order, status, body.get("PowerState") == "Off"))
        return status, body

    def _work(
        self, method: str, path: str, login: str, order: str, system: int, resets: bool, sender: int
    ) -> tuple[int, dict[str, Any]]:
        mood = self.moods.get(system, InjectedFaults())
        if mood.hangs:
            self._waiting.append(system)
            self._free.wait()
            return 503, _problem("The controller was restarted")
        if mood.refuses or login != f"{USER}:{self.password}":
            return 401, _problem("The authentication credentials included with this request are missing or invalid.")
        if mood.failures > 0:
            mood.failures -= 1
            return 500, _problem("The service processor failed")
        if method == "GET" and path.rstrip("/") == ROOT:
            return 200, {"@odata.id": ROOT, "Systems": {"@odata.id": SYSTEMS}}
        if method == "GET" and path.rstrip("/") == SYSTEMS:
            return 200, {"Members": [{"@odata.id": f"{SYSTEMS}/{n}"} for n in self.numbers]}
        if system not in self.numbers:
            return 404, _problem(f"There is no resource {path}")
        if method == "GET" and not resets:
            return 200, self._describe(system)
        if method != "POST" or not resets or order not in ("On", "ForceOff"):
            return 400, _problem(f"{method} {order} is not supported")
        if mood.is_read_only:
            return 403, _problem("The account lacks the privilege for this operation")
        with self._switching:
            if sender in self.numbers and not self.power.is_on(sender):
                return 503, _problem("The sender is switched off")
            if order == "On" and not self.power.is_on(system) and not mood.is_dead:
                self.power.on(system)
            elif order == "ForceOff" and self.power.is_on(system):
                self.power.off(system)
        return 204, {}

    def _describe(self, system: int) -> dict[str, Any]:
        where = f"{SYSTEMS}/{system}"
        reset = {"target": f"{where}/Actions/ComputerSystem.Reset"}
        return {
            "@odata.id": where,
            "Id": str(system),
            "PowerState": "On" if self.power.is_on(system) else "Off",
            "Actions": {"#ComputerSystem.Reset": reset},
        }


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    timeout = 30
    owner: Controller

    def setup(self) -> None:
        # The handshake runs in the connection's thread, so that a client killed during it blocks no other client.
        self.request = self.owner.secure(self.request)
        super().setup()

    def do_GET(self) -> None:  # noqa: N802 (the name is http.server's)
        self._serve("")

    def do_POST(self) -> None:  # noqa: N802
        text = self.rfile.read(int(self.headers.get("Content-Length") or 0))
        try:
            order = str(json.loads(text or b"{}").get("ResetType", "?"))
        except (ValueError, AttributeError):
            order = "?"
        self._serve(order)

    def _serve(self, order: str) -> None:
        login = base64.b64decode(self.headers.get("Authorization", "").removeprefix("Basic ") or b"")
        sender = int(str(self.client_address[0]).rpartition(".")[2])
        status, body = self.owner.answer(self.command, self.path, login.decode(errors="replace"), order, sender)
        text = json.dumps(body).encode() if body else b""
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    def log_message(self, format: str, *args: Any) -> None:
        """Log nothing, because the controller records its requests itself."""

    def handle(self) -> None:
        try:
            super().handle()
        except (OSError, ssl.SSLError):
            self.close_connection = True  # the agent was killed


def _problem(text: str) -> dict[str, Any]:
    return {"error": {"code": "Base.1.0.GeneralError", "message": text}}


def _issue(path: Path, *options: str) -> Path:
    """Create a certificate, and its key with the suffix .key, unless they exist. Return `path`."""
    path.parent.mkdir(parents=True, exist_ok=True)
    if not path.exists():
        request = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 3650"
        files = ("-keyout", str(path.with_suffix(".key")), "-out", str(path))
        subprocess.run(
            [*request.split(), "-subj", f"/CN={path.stem}", *files, *options], check=True, capture_output=True
        )
    return path


def make_authority(folder: Path) -> Path:
    """Return the certificate of the CA that signs those of all controllers with this directory."""
    return _issue(folder / "authority.pem", "-addext", "keyUsage=keyCertSign")


def _tls(folder: Path, address: str) -> ssl.SSLContext:
    """Return a TLS context with a certificate for the address, which an agent accepts if its host trusts the CA."""
    authority = make_authority(folder)
    certificate = _issue(
        folder / f"controller-{address}.pem",
        *("-CA", str(authority), "-CAkey", str(authority.with_suffix(".key"))),
        *("-addext", f"subjectAltName=IP:{address},DNS:localhost", "-addext", "basicConstraints=CA:FALSE"),
    )
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, certificate.with_suffix(".key"))
    return context
