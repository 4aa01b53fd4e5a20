"""The command lines of `hashell serve` and `hashell serve token`."""

from __future__ import annotations

import argparse
import contextlib
from collections.abc import Callable
from pathlib import Path

from hashell.settings import TOKEN_FILE

PORT = 9665


def build_parser() -> argparse.ArgumentParser:
    """Return the parser of `hashell serve`."""
    parser = argparse.ArgumentParser(
        prog="hashell serve",
        allow_abbrev=False,
        description="Serve health and role checks for load balancers, the HTTP API and the web console.",
        epilog="Manage access with `hashell serve token create NAME`, `token list` and `token revoke NAME`.",
    )
    _add_common_options(parser)
    add, port = parser.add_argument, _build_range_check(int, 0, 65535)
    add(
        "--host",
        default="127.0.0.1",
        help="the address to listen on (default: 127.0.0.1); any address other than loopback requires TLS",
    )
    add("--port", type=port, default=PORT, help=f"the port to listen on (default: {PORT})")
    add("--tls-cert", metavar="FILE", help="read the TLS certificate chain from this PEM file")
    add("--tls-key", metavar="FILE", help="read the TLS private key from this PEM file (default: the certificate file)")
    add("--behind-proxy", action="store_true", help="trust X-Forwarded-For, and send cookies only over HTTPS")
    add("--allow-changes", action="store_true", help="let tokens with write access change the cluster")
    add(
        "--health-port",
        type=port,
        metavar="PORT",
        help="also serve the health and role checks on this port, without TLS",
    )
    add("--health-host", metavar="HOST", help="the address on which --health-port listens (default: that of --host)")
    add(
        "--max-age",
        type=_build_range_check(float, 1, 300),
        default=2.0,
        metavar="SECONDS",
        help="how long checks pass without contact to the cluster; must be the same on all nodes (default: 2)",
    )
    return parser


def build_token_parsers() -> list[argparse.ArgumentParser]:
    """Return the parser of `hashell serve token`, followed by those of its commands."""
    parser = argparse.ArgumentParser(prog="hashell serve token", description="Manage the access tokens on all nodes.")
    commands = parser.add_subparsers(dest="command", required=True)
    summaries = {"create": "create a token and print it", "list": "list the tokens", "revoke": "delete a token"}
    create, listing, revoke = (
        commands.add_parser(name, help=text, description=text, allow_abbrev=False) for name, text in summaries.items()
    )
    text = "copy this node's tokens to all nodes, and repeat the revocations that a node has missed"
    sync = commands.add_parser("sync", help=text, description=text, allow_abbrev=False)
    for each in (create, revoke):
        each.add_argument("name", metavar="NAME", help="the person or program that uses the token, as shown in logs")
    add = create.add_argument
    add("--user", type=_check_not_empty, help="limit the token to the ACLs of this user; needs enable-acl=true")
    add("--plan", action="store_true", help="also let the token preview configuration changes")
    add(
        "--write",
        action="store_true",
        help="also let the token change the cluster; without --user, this amounts to root on all nodes",
    )
    add(
        "--fence", action="store_true", help="like --write, and also let the token fence nodes and confirm them as down"
    )
    add(
        "--expires",
        type=_build_range_check(int, 1, 36500),
        default=0,
        metavar="DAYS",
        help="make the token expire after this many days",
    )
    for each in (create, listing, revoke, sync):
        _add_common_options(each)
    return [parser, create, listing, revoke, sync]


def _add_common_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "-N", "--node", default="", help="connect to this node of an embedded (single-host test) cluster"
    )
    parser.add_argument(
        "--tokens", type=Path, metavar="FILE", help=f"the file that stores the access tokens (default: {TOKEN_FILE})"
    )


def _check_not_empty(text: str) -> str:
    if not text:  # an unset shell variable must not yield an unrestricted token
        raise argparse.ArgumentTypeError("the name must not be empty")
    return text


def _build_range_check(convert: Callable[[str], float], lowest: int, highest: int) -> Callable[[str], float]:
    def parse(text: str) -> float:
        with contextlib.suppress(ValueError):
            if lowest <= (value := convert(text)) <= highest:
                return value
        raise argparse.ArgumentTypeError(f"expected a number from {lowest} to {highest}, not {text!r}")

    return parse
