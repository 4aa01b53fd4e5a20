"""A way back for whoever may lock himself out: a change is taken back unless he says in time that he is still there.

The guard is a process of its own on the node where the change is made. It outlives the terminal of its user, because
the loss of that is what it is for.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import os
import select
import signal
import subprocess
import sys
import threading
import time

from lxml import etree

from hashell.client import confirming
from hashell.client.connect import open_cluster
from hashell.client.diagnostics import ChangedSince, failed
from hashell.client.source import LiveSource
from hashell.client.undo.change import Change, change_between, put_back
from hashell.grammar.cib import Cib
from hashell.lightclass import dataclass
from hashell.model.diagnostics import HashellError
from hashell.model.xmltext import parse
from hashell.settings import NodeSettings
from hashell.stack.interpreter import python_command, with_our_code

Element = etree._Element
_ARMED, _KEEP = b"armed\n", b"keep\n"
#: What the guard says as soon as it is decided: from then on no word changes it.
_STAYS, _LATE = b"stays\n", b"late\n"
#: How long the guard may take to begin, and to reach the cluster in the end, in seconds.
_BEGIN_SECONDS, _TRY_SECONDS = 20.0, 300.0
#: How long it may take to say whether a word was in time: it may be asking the attribute manager just then.
_ANSWER_SECONDS = 15.0
_AGAIN_SECONDS = 2.0
#: How often it is looked whether the change was confirmed on another node, in seconds.
_ASK_SECONDS = 2.0
#: How the guard ends when the change stays.
_KEPT = 3


@dataclass(frozen=True)
class Guard:
    """A running guard. It alone decides whether a change stays."""

    process: subprocess.Popen[bytes]

    @classmethod
    def arm(cls, source: LiveSource, before: Element, after: Element, seconds: float) -> Guard:
        """Start one that takes back the change from `before` to `after`. Raises HashellError when it does not begin."""
        texts = [etree.tostring(cib) for cib in (before, after)]
        order = {"seconds": seconds, "settings": source.settings.to_json(), "lengths": [len(text) for text in texts]}
        process = subprocess.Popen(
            python_command("hashell.client.guard"),
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            env=with_our_code(os.environ),
            cwd="/",
            start_new_session=True,
        )
        assert process.stdin is not None and process.stdout is not None
        try:
            process.stdin.write(json.dumps(order).encode() + b"\n" + b"".join(texts))
            process.stdin.flush()
            ready, _, _ = select.select([process.stdout], [], [], _BEGIN_SECONDS)
            # No more than this: what it says next would wait in a buffer, where `select` does not see it.
            if ready and os.read(process.stdout.fileno(), len(_ARMED)) == _ARMED:
                return cls(process)
        except OSError:
            pass
        process.kill()
        process.wait()
        raise failed(
            "cannot set up automatic rollback, so nothing was changed",
            "see this host's log",
            reason="rollback-unavailable",
        )

    def is_over(self) -> bool:
        """Whether the change has been taken back, or that was given up."""
        return self.process.poll() is not None

    def has_failed(self) -> bool:
        """Whether the change is still there although it was to be taken back."""
        return self.process.poll() not in (None, 0, _KEPT)

    def was_kept(self) -> bool:
        """Whether the change stays, because it was confirmed, be it on another node."""
        return self.process.poll() == _KEPT

    def keep(self) -> bool:
        """Have the change stay: whether the word was in time. It may be some seconds until that is known."""
        stdin, stdout = self.process.stdin, self.process.stdout
        assert stdin is not None and stdout is not None
        with contextlib.suppress(OSError, ValueError):  # it has ended, or was told before, which came too late
            stdin.write(_KEEP)
            stdin.close()
        ready, _, _ = select.select([stdout], [], [], _ANSWER_SECONDS)
        if not ready or stdout.readline() != _STAYS:
            return False
        threading.Thread(target=self.process.wait, daemon=True).start()  # it has something to tidy up
        return True


def main() -> int:
    """Wait for the word that all is well, or take the change back. Returns the exit code."""
    signal.signal(signal.SIGHUP, signal.SIG_IGN)
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    source = sys.stdin.buffer
    order = json.loads(source.readline())
    before, after = (parse(source.read(length)) for length in order["lengths"])
    place = LiveSource(NodeSettings.from_json(order["settings"]))
    change = change_between(before, after, f"{time.time_ns():x}", time.time(), "")
    deadline = time.monotonic() + order["seconds"]
    sys.stdout.buffer.write(_ARMED)
    sys.stdout.buffer.flush()
    asyncio.run(confirming.announce(place.settings, change.ident, time.time() + order["seconds"]))
    stays = _is_confirmed(place.settings, change.ident, deadline)
    with contextlib.suppress(OSError):  # nobody may be there any more to hear it
        os.write(sys.stdout.fileno(), _STAYS if stays else _LATE)
    asyncio.run(confirming.answer(place.settings, change.ident, stays=stays))
    if stays:
        return _KEPT
    asyncio.run(_take_back(place, change))
    asyncio.run(confirming.answer(place.settings, change.ident, stays=False))  # a late word may stand there
    return 0


def _is_confirmed(settings: NodeSettings, mark: str, deadline: float) -> bool:
    """Whether the word came in time, here or on another node. That nobody is there any more to say it is none."""
    told = [sys.stdin]
    while True:
        left = deadline - time.monotonic()
        ready, _, _ = select.select(told, [], [], max(min(left, _ASK_SECONDS), 0.0))
        if ready and sys.stdin.buffer.readline() == _KEEP:
            return True
        if ready:
            told = []
        if asyncio.run(confirming.is_kept(settings, mark)):
            return True
        if left <= 0:
            return False


async def _take_back(place: LiveSource, change: Change) -> None:
    def edit(cib: Cib) -> None:
        cib.root = put_back([change], cib.root)

    async with asyncio.timeout(_TRY_SECONDS):
        while True:
            try:
                cluster = await open_cluster(place)
                cluster.purpose = "taken back, as nobody confirmed it"
                cluster.on_caveat = lambda caveat: None  # the rollback is in effect, so it must not be repeated
                try:
                    await cluster.change(edit)
                    return
                finally:
                    await cluster.close()
            except HashellError as error:
                if isinstance(error.diagnostics[0], ChangedSince):
                    raise
            await asyncio.sleep(_AGAIN_SECONDS)  # the change itself may keep the cluster from answering for a while


if __name__ == "__main__":
    sys.exit(main())
