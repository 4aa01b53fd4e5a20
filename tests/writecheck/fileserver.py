"""Stores the write checker's values as files on a node. Usage: fileserver.py ADDRESS PORT MOUNTPOINT

Answers each line "KEY VALUE" with "ok" once the file is durable, or with "refused" if nothing is mounted. An I/O error
closes the connection. The script runs on the nodes, so it imports only the standard library.
"""

from __future__ import annotations

import os
import socketserver
import sys


def write_file(mountpoint: str, name: bytes, content: bytes) -> bool:
    """Create and fsync a file in `mountpoint`; return False if no file system is mounted there."""
    # One descriptor serves the check and the write, so that an unmount cannot come between them.
    directory = os.open(mountpoint, os.O_RDONLY | os.O_DIRECTORY)
    try:
        if os.fstat(directory).st_dev == os.stat(os.path.dirname(mountpoint)).st_dev:
            return False
        with open(os.open(name, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o644, dir_fd=directory), "wb") as file:
            file.write(content)
            file.flush()
            os.fsync(file)
        os.fsync(directory)
        return True
    finally:
        os.close(directory)


def serve(address: str, port: str, mountpoint: str) -> None:
    """Answer write requests until the process is killed."""

    class Handler(socketserver.StreamRequestHandler):
        def handle(self) -> None:
            for line in self.rfile:
                self.wfile.write(b"ok\n" if write_file(mountpoint, *line.split()) else b"refused\n")

    # The Filesystem agent kills processes that use the mount. With forking, the listener survives.
    socketserver.ForkingTCPServer((address, int(port)), Handler).serve_forever()


if __name__ == "__main__":
    serve(*sys.argv[1:])
