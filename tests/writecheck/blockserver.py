"""Stores the write checker's values as blocks of a file or device. Usage: blockserver.py ADDRESS PORT PATH

Answers each line "NAME-NUMBER VALUE" with "ok" once a storage server has acknowledged the line as block NUMBER. The
write bypasses the local cache and no flush follows, so the server must not lose what it has acknowledged. An I/O error
closes the connection. The script runs on a guest, so it imports only the standard library.
"""

from __future__ import annotations

import mmap
import os
import socketserver
import sys

BLOCK_SIZE = 4096


def serve(address: str, port: str, path: str) -> None:
    """Answer write requests until the process is killed."""

    class Handler(socketserver.StreamRequestHandler):
        def handle(self) -> None:
            descriptor = os.open(path, os.O_WRONLY | os.O_DIRECT)
            block = mmap.mmap(-1, BLOCK_SIZE)  # O_DIRECT needs an aligned buffer.
            for line in self.rfile:
                number = int(line.split()[0].rpartition(b"-")[2])
                block[:] = line.ljust(BLOCK_SIZE, b"\0")
                if os.pwrite(descriptor, block, number * BLOCK_SIZE) != BLOCK_SIZE:
                    raise OSError(f"short write to {path}")
                self.wfile.write(b"ok\n")

    socketserver.ForkingTCPServer((address, int(port)), Handler).serve_forever()


if __name__ == "__main__":
    serve(*sys.argv[1:])
