"""The fencer's view of the members' joins and boots, in the terms of `hashell.stack.boots`. No I/O."""

from __future__ import annotations

import itertools
from collections import defaultdict
from collections.abc import Iterable

from hashell.stack.boots import Boot
from hashell.stack.stonithd.reboot_detection import Process
from hashell.stack.wire.stonithd.operation import FenceOp


class MembershipView:
    """Tracks cluster members by case-insensitive name. Membership and process group events may come in any order."""

    def __init__(self) -> None:
        self._here: frozenset[str] | None = None  # None before the first membership update
        self._numbers = itertools.count(1)
        self._joins: dict[str, int] = {}
        self._left: dict[str, int] = {}  # each node's join number when its fencer left
        self._parted: set[str] = set()  # nodes whose fencer has ever been separated from this one
        self._resumed: set[str] = set()  # resumed in the process group ahead of the membership update
        self._boots: defaultdict[str, Boot] = defaultdict(Boot)  # their clock is `_numbers`
        self._fencers: dict[str, Process] = {}

    def update_members(self, nodes: Iterable[str]) -> None:
        """Record the current cluster members, including those without a running fencer.

        Each join gets a new sequence number. Comparing these numbers shows whether a fencing target has rejoined since
        the request.
        """
        here = frozenset(name.lower() for name in nodes)
        for name in sorted(here - self._here - self._resumed) if self._here is not None else ():
            self._joins[name] = next(self._numbers)
        self._resumed.clear()
        self._here = here

    def fencer_left(self, node: str) -> None:
        self._left[node.lower()] = self.get_join(node)
        self._parted.add(node.lower())

    def fencer_joined(self, node: str, *, resumed: bool) -> None:
        """Record that a node's fencer has joined. `resumed` means that it seems to be the same process as before."""
        if resumed:
            self._restore_join(node)
        else:
            self._boots[node.lower()].appear(next(self._numbers))

    def identify(self, node: str, fencer: Process) -> bool:
        """Record a fencer's greeting, and return whether it reveals a reboot that the membership did not."""
        self._fencers[node.lower()] = fencer
        boot = self._boots[node.lower()]
        appeared = boot.since
        is_unnoticed = boot.identify(fencer.boot or fencer.mark, next(self._numbers))
        if boot.predates(appeared):
            self._restore_join(node)
        return is_unnoticed

    def get_fencer(self, node: str) -> Process:
        """Return a node's fencer as last announced. Its `mark` is empty if the node is unknown or runs Pacemaker."""
        return self._fencers.get(node.lower(), Process(respawned=True))

    def unfence(self, op: FenceOp) -> None:
        """Record that the target of a pending fencing is being unfenced, which may undo that fencing."""
        op.boot = op.mark = ""
        self._boots[op.target.lower()].unfence(next(self._numbers))

    def _restore_join(self, node: str) -> None:
        """Record that a node has rejoined after losing contact, without having restarted.

        Its earlier join record is restored, so that the fencer does not mistake the rejoin for a reboot.
        """
        name = node.lower()
        if name in self._left:
            self._joins[name] = self._left.pop(name)
            if name not in (self._here or ()):
                self._resumed.add(name)

    def note(self, op: FenceOp) -> FenceOp:
        """Record the target node's membership state in a fencing operation, to detect later whether it restarted."""
        op.join, op.was_absent = self.get_join(op.target), self._here is not None and op.target not in self
        op.sequence = next(self._numbers)
        fencer = self.get_fencer(op.target)
        op.boot, op.mark = fencer.boot, fencer.mark
        return op

    def __contains__(self, node: str) -> bool:
        return node.lower() in (self._here or ())

    def may_have_restarted(self, op: FenceOp) -> bool:
        """Return whether a fencing operation's target node may have restarted since fencing was requested.

        A return to the membership counts until the node's fencer announces the same boot. A fencer that never saw the
        request cannot know, and returns True.
        """
        return self.has_new_boot(op) or op.join != self.get_join(op.target)

    def has_new_boot(self, op: FenceOp) -> bool:
        """Return whether the target's fencer may belong to a later boot than the one that `op` ends."""
        return not self._get_boot(op).predates(op.sequence)

    def _get_boot(self, op: FenceOp) -> Boot:
        return self._boots.get(op.target.lower(), Boot())

    def get_boot_key(self, op: FenceOp) -> tuple[int, float]:
        """Return a value that changes whenever a fencing operation's target may have a new boot."""
        return self.get_join(op.target), self._get_boot(op).since

    def predates_this_fencer(self, op: FenceOp) -> bool:
        """Return whether a fencing operation was requested before this fencer and the requesting node first met.

        This must be so if the fencer missed the request although it has never lost contact with that node.
        """
        return op.join is None and op.origin.lower() not in self._parted

    def get_join(self, node: str) -> int:
        """Return the sequence number of the node's last join, which changes if it restarts; 0 if no join was seen."""
        return self._joins.get(node.lower(), 0)
