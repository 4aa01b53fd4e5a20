"""Runs the server's listeners and background tasks until a signal stops them."""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import ipaddress
import signal
import ssl

from hashell.client.diagnostics import failed
from hashell.client.sources import LiveSource
from hashell.server.access_tokens import TokenStore
from hashell.server.app import create_app, create_checks_app
from hashell.server.authentication import Authenticator
from hashell.server.demo_site import DemoSite
from hashell.server.listener import listen
from hashell.server.request_context import Services
from hashell.server.role_gate import RoleGate
from hashell.server.role_polling import monitor_roles
from hashell.server.watcher import Watcher


async def serve(
    options: argparse.Namespace, source: LiveSource, store: TokenStore, demo: DemoSite | None = None
) -> None:
    """Run the HTTP server until SIGTERM or SIGINT. Raises HashellError if the server cannot start.

    The server also exits on an unexpected error in a task that tracks the cluster's state. Otherwise it would keep
    answering from data that is no longer updated.
    """
    tls, has_tokens = _load_tls(options), bool(store.load())
    watcher, gate = Watcher(source), RoleGate(options.max_age)
    authenticator = Authenticator(store, revoked=watcher.revoked_tokens)
    services = Services(source, authenticator, watcher, gate, options.allow_changes, options.behind_proxy, demo)
    stop = asyncio.Event()
    for number in (signal.SIGTERM, signal.SIGINT):
        asyncio.get_running_loop().add_signal_handler(number, stop.set)
    async with contextlib.AsyncExitStack() as stack:
        url = await stack.enter_async_context(listen(create_app(services), options.host, options.port, tls))
        lines = [f"serving {services.node}{'' if options.allow_changes else ' read-only'} at {url}"]
        if options.health_port is not None:
            checks = listen(create_checks_app(services), options.health_host or options.host, options.health_port)
            lines.append(f"health and role checks also at {await stack.enter_async_context(checks)}")
        if not has_tokens:
            lines.append(f"{store.path} has no tokens; create one: hashell serve token create NAME")
        print("\n".join(lines), flush=True)
        try:
            async with asyncio.TaskGroup() as group:
                tasks = [group.create_task(watcher.run()), group.create_task(monitor_roles(source.settings, gate))]
                await stop.wait()
                for task in tasks:
                    task.cancel()
        finally:
            services.is_stopping = True


def _is_loopback(host: str) -> bool:
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"


def _load_tls(options: argparse.Namespace) -> ssl.SSLContext | None:
    """Return the main port's TLS context, or None for plain HTTP on loopback. Raises HashellError."""
    if not options.tls_cert:
        if _is_loopback(options.host):
            return None
        message = f"cannot listen on {options.host!r} without TLS: tokens would cross the network unencrypted"
        remedy = "add --tls-cert and --tls-key; for load balancers alone, use --health-host and --health-port"
        raise failed(message, remedy, reason="missing-argument")
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    try:
        context.load_cert_chain(options.tls_cert, options.tls_key, password="")  # never prompt
    except OSError as error:
        files = " and ".join(filter(None, (options.tls_cert, options.tls_key)))
        cause = "not a certificate with its key" if isinstance(error, ssl.SSLError) else error.strerror
        remedy = "use unencrypted PEM files that this user can read"
        raise failed(f"cannot load {files}: {cause}", remedy, reason="cannot-read") from None
    return context
