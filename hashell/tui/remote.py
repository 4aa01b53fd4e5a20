"""A cluster on another machine, looked at through ssh: `ssh:[USER@]HOST`.

The other machine writes frames: by `hashell monitor --stream` where hashell is installed, otherwise by a loop around
Pacemaker's own tools. Nothing is changed there.
"""

from __future__ import annotations

import asyncio
import contextlib
import shlex
import time
from collections.abc import Callable

from lxml import etree

from hashell.client.diagnostics import Refused
from hashell.client.fencing import FencingEvent
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError
from hashell.status.board.silence import ANSWER_SECONDS, with_silent
from hashell.status.board.snapshot import Snapshot
from hashell.status.live.frames import Frames, Silent, fencing_of, ring_in, silent_in
from hashell.status.live.reader import Reader
from hashell.status.ring.view import RingView

PREFIX = "ssh:"
#: Half a second between signs of life: a monitor that hears none for a second says so. Meanwhile the DC is asked if it
#: is there; that begins with a frame `asked` and ends with one that has the exit code.
_LOOP = """\
if command -v hashell >/dev/null 2>&1; then exec hashell monitor --stream; fi
command -v cibadmin >/dev/null || { echo "neither hashell nor Pacemaker's tools are in the PATH there" >&2; exit 5; }
while cibadmin --query && printf '\\000'; do
    stonith_admin --history='*' --output-as=xml 2>/dev/null; printf '\\000'
    [ "$asking" ] || { crmadmin -D -t SECONDS >/dev/null 2>&1 & asking=$!; printf '<asked/>\\000'; }
    for pause in 1 2 3 4; do
        sleep 0.5; printf '\\000'
        [ "$asking" ] && ! kill -0 "$asking" 2>/dev/null && {
            wait "$asking"; printf '<answer code="%s"/>\\000' "$?"; asking=
        }
    done
done
""".replace("SECONDS", f"{ANSWER_SECONDS:.0f}")
_READ_BYTES = 1 << 16
#: What took so much less than the time for an answer, in seconds, failed for another reason.
_EARLY = 0.5


class RemoteShots:
    """A connection: one ssh process."""

    def __init__(self, host: str, process: asyncio.subprocess.Process) -> None:
        self._host, self._process = host, process
        self._frames = Frames(host)
        self._cib: etree._Element | None = None
        self._fencing: tuple[FencingEvent, ...] = ()
        self._silent: Silent | None = None
        self._ring: RingView | None = None
        self._asked = 0.0, ""  #: when the DC was asked last, in epoch seconds, and who that was
        self._came = asyncio.Event()
        self._pulse = asyncio.Event()
        self._callback: Callable[[], None] = lambda: None
        self._reader = Reader()
        self._complaint = asyncio.ensure_future(self._last_words())

    async def first(self) -> None:
        """Wait for the first CIB. Raises HashellError with what ssh or the other machine said instead."""
        while self._cib is None:
            if not await self._more():
                raise HashellError(Refused(what=f"looking at {self._host}", reason=await self._reason()))

    async def snapshot(self) -> Snapshot:
        assert self._cib is not None
        shot = await asyncio.to_thread(self._reader.read, self._cib, self._fencing, self._ring)
        return shot if self._silent is None else replace(shot, board=with_silent(shot.board, *self._silent))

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
        """Take what came; False at the end."""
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
                self._asked = time.time(), self._dc()
            case "answer":
                began, dc = self._asked
                is_late = frame.get("code") != "0" and time.time() - began > ANSWER_SECONDS - _EARLY
                known = self._silent if self._silent is not None and self._silent[0] == dc else (dc, int(began))
                self._silent = known if is_late and dc and dc == self._dc() else None
            case _:
                self._fencing = fencing_of(frame)
                if frame.tag == "fence_history":  # of hashell, which asks the DC itself
                    self._silent, self._ring = silent_in(frame), ring_in(frame)

    def _dc(self) -> str:
        """The name of the DC according to the CIB, or ""."""
        id = self._cib.get("dc-uuid") if self._cib is not None else None
        nodes = self._cib.iterfind("configuration/nodes/node") if self._cib is not None else ()
        return next((node.get("uname", "") for node in nodes if node.get("id") == id), "")

    async def _last_words(self) -> str:
        """The last line that was said on the error channel."""
        assert self._process.stderr is not None
        last = ""
        async for line in self._process.stderr:
            last = line.decode("utf-8", "replace").strip() or last
        return last

    async def _reason(self) -> str:
        code = await self._process.wait()
        said = await self._complaint
        return said or f"ssh ended with exit code {code}"


async def connect_by_ssh(host: str) -> RemoteShots:
    """Raises HashellError when the host cannot be reached without a password or has no cluster that runs."""
    try:
        process = await asyncio.create_subprocess_exec(
            "ssh",
            "-T",
            "-o",
            "BatchMode=yes",
            "-o",
            "ConnectTimeout=10",
            "-o",
            "ServerAliveInterval=5",
            "--",
            host,
            f"exec sh -c {shlex.quote(_LOOP)}",
            stdin=asyncio.subprocess.DEVNULL,
            stdout=asyncio.subprocess.PIPE,
            stderr=asyncio.subprocess.PIPE,
        )
    except FileNotFoundError:
        raise HashellError(Refused(what=f"looking at {host}", reason="ssh is not installed here")) from None
    shots = RemoteShots(host, process)
    try:
        await shots.first()
    except BaseException:
        await shots.close()
        raise
    return shots
