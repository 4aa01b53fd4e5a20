"""`hashell exporter`: serves the metrics over HTTP."""

from __future__ import annotations

import argparse
import sys
import threading
from pathlib import Path

from hashell.client.sources import FileSource, find_source
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.system.launcher import install_command

#: The port of ha_cluster_exporter.
PORT = 9664


def build_parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="hashell exporter",
        allow_abbrev=False,
        description="Serve the cluster's Prometheus metrics at /metrics, with the names of ha_cluster_exporter.",
    )
    parser.add_argument(
        "-N", "--node", default="", help="connect to this node of an embedded (single-host test) cluster"
    )
    parser.add_argument("-x", "--file", metavar="FILE", default="", help="read a CIB file instead of a live cluster")
    parser.add_argument(
        "--host", default="0.0.0.0", help="the address on which to serve the metrics (default: all addresses)"
    )
    parser.add_argument(
        "--port", type=int, default=PORT, help=f"the port on which to serve the metrics (default: {PORT})"
    )
    parser.add_argument("--once", action="store_true", help="print the metrics once and exit")
    parser.add_argument(
        "--health",
        choices=("local", "all", "off"),
        default="local",
        help="which health checks to export: this host's (local), "
        "also those of the other hosts and the fence devices (all), or none (off)",
    )
    return parser


def main(argv: list[str]) -> int:
    """Run `hashell exporter`: serve Prometheus metrics until interrupted, and return the exit code."""
    try:
        options = build_parser().parse_args(argv)
    except SystemExit as error:
        return int(ExitCode.USAGE) if error.code else 0
    try:
        from prometheus_client import CollectorRegistry, generate_latest, start_http_server
    except ModuleNotFoundError:
        how = install_command("prometheus_client")
        print(f"error: the exporter needs prometheus_client; install it with: {how}", file=sys.stderr)
        return int(ExitCode.NOT_INSTALLED)
    from hashell.exporter.collector import ClusterCollector
    from hashell.exporter.health_collector import HealthCollector
    from hashell.health.context import Scope

    registry = CollectorRegistry(auto_describe=False)
    try:
        source = FileSource(Path(options.file)) if options.file else find_source(node=options.node)
    except HashellError as error:
        print(error, file=sys.stderr)
        return int(error.exit_code)
    registry.register(ClusterCollector(source))
    if options.health != "off":
        is_all = options.health == "all"
        health = HealthCollector(source, Scope(peers=is_all, devices=is_all, agents=False))
        registry.register(health)
        if options.once:
            health.refresh()
        else:
            threading.Thread(target=health.refresh_forever, daemon=True).start()
    if options.once:
        sys.stdout.write(generate_latest(registry).decode())
        return 0
    try:
        server, thread = start_http_server(options.port, options.host, registry)
    except OSError as error:
        print(
            f"error: cannot listen on {options.host} port {options.port}: {error.strerror} (choose another --port)",
            file=sys.stderr,
        )
        return int(ExitCode.OSERR)
    print(f"metrics of {source} at http://{options.host}:{server.server_port}/metrics", flush=True)
    try:
        thread.join()
    except KeyboardInterrupt:
        server.shutdown()
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
