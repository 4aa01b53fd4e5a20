"""Sends the local CIB to Pacemaker peers whose CIB is outdated. No I/O.

Such a peer keeps incrementing the version of its outdated CIB. Its version may overtake the local one, and the peer
then rejects the local CIB as too old. In that case the local epoch is raised above the peer's, with a patch that does
not apply to the peer's CIB. The local CIB is then sent again.
"""

from __future__ import annotations

from dataclasses import dataclass

from lxml import etree

from hashell.model.cib import patchset
from hashell.model.cib.document import shallow_copy
from hashell.model.cib.version import CibVersion
from hashell.stack.effects import Effect, LogLine, SendPeer
from hashell.stack.wire.cib import messages

# Margin for the epochs that a peer may add before our CIB arrives.
_LEAD = 10
_ATTEMPTS = 20


@dataclass(slots=True)
class _Resync:
    sent: CibVersion  # version last sent
    above: CibVersion  # version to raise the local CIB to
    base: CibVersion  # version that the last epoch update applies to
    attempts: int = _ATTEMPTS


class PacemakerResyncs:
    """Sends the local CIB to Pacemaker peers whose copy is outdated.

    A peer rejects the CIB if its own copy has a higher version number. The local epoch is then raised and the CIB is
    sent again, a limited number of times.
    """

    def __init__(self) -> None:
        self._peers: dict[str, _Resync] = {}

    def __contains__(self, peer: str) -> bool:
        return peer in self._peers

    def forget(self, peer: str) -> None:
        self._peers.pop(peer, None)

    def begin(self, peer: str, cib: etree._Element) -> list[Effect]:
        version = CibVersion.of(cib)
        self._peers[peer] = _Resync(version, version, version)
        return [
            LogLine("info", f"the CIB of {peer} is older; sending it the local CIB (version {version})"),
            *_send(peer, cib),
        ]

    def handle_version_reply(self, peer: str, theirs: CibVersion, cib: etree._Element) -> list[Effect]:
        """Check from a peer's reported CIB version (`theirs`) whether the peer adopted the CIB that this node sent.

        A higher version means that the peer rejected that CIB as too old. The local epoch is then raised above the
        peer's, so that the CIB can be sent again.
        """
        renewal = self._peers[peer]
        if theirs <= renewal.sent:
            self.forget(peer)
            return []
        renewal.above = theirs._replace(epoch=theirs.epoch + _LEAD, num_updates=0)
        return self._raise_epoch(peer, cib)

    def handle_epoch_raised(self, peer: str, rc: int, cib: etree._Element) -> list[Effect]:
        """Resend the CIB to a peer that rejected it as too old, now that the CIB's epoch has been raised.

        If a concurrent change made the epoch update fail, retry that update instead. This does not count as an attempt,
        because a busy cluster can cause any number of such conflicts.
        """
        if peer not in self._peers:
            return []
        renewal, version = self._peers[peer], CibVersion.of(cib)
        if rc and version < renewal.above:
            return self._raise_epoch(peer, cib, is_attempt=version == renewal.base)
        renewal.sent = version
        return _send(peer, cib)

    def _raise_epoch(self, peer: str, cib: etree._Element, *, is_attempt: bool = True) -> list[Effect]:
        renewal = self._peers[peer]
        renewal.base = CibVersion.of(cib)
        renewal.attempts -= is_attempt
        if not renewal.attempts:
            self.forget(peer)
            return [
                LogLine(
                    "error",
                    f"cannot synchronize the CIB to {peer}: "
                    f"the peer keeps rejecting this node's CIB as older than its own, so the two CIBs may differ",
                )
            ]
        patch = patchset.create(shallow_copy(cib), messages.with_version(shallow_copy(cib), renewal.above))
        request = messages.command("cib_apply_diff", data=patch)
        request.set(messages.LIFTED_FOR, peer)
        return [SendPeer(request, None)]


def _send(peer: str, cib: etree._Element) -> list[Effect]:
    """Send the local CIB to an outdated peer, then ask for the peer's version to see whether it accepted it."""
    return [SendPeer(messages.copy_for(peer, cib), peer), SendPeer(messages.greeting(CibVersion.of(cib)), peer)]
