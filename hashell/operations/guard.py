"""Automatic rollback of a change that may lock the user out, unless the user confirms it in time.

The guard is a separate process on the node where the change is made, so that it survives the loss of the terminal.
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
from copy import deepcopy

from lxml import etree
from lxml.etree import _Element as Element

from hashell.authoring.deletion_checks import deleted_resources, resources_of
from hashell.client import commit_confirm
from hashell.client.connection import Connection
from hashell.client.diagnostics import ChangedSince, failed
from hashell.client.sources import LiveSource, Source
from hashell.client.undo.change import Change, change_between, revert_changes
from hashell.grammar.editable_cib import Cib
from hashell.grammar.syntax_tree import substitute
from hashell.lightclass import dataclass
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.hazards import Hazard
from hashell.model.text.xml_format import parse
from hashell.operations.commit import commit_edit
from hashell.operations.context import Context
from hashell.settings import NodeSettings
from hashell.system.launcher import python_command, with_hashell_pythonpath

_ARMED, _KEEP = b"armed\n", b"keep\n"
# The guard's final verdict, which no later confirmation changes.
_STAYS, _LATE = b"stays\n", b"late\n"
# Timeouts in seconds for starting the guard and for performing the rollback.
_BEGIN_SECONDS, _TRY_SECONDS = 20.0, 300.0
# Timeout for the verdict after a confirmation. The guard may be busy querying the attribute manager.
_ANSWER_SECONDS = 15.0
_RETRY_SECONDS = 2.0
# Polling interval for a confirmation from another node, in seconds.
_ASK_SECONDS = 2.0
# The guard's exit code if the change is kept.
_KEPT = 3


@dataclass(frozen=True)
class Guard:
    """A handle to the background process that rolls back a change unless the user confirms it in time.

    That process alone decides the outcome.
    """

    process: subprocess.Popen[bytes]

    @classmethod
    def arm(cls, source: LiveSource, before: Element, after: Element, seconds: float) -> Guard:
        """Start a background process that reverts a CIB change unless it is confirmed in time. Raises HashellError."""
        texts = [etree.tostring(cib) for cib in (before, after)]
        order = {"seconds": seconds, "settings": source.settings.to_json(), "lengths": [len(text) for text in texts]}
        process = subprocess.Popen(
            python_command("hashell.operations.guard"),
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            env=with_hashell_pythonpath(os.environ),
            cwd="/",
            start_new_session=True,
        )
        assert process.stdin is not None and process.stdout is not None
        try:
            process.stdin.write(json.dumps(order).encode() + b"\n" + b"".join(texts))
            process.stdin.flush()
            ready, _, _ = select.select([process.stdout], [], [], _BEGIN_SECONDS)
            # Read only this much: buffered reading could hide the verdict from a later `select`.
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
        """Return whether the automatic rollback process has exited, with any outcome."""
        return self.process.poll() is not None

    def has_failed(self) -> bool:
        """Return whether the automatic rollback process failed, leaving the unconfirmed change in effect."""
        return self.process.poll() not in (None, 0, _KEPT)

    def was_kept(self) -> bool:
        """Return whether a user on any node confirmed the CIB change, preventing its automatic rollback."""
        return self.process.poll() == _KEPT

    def keep(self) -> bool:
        """Confirm the CIB change to cancel its automatic rollback, and return whether that was in time.

        May block for several seconds.
        """
        stdin, stdout = self.process.stdin, self.process.stdout
        assert stdin is not None and stdout is not None
        with contextlib.suppress(OSError, ValueError):  # the guard has exited, or an earlier call closed the pipe
            stdin.write(_KEEP)
            stdin.close()
        ready, _, _ = select.select([stdout], [], [], _ANSWER_SECONDS)
        if not ready or stdout.readline() != _STAYS:
            return False
        threading.Thread(target=self.process.wait, daemon=True).start()  # the guard still has to publish its verdict
        return True


def main() -> int:
    """Run the background process that reverts a CIB change unless a user confirms it; return the exit code."""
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
    asyncio.run(commit_confirm.announce(place.settings, change.ident, time.time() + order["seconds"]))
    stays = _is_confirmed(place.settings, change.ident, deadline)
    with contextlib.suppress(OSError):  # the parent process may be gone
        os.write(sys.stdout.fileno(), _STAYS if stays else _LATE)
    asyncio.run(commit_confirm.publish_decision(place.settings, change.ident, stays=stays))
    if stays:
        return _KEPT
    _roll_back(place, before, change)
    asyncio.run(
        commit_confirm.publish_decision(place.settings, change.ident, stays=False)
    )  # overwrite a late confirmation
    return 0


def _is_confirmed(settings: NodeSettings, mark: str, deadline: float) -> bool:
    """Wait for a user to confirm the CIB change identified by `mark`, which will otherwise be rolled back.

    Return False if the deadline passes first. The confirmation can arrive on standard input, or through the cluster
    from any node. End of input does not count as confirmation.
    """
    told = [sys.stdin]
    while True:
        left = deadline - time.monotonic()
        ready, _, _ = select.select(told, [], [], max(min(left, _ASK_SECONDS), 0.0))
        if ready and sys.stdin.buffer.readline() == _KEEP:
            return True
        if ready:
            told = []
        if asyncio.run(commit_confirm.is_change_confirmed(settings, mark)):
            return True
        if left <= 0:
            return False


class _Unattended(Context):
    """The connection of the rollback, whose messages nobody reads."""

    def __init__(self, place: Source) -> None:
        # Refusing the rollback would leave the user locked out, and it only restores what was in use before.
        super().__init__(Connection(place=lambda: place), accepted=Hazard)
        self.connection.purpose = "automatic rollback of an unconfirmed change"

    def tell(self, *diagnostics: Diagnostic) -> None:
        """Discard the messages."""


def _roll_back(place: Source, before: Element, change: Change) -> None:
    """Revert a change to the CIB `before`, retrying until the cluster answers. Raises HashellError."""
    stoppable = {each.get("id"): each for each in resources_of(before) if each.tag in ("primitive", "bundle")}
    deleted = stoppable.keys() & deleted_resources(change.before, change.after)

    def edit(cib: Cib) -> None:
        # Stopping a virtual IP for its deletion may have ended the session before the commit.
        for resource in resources_of(cib.root):
            if resource.get("id") in deleted:
                substitute(resource, deepcopy(stoppable[resource.get("id")]))
        cib.root = revert_changes([change], cib.root)

    deadline = time.monotonic() + _TRY_SECONDS
    while True:
        context = _Unattended(place)
        try:
            with contextlib.closing(context.connection):
                commit_edit(context, edit, is_explicit=False)
            return
        except HashellError as error:
            if isinstance(error.diagnostics[0], ChangedSince) or time.monotonic() > deadline:
                raise
        # The change itself may keep the cluster from answering for a while. Repeating a rollback changes nothing.
        time.sleep(_RETRY_SECONDS)


if __name__ == "__main__":
    sys.exit(main())
