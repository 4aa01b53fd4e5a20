"""Read-only monitoring of a cluster over SSH (`ssh:[USER@]HOST`).

The remote host runs `hashell monitor --stream`, which sends the cluster status as a series of XML documents. If hashell
is not installed there, a shell loop polls Pacemaker's tools instead.
"""

from __future__ import annotations

import asyncio
import contextlib
import shlex
import time
from collections.abc import Callable

from lxml import etree

from hashell.client.diagnostics import Refused
from hashell.client.ssh import choose_login
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError
from hashell.model.values.scalars import integer
from hashell.overview.live.frames import Frames, decode_state, fencing_of
from hashell.overview.live.snapshot_reader import Reader
from hashell.status.dashboard.daemon_state import DaemonState
from hashell.status.dashboard.hung_controller import ANSWER_SECONDS
from hashell.status.dashboard.snapshot import Snapshot

PREFIX = "ssh:"
# Sends a heartbeat every half second, because the monitor reports a gap of one second. It also pings the DC in the
# background: an `asked` frame marks the start, and an `answer` frame carries the exit code. A silent node stops the
# ring, and the ping with it, for the token and consensus timeouts, so the ping's timeout includes them.
_LOOP = """\
if command -v hashell >/dev/null 2>&1; then exec hashell monitor --stream; fi
command -v cibadmin >/dev/null || { echo "neither hashell nor Pacemaker's tools are in the PATH there" >&2; exit 5; }
totem() {
    value=$(corosync-cmapctl -g "runtime.config.totem.$1" 2>/dev/null); value=${value##* }
    case $value in ""|*[!0-9]*) echo 0;; *) echo "$value";; esac
}
while cibadmin --query && printf '\\000'; do
    stonith_admin --history='*' --output-as=xml 2>/dev/null; printf '\\000'
    [ "$asking" ] || {
        limit=$((SECONDS + ($(totem token) + $(totem consensus) + 999) / 1000))
        crmadmin -D -t "$limit" >/dev/null 2>&1 & asking=$!
        printf '<asked seconds="%s"/>\\000' "$limit"
    }
    for pause in 1 2 3 4; do
        sleep 0.5; printf '\\000'
        [ "$asking" ] && ! kill -0 "$asking" 2>/dev/null && {
            wait "$asking"; printf '<answer code="%s"/>\\000' "$?"; asking=
        }
    done
done
""".replace("SECONDS", f"{ANSWER_SECONDS:.0f}")
_READ_BYTES = 1 << 16
# A ping that fails at least this many seconds before its deadline has not timed out.
_EARLY = 0.5


class SshSnapshotSource:
    """A source of cluster status snapshots that reads them from another host through an ssh process."""

    def __init__(self, host: str, process: asyncio.subprocess.Process) -> None:
        self._host, self._process = host, process
        self._frames = Frames(host)
        self._cib: etree._Element | None = None
        self._daemons = DaemonState()
        self._is_reduced = False
        self._asked = 0.0, 0, ""  # the last ping: epoch seconds, its timeout and the DC's name
        self._came = asyncio.Event()
        self._pulse = asyncio.Event()
        self._callback: Callable[[], None] = lambda: None
        self._reader = Reader()
        self._complaint = asyncio.ensure_future(self._read_last_error())

    async def first(self) -> None:
        """Wait until the remote host has sent its first CIB over ssh.

        Raises HashellError with ssh's error output if the connection ends before that.
        """
        while self._cib is None:
            if not await self._more():
                raise HashellError(Refused(what=f"connecting to {self._host}", reason=await self._reason()))

    async def snapshot(self) -> Snapshot:
        assert self._cib is not None
        shot = await asyncio.to_thread(self._reader.read, self._cib, self._daemons)
        return replace(shot, is_reduced=self._is_reduced)

    def on_change(self, callback: Callable[[], None]) -> None:
        self._callback = callback

    async def alive(self) -> None:
        self._pulse.clear()
        await self._pulse.wait()

    async def wait_lost(self) -> str:
        while await self._more():
            pass
        return f"{self._host}: {await self._reason()}"

    async def close(self) -> None:
        with contextlib.suppress(ProcessLookupError):
            self._process.terminate()
        await self._process.wait()
        self._complaint.cancel()

    async def _more(self) -> bool:
        """Read and process the next chunk of the status stream from ssh. Return False at the end of the stream."""
        assert self._process.stdout is not None
        data = await self._process.stdout.read(_READ_BYTES)
        if data:
            self._pulse.set()
        for frame in self._frames.feed(data):
            if frame is None:
                continue
            self._take(frame)
            self._callback()
        return bool(data)

    def _take(self, frame: etree._Element) -> None:
        match frame.tag:
            case "cib":
                self._cib = frame
            case "asked":
                self._asked = time.time(), integer(frame.get("seconds", "")) or 0, self._dc()
            case "answer":
                began, seconds, dc = self._asked
                is_late = frame.get("code") != "0" and time.time() - began > seconds - _EARLY
                hung = dc if is_late and dc and dc == self._dc() else None
                if hung != self._daemons.unresponsive_controller:
                    self._daemons = replace(self._daemons, unresponsive_controller=hung, unresponsive_since=int(began))
            case "fence_history":  # sent by hashell, which pings the DC itself
                state = decode_state(frame)
                self._daemons, self._is_reduced = state or DaemonState(), state is None
            case _:
                self._daemons = replace(self._daemons, fencing=fencing_of(frame))

    def _dc(self) -> str:
        """Return the name of the DC according to the CIB, or ""."""
        id = self._cib.get("dc-uuid") if self._cib is not None else None
        nodes = self._cib.iterfind("configuration/nodes/node") if self._cib is not None else ()
        return next((node.get("uname", "") for node in nodes if node.get("id") == id), "")

    async def _read_last_error(self) -> str:
        """Read ssh's stderr to the end and return its last non-empty line."""
        assert self._process.stderr is not None
        last = ""
        async for line in self._process.stderr:
            last = line.decode("utf-8", "replace").strip() or last
        return last

    async def _reason(self) -> str:
        code = await self._process.wait()
        said = await self._complaint
        return said or f"ssh ended with exit code {code}"


async def connect_by_ssh(host: str) -> SshSnapshotSource:
    """Open a snapshot stream. Raises HashellError if passwordless login fails or the host runs no cluster."""
    options = ("-T", "-o", "ConnectTimeout=10", "-o", "ServerAliveInterval=5")
    try:
        process = await asyncio.create_subprocess_exec(
            *choose_login(host).build_argv(f"exec sh -c {shlex.quote(_LOOP)}", options),
            stdin=asyncio.subprocess.DEVNULL,
            stdout=asyncio.subprocess.PIPE,
            stderr=asyncio.subprocess.PIPE,
        )
    except FileNotFoundError:
        raise HashellError(Refused(what=f"connecting to {host}", reason="ssh is not installed here")) from None
    shots = SshSnapshotSource(host, process)
    try:
        await shots.first()
    except BaseException:
        await shots.close()
        raise
    return shots
