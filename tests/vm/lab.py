"""Python interface to tools/vmlab."""

from __future__ import annotations

import ctypes
import fcntl
import os
import shlex
import signal
import socket
import subprocess
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from itertools import count
from pathlib import Path
from typing import Any, TypeVar

T = TypeVar("T")
REPO = Path(__file__).resolve().parents[2]
VMLAB = REPO / "tools/vmlab/vmlab"
#: The cluster network is the one in the examples, so that they can be loaded unchanged.
CLUSTER_NET, ADMIN_NET = "192.0.2", "10.81.1"
_SOCKET_TIMEOUT = 15.0


class Lab:
    """A lab with its state in `home`, whose guests start from `image`. Concurrent labs need different slots."""

    def __init__(self, home: Path, image: Path, slot: int = 0, domain: str = "") -> None:
        self.home = home
        self.shared_disk = home / "shared.img"
        self._namespace = Path(f"/run/netns/t{slot}lab")
        self._environment = os.environ | {
            "VMLAB_HOME": str(home),
            "VMLAB_IMAGE": str(image),
            "VMLAB_PREFIX": f"t{slot}",
            "VMLAB_CPU_OFFSET": str(slot),
            "VMLAB_NET": CLUSTER_NET,
            "VMLAB_ADMIN_NET": ADMIN_NET,
            "VMLAB_DOMAIN": domain,
        }

    def call(self, *arguments: object, stdin: str = "") -> str:
        """Run vmlab and return its output. Raise RuntimeError with the output if it fails."""
        words = [str(argument) for argument in arguments]
        result = subprocess.run([VMLAB, *words], env=self._environment, input=stdin, capture_output=True, text=True)
        if result.returncode:
            output = result.stdout + result.stderr
            raise RuntimeError(f"vmlab {shlex.join(words)} exited with {result.returncode}:\n{output}")
        return result.stdout

    def run(self, guest: int, script: str, stdin: str = "") -> str:
        """Run a shell script in a guest, stopping at the first failed command, and return its output."""
        return self.call("run", guest, "sh", "-ec", script, stdin=stdin)

    @contextmanager
    def spawn(self, guest: int, script: str, **streams: Any) -> Iterator[subprocess.Popen[bytes]]:
        """Start a bash script in a guest, and disconnect from it at the end of the block."""
        command = [VMLAB, "run", str(guest), "bash", "-c", script]
        with subprocess.Popen(
            command, env=self._environment, stdin=subprocess.PIPE, bufsize=0, process_group=0, **streams
        ) as process:
            try:
                yield process
            finally:
                with suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)

    def connect(self, address: str, port: int, timeout: float = _SOCKET_TIMEOUT) -> socket.socket:
        """Open a TCP connection to an address in the lab."""
        return self.run_inside(lambda: socket.create_connection((address, port), timeout))

    def run_inside(self, function: Callable[[], T]) -> T:
        """Call a function in the lab's network namespace."""

        def call_in_namespace() -> T:
            with self._namespace.open() as namespace:
                if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), 0):
                    raise RuntimeError(f"cannot enter {self._namespace}: {os.strerror(ctypes.get_errno())}")
            return function()

        # setns() moves only the calling thread, and a socket stays in the namespace after that thread has ended.
        with ThreadPoolExecutor(1) as pool:
            return pool.submit(call_in_namespace).result()

    def measure_clock_offset(self, guest: int) -> float:
        """Return the seconds to add to a guest's wall-clock time to get the host's `time.monotonic()`.

        A converted time is early by at most one round trip, and never late.
        """
        offsets = []
        with self.spawn(guest, "while read; do echo $EPOCHREALTIME; done", stdout=subprocess.PIPE) as clock:
            for _ in range(10):
                asked = time.monotonic()
                clock.stdin.write(b"\n")
                offsets.append(asked - float(clock.stdout.readline()))
        return max(offsets)


@contextmanager
def open_lab(home: Path, image: Path, domain: str = "") -> Iterator[Lab]:
    """Yield an empty lab below `home` that no other process uses, and remove its guests afterwards."""
    for slot in count():
        # Namespace names are global to the host, so the lock is too.
        with open(f"/run/vmlab-{slot}.lock", "w") as lock:
            try:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                continue
            lab = Lab(home / f"labs/{slot}", image, slot, domain)
            lab.call("down")  # A killed run leaves its guests behind.
            (lab.home / "power.log").unlink(missing_ok=True)
            try:
                yield lab
            finally:
                lab.call("down")
            return
