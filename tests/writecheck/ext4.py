"""A store with one file per key on an ext4 disk image that the nodes share."""

from __future__ import annotations

import socket
import subprocess
import tempfile
from collections.abc import Callable
from pathlib import Path


class Ext4Store:
    """Writes through `fileserver.py` on the nodes; `connect` returns a socket, with a timeout, to a node's server.

    The other methods use the image directly, so that no page cache can hide a lost write. Unmount it first.
    """

    def __init__(self, image: Path, connect: Callable[[str], socket.socket]) -> None:
        self._image = image
        self._connect = connect
        self._connections: dict[str, socket.socket] = {}

    def format(self) -> None:
        """Create an empty file system."""
        subprocess.run(["mke2fs", "-q", "-F", "-t", "ext4", self._image], check=True, stdin=subprocess.DEVNULL)

    def close(self) -> None:
        """Close the connections to the nodes."""
        while self._connections:
            self._connections.popitem()[1].close()

    def write(self, node: str, key: str, value: str) -> bool:
        connection = self._connections.pop(node, None) or self._connect(node)
        try:
            connection.sendall(f"{key} {value}\n".encode())
            with connection.makefile("rb") as stream:
                answer = stream.readline()
            if answer not in (b"ok\n", b"refused\n"):
                raise ConnectionError(f"unexpected answer from {node}: {answer!r}")
        except OSError:
            connection.close()  # A late answer would be taken for that of the next write.
            raise
        self._connections[node] = connection
        return answer == b"ok\n"

    def read_all(self) -> dict[str, str]:
        with tempfile.TemporaryDirectory() as directory:
            # -c skips the allocation bitmaps, so that files are readable even if those are damaged.
            command = ["debugfs", "-c", "-R", "rdump / .", self._image.resolve()]
            subprocess.run(command, cwd=directory, check=True, capture_output=True)
            return {path.name: path.read_text(errors="replace") for path in Path(directory).iterdir() if path.is_file()}

    def find_damage(self) -> str:
        result = subprocess.run(["e2fsck", "-fn", self._image], capture_output=True, text=True, errors="replace")
        return f"e2fsck exited with {result.returncode}\n{result.stdout}{result.stderr}" if result.returncode else ""
