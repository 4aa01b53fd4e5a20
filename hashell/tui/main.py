"""The entry point and command-line options of `hashell monitor`."""

from __future__ import annotations

import argparse
import contextlib
import os
import re
import select
import shlex
import signal
import sys
import termios
import threading
from collections.abc import Iterator
from pathlib import Path

from hashell.client.diagnostics import failed
from hashell.client.sources import CRM_SUFFIX, FileSource, Source, find_source
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.overview.crm_mon.options import add_options

_EPILOG = """\
By default, the monitor shows this host's running cluster, the file in CIB_file, or a running embedded node.
Press `?` in the monitor for its keys. With --once, crm_mon's options select what is printed.
"""
# Seconds allowed for a graceful exit after the terminal has closed.
_EXIT_TIMEOUT = 10.0


def _public_url(text: str) -> str:
    if not re.fullmatch(r"https?://([\w.-]+|\[[0-9a-fA-F:]+\])(:\d+)?(/[^?#\s]*)?", text):
        raise argparse.ArgumentTypeError(f"invalid URL {text!r}: expected https://HOST[:PORT][/PATH]")
    return text.rstrip("/")


def build_parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="hashell monitor",
        description="Monitor and manage a cluster interactively.",
        epilog=_EPILOG,
        allow_abbrev=False,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    _add_source_options(parser)
    _add_display_options(parser)
    _add_web_options(parser)
    _add_print_options(parser)
    return parser


def _add_source_options(parser: argparse.ArgumentParser) -> None:
    source = parser.add_argument_group("data source")
    source.add_argument(
        "-N", "--node", default="", help="connect to this node of an embedded (single-host test) cluster"
    )
    source.add_argument(
        "-x", "--file", metavar="FILE", default="", help="show the CIB in FILE instead of a live cluster"
    )
    source.add_argument(
        "-p",
        "--inputs",
        metavar="FOLDER",
        default="",
        help="browse the saved scheduler inputs (pe-input files) in this directory",
    )
    source.add_argument(
        "-C",
        "--cluster",
        metavar="WHAT",
        action="append",
        default=[],
        help="the cluster to monitor: ssh:HOST, a node name, a CIB file or a directory of scheduler inputs; "
        "repeat to show several clusters",
    )
    source.add_argument(
        "--new",
        metavar="FILE",
        nargs="?",
        const="cluster.crm",
        help="create or edit a configuration without a cluster, saved as text in FILE (default: cluster.crm)",
    )


def _add_display_options(parser: argparse.ArgumentParser) -> None:
    look = parser.add_argument_group("display")
    look.add_argument(
        "--theme", default="", help="the colour theme: night, day (light), safe (for colour blindness) or mono"
    )
    look.add_argument(
        "--plain",
        action="store_true",
        help="screen reader mode: line-by-line output, and typed commands instead of keys",
    )
    look.add_argument(
        "--read-only", action="store_true", help="do not allow any change to the cluster from the monitor"
    )


def _add_web_options(parser: argparse.ArgumentParser) -> None:
    web = parser.add_argument_group("in the browser")
    web.add_argument("--web", action="store_true", help="start the web console, and print its address and a token")
    web.add_argument(
        "--host",
        default="127.0.0.1",
        help="the address to listen on (default: 127.0.0.1); any address other than loopback requires TLS",
    )
    web.add_argument("--port", type=int, default=8089, help="the port to listen on (default: 8089; 0: any free port)")
    web.add_argument("--tls-cert", metavar="FILE", help="read the TLS certificate chain from this PEM file")
    web.add_argument(
        "--tls-key", metavar="FILE", help="read the TLS private key from this PEM file (default: the certificate file)"
    )
    web.add_argument(
        "--actions", action="store_true", help="let the token run actions such as start, stop, move, standby and fence"
    )
    web.add_argument(
        "--allow-shell",
        action="store_true",
        help="like --actions, and also let the token edit the configuration; this amounts to root on all nodes",
    )
    web.add_argument(
        "--public-url",
        metavar="URL",
        type=_public_url,
        help="the URL at which browsers reach the console through a reverse proxy",
    )


def _add_print_options(parser: argparse.ArgumentParser) -> None:
    once = parser.add_argument_group("print once")
    once.add_argument("-1", "--once", action="store_true", help="print the cluster status once and exit")
    once.add_argument(
        "--stream",
        action="store_true",
        help="write every cluster change to standard output; used internally by --cluster ssh:HOST",
    )
    once.add_argument(
        "--output-as",
        choices=("text", "json", "xml", "html"),
        default="text",
        help="the format in which --once prints the status (default: text)",
    )
    add_options(once.add_argument)


def _parse_options(argv: list[str]) -> argparse.Namespace:
    """Parse the command line. On a usage error, print it and raise SystemExit."""
    parser = build_parser()
    options, others = parser.parse_known_args(argv)
    if others and (path := Path(others[0])).exists():
        option = "-p" if path.is_dir() else "--new" if path.suffix == CRM_SUFFIX else "-x"
        print(
            f"error: {path} must follow an option: hashell monitor {option} {shlex.quote(str(path))}", file=sys.stderr
        )
        raise SystemExit(ExitCode.USAGE)
    if others:
        parser.error(f"unrecognized arguments: {' '.join(others)}")
    if options.web and options.plain:
        parser.error("--plain needs a terminal and cannot be combined with --web")
    if not 0 <= options.port <= 65535:
        parser.error(f"argument --port: expected a number from 0 to 65535, not {options.port}")
    if options.tls_key and not options.tls_cert:
        parser.error("--tls-key needs --tls-cert")
    return options


def _source(options: argparse.Namespace) -> Source:
    """Return the cluster or file selected by the options. Raises HashellError."""
    if options.new is None:
        return FileSource(Path(options.file)) if options.file else find_source(node=options.node)
    path = Path(options.new)
    return FileSource(path if path.suffix == CRM_SUFFIX else path.with_name(path.name + CRM_SUFFIX))


def _choose_web_source(options: argparse.Namespace, default: Source) -> Source:
    """Return the cluster or file for the web console. Raises HashellError if the options select anything else."""
    from hashell.tui.data_sources.clusters import parse_target

    if not (options.cluster or options.inputs):
        return default
    if len(options.cluster) == 1 and (source := parse_target(options.cluster[0]).source) is not None:
        return source
    raise failed(
        "the web console cannot show several clusters, a cluster over SSH or a directory of scheduler inputs",
        "omit --web, or run it on a node of the cluster",
        reason="conflicting-arguments",
    )


@contextlib.contextmanager
def _show_status_line(text: str) -> Iterator[None]:
    """Show a temporary status line during startup, which can be slow on a busy host."""
    print(text, end="\r" if text else "", flush=True)
    try:
        yield
    finally:
        print(" " * len(text), end="\r" if text else "", flush=True)


@contextlib.contextmanager
def disable_flow_control(terminal: int) -> Iterator[None]:
    """Disable terminal flow control. The monitor binds ^S, which would freeze the output if pressed during startup."""
    before = termios.tcgetattr(terminal)
    termios.tcsetattr(terminal, termios.TCSANOW, [before[0] & ~termios.IXON, *before[1:]])
    try:
        yield
    finally:
        termios.tcsetattr(terminal, termios.TCSADRAIN, before)


def exit_on_hangup(source: int) -> None:
    """Start a thread that makes this process exit gracefully when the other end of a file descriptor closes.

    The terminal normally notifies the monitor when the user has gone. The monitor can miss that
    notification while it is starting or is blocked in a write. Without this thread, it would then run in a busy loop
    forever.
    """
    threading.Thread(target=_wait_for_hangup, args=(source,), name="hashell-seen", daemon=True).start()


def _wait_for_hangup(source: int) -> None:
    closed = select.poll()
    closed.register(source, 0)  # POLLHUP is reported regardless of the mask
    closed.poll()
    os.kill(os.getpid(), signal.SIGHUP)
    threading.Event().wait(_EXIT_TIMEOUT)
    os._exit(1)


def main(argv: list[str]) -> int:
    """Run the monitor. Returns the exit code."""
    try:
        options = _parse_options(argv)
    except SystemExit as error:
        return int(ExitCode.USAGE) if error.code else 0
    try:
        source = _source(options)
        if options.once:
            from hashell.tui.one_shot import print_once

            return print_once(source, options, " ".join(["hashell monitor", *argv]))
        if options.stream:
            from hashell.tui.status_stream import stream

            return stream(source)
        if options.web:
            from hashell.server.main import run_console

            return run_console(options, _choose_web_source(options, source))
        if not options.plain and not (sys.stdin.isatty() and sys.stdout.isatty()):
            print("error: the monitor needs a terminal (to print the status: hashell monitor --once)", file=sys.stderr)
            return int(ExitCode.USAGE)
        if sys.stdin.isatty():
            exit_on_hangup(sys.stdin.fileno())
        on_screen = not options.plain
        with disable_flow_control(sys.stdin.fileno()) if on_screen else contextlib.nullcontext():
            with _show_status_line("hashell monitor: starting …" if on_screen else ""):
                from hashell.tui.startup import prepare_monitor

                watch = prepare_monitor(options, source)
            return watch()
    except HashellError as error:
        print(error, file=sys.stderr)
        if error.exit_code == ExitCode.DISCONNECT and not (options.once or options.stream):
            print("To design a configuration without a cluster: hashell monitor --new", file=sys.stderr)
        return int(error.exit_code)
