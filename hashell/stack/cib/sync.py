"""Compares the local CIB with those of the peers, and replaces the copy that is out of date. No I/O.

Peers exchange their versions when they meet. The primary also requests all digests five seconds after the last change.
"""

from __future__ import annotations

from collections.abc import Sequence

from lxml import etree

from hashell.model.cib.document import Rc
from hashell.model.cib.version import CibVersion
from hashell.model.cib_requests.processing import CibRequest
from hashell.stack.cib.clients import Clients
from hashell.stack.cib.digest_survey import DigestSurvey
from hashell.stack.cib.durability import ADOPTION_PING, Durability
from hashell.stack.cib.local_cib import LocalCib
from hashell.stack.cib.pacemaker_copies import PacemakerCopies
from hashell.stack.cib.pacemaker_resyncs import PacemakerResyncs
from hashell.stack.cib.transfers import Transfers, read_copy_number
from hashell.stack.effects import Effect, LogLine, SendPeer, SetTimer
from hashell.stack.wire.cib import messages

DIGEST_TIMER = "digest"
_DIGEST_SECONDS = 5.0
_IGNORED_DIFFS = 5


class Sync:
    """Decides when a whole CIB is requested or sent, and which copy is the newer one."""

    def __init__(self, cib: LocalCib, clients: Clients, durability: Durability) -> None:
        self.pacemaker_resyncs = PacemakerResyncs()
        self.pacemaker_copies = PacemakerCopies(cib.node)
        self.transfers = Transfers(cib.node)
        self.survey = DigestSurvey(lambda request, output: clients.answer(request, Rc.OK, output))
        self._cib = cib
        self._clients = clients
        self._durability = durability
        self._ping_number = 0
        self._ping_valid = False
        self._diffs_to_ignore = 0

    def greet(self, names: Sequence[str], *, has_node_left: bool) -> list[Effect]:
        """Announce the CIB version to the new members among `names`, and stop waiting for those that left."""
        version = CibVersion.of(self._cib.document)
        new = self._cib.peer_versions.members([name for name in names if name and not self._cib.is_us(name)], version)
        for name in new:
            self.pacemaker_resyncs.forget(name)
        effects: list[Effect] = [SendPeer(self._build_greeting(version), name) for name in new]
        effects += self.survey.retain_members(names)
        effects += self.pacemaker_copies.handle_members(names, has_node_left=has_node_left)
        return effects

    def void_comparison(self) -> None:
        """Ignore the answers to the primary's latest request for digests."""
        self._ping_valid = False

    def schedule_comparison(self, *, is_replaced: bool) -> Effect:
        """Return the timer after which the primary compares the digests. `is_replaced` ends a pending resync."""
        if is_replaced:
            self._diffs_to_ignore = 0
        return SetTimer(DIGEST_TIMER, _DIGEST_SECONDS)

    def request_digests(self) -> list[Effect]:
        """Ask all members for their digests, if this node is the primary."""
        if not self._cib.primary or self._cib.status:
            return []
        self._ping_number += 1
        self._ping_valid = True
        return [SendPeer(messages.ping(self._ping_number), None)]

    def skip_diff(self) -> bool:
        """Return whether the next patch is ignored because a full copy is on its way, and count it if so."""
        if not self._diffs_to_ignore or self._cib.primary:
            return False
        self._diffs_to_ignore -= 1
        return True

    def request_resync(self) -> list[Effect]:
        if self._cib.primary:
            return []
        self._diffs_to_ignore = _IGNORED_DIFFS
        return [
            LogLine("notice", "the local CIB is out of sync; requesting a full copy from the peers"),
            SendPeer(messages.resync_request(self._cib.node), None),
        ]

    def handle_greeting(self, sender: str, greeting: etree._Element) -> list[Effect]:
        """Rank the local CIB against that of a new peer."""
        if greeting.get(messages.KNOWS_TERMS):
            self._durability.knows_terms.add(sender)
        theirs, ours = CibVersion.of(greeting), self._cib.peer_versions.get_version_at_join(sender)
        if ours is None:
            return []
        self._cib.peer_versions.await_version(sender, theirs)
        return self._compare(sender, greeting, theirs, ours)

    def _build_greeting(self, version: CibVersion) -> etree._Element:
        greeting = messages.greeting(version)
        greeting.append(self._durability.tickets.to_xml())
        return greeting

    def _compare(
        self, sender: str, message: etree._Element, theirs: CibVersion, ours: CibVersion | None
    ) -> list[Effect]:
        """Mark the local CIB as outdated if a peer's configuration was newer at the time the peer joined."""
        if ours is None or theirs[:2] <= ours[:2]:
            return []
        self._cib.peer_versions.mark_newer(sender, theirs)
        self.transfers.record_newer_version(theirs)
        effects: list[Effect] = [
            LogLine("info", f"the CIB of {sender} is newer (version {theirs}) than the local CIB (version {ours})")
        ]
        if CibVersion.of(self._cib.document)[:2] >= theirs[:2]:  # by changes before this message
            effects += self._set_version_back(message, ours)
        return effects

    def handle_ping_reply(self, sender: str, element: etree._Element) -> list[Effect]:
        holder = element.find("cib_calldata")
        answer = holder.find("ping_response") if holder is not None else None
        if answer is not None and answer.get("cib_ping_id") == str(ADOPTION_PING):
            return self._durability.confirm_adoption(sender, answer.get("digest"))
        if answer is not None and self.survey.expects(answer):
            return self.survey.record(sender, answer)
        if answer is None or self._cib.is_us(sender):
            return []
        root = answer.find("cib_calldata/cib")
        if root is not None and answer.get("cib_ping_id") == messages.GREETING:
            return self._answered(sender, element, root, answer.get("digest") == self._cib.digest())
        current = self._cib.primary and self._ping_valid and answer.get("cib_ping_id") == str(self._ping_number)
        if not current or answer.get("digest") == self._cib.digest():
            return []
        version = CibVersion.of(root) if root is not None else None
        text = f"the CIB of {sender} differs: {version or 'unknown'} there, {CibVersion.of(self._cib.document)} here"
        if version is not None and version > CibVersion.of(self._cib.document):
            # Ours would be rejected as older, so distribute the peer's (a change overtook the copy sent in a join).
            spread = etree.Element("cib_command", t="cib", cib_op="cib_sync", cib_host=sender)
            spread.set("cib_delegated_from", self._cib.node)
            return [LogLine("notice", f"{text}; requesting its CIB"), SendPeer(spread, sender)]
        ours = self.transfers.begin(messages.resync_request(sender), sender, sender)
        return [LogLine("notice", f"{text}; sending it the local CIB"), ours]

    def _answered(self, sender: str, answer: etree._Element, root: etree._Element, equal: bool) -> list[Effect]:
        """Start any CIB synchronization that a newly joined peer needs, based on the version in its ping reply.

        This is for peers that run Pacemaker. They report their current CIB version, which
        may have advanced since they joined.
        """
        theirs, ours = CibVersion.of(root), CibVersion.of(self._cib.document)
        then = self._cib.peer_versions.get_version_at_join(sender)
        self._cib.peer_versions.await_version(sender, theirs)
        if sender in self.pacemaker_resyncs:
            return self.pacemaker_resyncs.handle_version_reply(sender, theirs, self._cib.document)
        peer_has_dc, has_dc = "dc-uuid" in root.attrib, "dc-uuid" in self._cib.document.attrib
        if peer_has_dc and not has_dc:  # this node has just started, and requests may since have raised a stale epoch
            return self._compare(sender, answer, theirs, then)
        if peer_has_dc or not has_dc:
            return self._compare(sender, answer, theirs, ours)
        # The peer has just started and had no DC yet. One with its own DC would trust our status section.
        older = then is not None and theirs[:2] <= then[:2] and not equal
        return self.pacemaker_resyncs.begin(sender, self._cib.document) if older and self._cib.primary else []

    def yield_to_copy(self, element: etree._Element, request: CibRequest) -> list[Effect]:
        """Set `num_updates` back if a higher value is all that would make this node reject a binding copy."""
        if self._cib.primary or request.data is None or not self.pacemaker_copies.is_binding(read_copy_number(element)):
            return []
        theirs, ours = CibVersion.of(request.data), CibVersion.of(self._cib.document)
        if theirs[:2] != ours[:2] or theirs >= ours or request.has_digest_mismatch:
            return []
        return self._set_version_back(element, theirs)

    def _set_version_back(self, cause: etree._Element, version: CibVersion) -> list[Effect]:
        former = CibVersion.of(self._cib.document)
        self._cib.document = messages.with_version(self._cib.snapshot(), version)
        return self._clients.notify(cause, Rc.OK, messages.reload_patch(former))

    def repeat_unannounced(self, element: etree._Element, request: CibRequest, *, is_binding: bool) -> list[Effect]:
        """Request a peer's CIB again if its copy differs from the local CIB, and may lack changes.

        A hashell DC compares all digests after a join instead. A node that knows of a newer CIB waits for that one.
        """
        if read_copy_number(element) is not None or self._cib.primary or self._cib.peer_versions.behind:
            return []
        if request.source not in self._cib.members or request.digest == self._cib.digest():
            return []
        return self.pacemaker_copies.request(request.source, is_binding=is_binding)

    def correct_stale_sender(self, request: CibRequest) -> list[Effect]:
        """Send the local CIB to a peer whose rejected copy has a lower `admin_epoch`, before a DC acts on that copy."""
        sender = request.source
        is_copy = request.is_update and request.is_full_replace
        if request.data is None or not is_copy or not sender or self._cib.is_us(sender):
            return []
        if CibVersion.of(request.data).admin_epoch >= CibVersion.of(self._cib.document).admin_epoch:
            return []
        return [self.transfers.begin(messages.resync_request(sender), sender, sender)]

    def check_invariants(self) -> None:
        self.transfers.check_invariants()
        assert 0 <= self._diffs_to_ignore <= _IGNORED_DIFFS
        assert not (self._ping_valid and not self._ping_number)
