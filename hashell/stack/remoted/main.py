"""Entry point of `hashell-remoted`. Most imports are deferred until the arguments are parsed."""

from __future__ import annotations

import os
import sys

from hashell.stack.remoted import container_init

_NAME = "hashell-remoted"
HELP = f"""usage: {_NAME} [-p PORT] [--settings FILE]

Run this host as a remote node, which hosts resources without being a cluster member.

  -p, --port PORT   port to listen on; overrides PCMK_remote_port (default: 3121)
  --settings FILE   settings of an embedded node (JSON)

On SIGTERM, the daemon asks the cluster to move all resources away and then exits.
"""
_OPTIONS = {"-p": "port", "--port": "port", "--settings": "settings"}


def main(argv: list[str] | None = None) -> int:
    """Run `hashell-remoted` and return its exit code."""
    words = list(sys.argv[1:] if argv is None else argv)
    if "-h" in words or "--help" in words:
        print(HELP, end="")
        return 0
    given: dict[str, str] = {}
    while words:
        name, sign, value = words.pop(0).partition("=")
        if name not in _OPTIONS or not (sign or words):
            print(f"{_NAME}: error: unknown option or missing value: {name} (see `{_NAME} --help`)", file=sys.stderr)
            return 64
        given[_OPTIONS[name]] = value if sign else words.pop(0)
    first = container_init.prepare(os.environ, os.getpid())
    if "port" in given:
        os.environ.update(PCMK_remote_port=given["port"])
    if first:
        return container_init.run_as_init(lambda: _serve(given.get("settings", "")))
    return _serve(given.get("settings", ""))


def _serve(file: str) -> int:
    from hashell.stack.supervisor.preloading import freeze_heap, import_daemons

    import_daemons(["hashell.stack.remoted.startup", "hashell.ra.systemd_jobs", "hashell.ra.systemd_agent_stops"])
    from hashell.stack.remoted.startup import serve

    freeze_heap()
    return serve(file)


if __name__ == "__main__":
    sys.exit(main())
