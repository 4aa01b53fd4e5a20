"""Runs the server's listeners and background tasks until a signal stops them."""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import ipaddress
import os
import signal
import ssl
from collections.abc import Coroutine

from hashell.client.diagnostics import failed
from hashell.client.factory import fetch_cib
from hashell.client.sources import LiveSource, Source
from hashell.server.access_tokens import FENCE, READ, TemporaryToken, TokenStore, generate_secret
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
    """Run the HTTP server until SIGTERM or SIGINT. Raises HashellError if the server cannot start."""
    tls = _load_tls(options, "for load balancers alone, use --health-host and --health-port")
    has_tokens = bool(store.load())
    watcher, gate = Watcher(source), RoleGate(options.max_age)
    authenticator = Authenticator(store, revoked=watcher.revoked_tokens)
    services = Services(source, authenticator, watcher, gate, options.allow_changes, options.behind_proxy, demo)
    async with contextlib.AsyncExitStack() as stack:
        url = await stack.enter_async_context(listen(create_app(services), options.host, options.port, tls))
        lines = [f"serving {services.node}{'' if options.allow_changes else ' read-only'} at {url}"]
        if options.health_port is not None:
            checks = listen(create_checks_app(services), options.health_host or options.host, options.health_port)
            lines.append(f"health and role checks also at {await stack.enter_async_context(checks)}")
        if not has_tokens:
            lines.append(f"{store.path} has no tokens; create one: hashell serve token create NAME")
        await _run_until_signal(services, lines, monitor_roles(source.settings, gate))


async def serve_console(options: argparse.Namespace, source: Source) -> None:
    """Run the web console with a temporary token until SIGTERM or SIGINT. Raises HashellError if it cannot start."""
    tls = _load_tls(options, "or omit --host and use an SSH tunnel")
    await fetch_cib(source)  # reports a stopped cluster or an invalid file here rather than in the browser
    allows_changes = (options.actions or options.allow_shell) and not options.read_only
    secret = os.environ.get("HASHELL_WEB_TOKEN", "").strip() or generate_secret()
    if not secret.isprintable():
        raise failed("HASHELL_WEB_TOKEN is not printable text", "unset it for a random token", reason="invalid-value")
    services = Services(
        source,
        Authenticator(TemporaryToken("monitor", secret, FENCE if allows_changes else READ)),
        Watcher(source),
        RoleGate(0),  # unused, since there are no role checks
        allows_changes,
        is_behind_proxy=(options.public_url or "").startswith("https:"),
        allows_edits=options.allow_shell,
        access_remedy="restart `monitor --web` with --actions",
    )
    async with listen(create_app(services, with_checks=False), options.host, options.port, tls) as url:
        lines = [
            f"Web console of {services.node}: {options.public_url or url}/",
            f"Login token: {secret}",
            f"Anyone with this token can {_describe_access(services)}. Ctrl-C ends the console.",
        ]
        await _run_until_signal(services, lines)


def _describe_access(services: Services) -> str:
    if not services.allows_changes:
        return "see the cluster, read-only (--actions allows actions)"
    if not services.allows_edits:
        return "start, stop, move, delete and fence (--allow-shell allows editing)"
    return "fence nodes and edit the configuration, which amounts to root on all nodes"


async def _run_until_signal(services: Services, banner: list[str], *jobs: Coroutine[None, None, None]) -> None:
    """Print the banner, then follow the cluster and run the jobs until SIGTERM or SIGINT.

    An unexpected error in one of them ends the server too. Otherwise it would keep answering from data that is no
    longer updated.
    """
    stop = asyncio.Event()
    for number in (signal.SIGTERM, signal.SIGINT):
        asyncio.get_running_loop().add_signal_handler(number, stop.set)
    print("\n".join(banner), flush=True)
    try:
        async with asyncio.TaskGroup() as group:
            tasks = [group.create_task(job) for job in (services.watcher.run(), *jobs)]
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


def _load_tls(options: argparse.Namespace, alternative: str) -> ssl.SSLContext | None:
    """Return the main port's TLS context, or None for plain HTTP on loopback. Raises HashellError.

    `alternative` is a second remedy for an address that requires TLS.
    """
    if not options.tls_cert:
        if _is_loopback(options.host):
            return None
        message = f"cannot listen on {options.host!r} without TLS: tokens would cross the network unencrypted"
        raise failed(message, f"add --tls-cert and --tls-key; {alternative}", reason="missing-argument")
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    try:
        context.load_cert_chain(options.tls_cert, options.tls_key, password="")  # never prompt
    except OSError as error:
        files = " and ".join(filter(None, (options.tls_cert, options.tls_key)))
        cause = "not a certificate with its key" if isinstance(error, ssl.SSLError) else error.strerror
        remedy = "use unencrypted PEM files that this user can read"
        raise failed(f"cannot load {files}: {cause}", remedy, reason="cannot-read") from None
    return context
