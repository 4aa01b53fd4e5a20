"""Entry points of `hashell serve`, of its token commands and of `hashell monitor --web`."""

from __future__ import annotations

import argparse
import asyncio
import importlib.util
import logging
import sys
import time
from collections.abc import Sequence
from functools import partial

from hashell.client.diagnostics import HostChanged, failed
from hashell.client.sources import LiveSource, Source, find_source
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.exit_codes import ExitCode
from hashell.server.access_tokens import Token, TokenStore, default_token_file
from hashell.server.demo_site import DemoSite
from hashell.server.parsers import build_parser, build_token_parsers
from hashell.system.launcher import install_command

_LIBRARIES = ("aiohttp", "prometheus_client")
_SWITCH_SECONDS = 0.0005


def main(argv: list[str], demo: DemoSite | None = None) -> int:
    """Run the HTTP API server, or its `token` subcommand for managing access tokens, and return the exit code."""
    is_token_command = argv[:1] == ["token"]
    try:
        options = build_token_parsers()[0].parse_args(argv[1:]) if is_token_command else _parse_server_options(argv)
    except SystemExit as error:
        return int(ExitCode.USAGE) if error.code else 0
    try:
        source = find_source(node=options.node)
        if not isinstance(source, LiveSource):
            raise failed(
                f"cannot serve {source}: the server needs a live cluster",
                "unset CIB_file and CIB_shadow",
                reason="live-cluster-required",
            )
        store = TokenStore(options.tokens or default_token_file(source.settings))
        if is_token_command:
            return _run_token_command(options, source, store)
        return _run_server(options, source, store, demo)
    except HashellError as error:
        print(error, file=sys.stderr)
        return int(error.exit_code)


def _parse_server_options(argv: list[str]) -> argparse.Namespace:
    parser = build_parser()
    options = parser.parse_args(argv)
    if options.tls_key and not options.tls_cert:
        parser.error("--tls-key needs --tls-cert")
    if options.health_host and options.health_port is None:
        parser.error("--health-host needs --health-port")
    return options


def run_console(options: argparse.Namespace, source: Source) -> int:
    """Run the web console with the options of `hashell monitor --web`, and return the exit code.

    Raises HashellError if it cannot start.
    """
    if not _prepare_process():
        return int(ExitCode.NOT_INSTALLED)
    from hashell.server.lifecycle import serve_console

    asyncio.run(serve_console(options, source))
    return 0


def _prepare_process() -> bool:
    """Set up the server's log. Return False, after printing an error, if a library of the `serve` extra is missing."""
    if missing := [name for name in _LIBRARIES if importlib.util.find_spec(name) is None]:
        commands = " && ".join(map(install_command, missing))
        print(f"error: the server needs {' and '.join(missing)}; install with: {commands}", file=sys.stderr)
        return False
    logging.basicConfig(format="%(asctime)s %(levelname)s %(message)s")
    logging.getLogger("hashell.server").setLevel(logging.INFO)
    return True


def _run_server(options: argparse.Namespace, source: LiveSource, store: TokenStore, demo: DemoSite | None) -> int:
    if not _prepare_process():
        return int(ExitCode.NOT_INSTALLED)
    from hashell.server.lifecycle import serve

    # The event loop waits this long for each busy worker after every system call, and role checks expire meanwhile.
    sys.setswitchinterval(_SWITCH_SECONDS)
    asyncio.run(serve(options, source, store, demo))
    return 0


def _run_token_command(options: argparse.Namespace, source: LiveSource, store: TokenStore) -> int:
    if options.command == "list":
        print(_format_tokens(store.load()))
        return 0
    from hashell.deploy import tokens

    hosts = tokens.list_hosts(source.settings)
    with tokens.lock_tokens(_print_progress, hosts):
        if options.command == "create":
            _create_token(options, store)
        if hosts:
            names = [token.name for token in store.load()] if options.command == "sync" else [options.name]
            tokens.distribute(
                _print_progress,
                sorted(hosts, key=lambda host: not host.local),
                store.path.absolute(),
                partial(tokens.edit_live_cib, source),
                share=() if options.command == "revoke" else names,
                revoke=options.name if options.command == "revoke" else "",
            )
            return 0
    if options.command == "sync":
        raise failed("there is no node to copy the tokens to", "run as root on a cluster node", reason="not-in-cluster")
    if options.command == "revoke":
        store.revoke(options.name)
    print(f"Updated {store.path} on this host only; copy it to other hosts that run the server.", file=sys.stderr)
    return 0


def _create_token(options: argparse.Namespace, store: TokenStore) -> None:
    user = options.user or ""
    print(store.create(options.name, user, options.write, plan=options.plan, fence=options.fence, days=options.expires))
    print("The token is shown only once.", file=sys.stderr)


def _print_progress(event: Diagnostic) -> None:
    if not isinstance(event, HostChanged):
        print(event, file=sys.stderr)


def _format_tokens(tokens: Sequence[Token]) -> str:
    def format_date(when: int) -> str:
        return time.strftime("%Y-%m-%d", time.localtime(when)) if when else "never"

    rows = [("NAME", "ACCESS", "ACL USER", "CREATED", "EXPIRES")]
    for token in tokens:
        expires = "expired" if token.is_expired(time.time()) else format_date(token.expires)
        rows.append((token.name, token.access, token.user or "-", format_date(token.created), expires))
    widths = [max(map(len, column)) for column in zip(*rows)]
    return "\n".join("  ".join(map(str.ljust, row, widths)).rstrip() for row in rows)
