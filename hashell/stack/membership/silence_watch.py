"""Finds the members that have fallen silent long before the token times out, and excludes those that are off. No I/O.

The local fencer names the nodes about which it can ask, and answers each published silence. An idle ring holds its
token for seconds, and a late one does not show which node has it, so the members exchange probes. A probe is a hold
cancel for a ring without a representative, which Corosync ignores. See docs/internals/membership.md.
"""

from __future__ import annotations

from collections.abc import Collection
from enum import IntEnum

from hashell.model.quorum.silent_nodes import SILENT_KEY, Silence, encode_silences
from hashell.stack.effects import Effect, SetTimer
from hashell.stack.membership.cmap.store import Cmap
from hashell.stack.membership.effects import SendPacket
from hashell.stack.membership.totem.packets import HoldCancel, RingId
from hashell.stack.membership.totem.state_machine import Totem

TIMER = "silence-watch"
# Seconds from the last sign of life to the next probe. Beyond so many members it grows, to keep each node's load level.
_PAUSE, _SMALL_RING = 0.35, 4
# Seconds between probes while a member does not answer.
_INTERVAL = 0.15
# Probes are counted instead of time, so that a stall of this node does not count against a peer.
_MISSED_PROBES = 3
# One probe answers all questions of this many seconds, which keeps the traffic of large clusters low.
_ANSWER_PAUSE = 0.1
# Devices limit their sessions, so only a few nodes ask, each this many probes after the one with the next lower id.
_MOST_ASKERS, _STAGGER = 3, 14
# Seconds between the probes that look for support on a member that has never answered.
_LONGEST_SURVEY_PAUSE = 30.0
_RING_BITS = (1 << 24) - 1


class _Probe(IntEnum):
    QUESTION = 1
    ANSWER = 2
    OFF = 3  # a fence device has reported the named node as off


class SilenceWatch:
    """Watches the members while the token timeout is long, and every member answers probes."""

    def __init__(self, totem: Totem, out: list[Effect], cmap: Cmap) -> None:
        self.powered_off: list[int] = []  #: the members that are being excluded because they are off
        self._totem, self._out, self._cmap = totem, out, cmap
        self._watched: Collection[int] = ()
        self._heard: dict[int, float] = {}  # when each member's last probe came, if it has ever sent one
        self._survey_pause, self._next_survey = _INTERVAL, 0.0
        self._sent_at = -_ANSWER_PAUSE
        self._token_seen = 0.0  # the last token before the present probes
        self._missed: dict[int, int] = {}  # by member, the number of probes since it was last heard
        self._askers: list[int] = []  # the members that have sent questions since that token
        self._silences: dict[int, Silence] = {}
        self._count = 0
        self._ring = 0  # the low bits of the installed ring's number
        totem.on_probe = self._receive

    # ----------------------------------------------------------------- inputs

    def watch(self, nodes: Collection[int]) -> None:
        """Take the ids of the nodes whose power state the local fencer can ask for."""
        self._watched = nodes
        self.resume()

    def resume(self) -> None:
        """Start watching if that has become useful, as after a change of the timeouts."""
        if self._is_useful():
            self._out.append(SetTimer(TIMER, _INTERVAL))

    def handle_ring(self, carried_over: Collection[int]) -> None:
        """Handle a new ring, given the members that were also in the previous one."""
        self._heard = {node: when for node, when in self._heard.items() if node in carried_over}
        self._survey_pause, self._next_survey = _INTERVAL, 0.0
        self._ring = self._totem.ring_id.seq & _RING_BITS
        self.powered_off.clear()
        self._reset()
        self.resume()

    def handle_power_off(self, numbers: Collection[int], now: float) -> None:
        """Exclude the nodes of these silences, unless they have been heard since."""
        if self._token_seen != self._totem.token_seen or not self._is_useful():
            return
        for node, silence in self._silences.items():
            if silence.number in numbers and node in self._watched and node not in self.powered_off:
                self._send(_Probe.OFF, node)
                self.powered_off.append(node)
        self._exclude(now)

    def timer(self, now: float) -> None:
        """Probe the members while no token comes, and publish those that do not answer."""
        totem, is_useful = self._totem, self._is_useful()
        if self._token_seen != totem.token_seen or not is_useful:
            self._reset()
        if not is_useful:
            return
        peers = self._list_peers()
        all_alive_at = max(totem.token_seen, min(self._heard.get(node, 0.0) for node in peers))
        wait = all_alive_at + _PAUSE * max(1.0, len(totem.memb_list) / _SMALL_RING) - now
        if any(node not in self._heard for node in peers):
            wait = self._survey(now)
        elif wait >= _INTERVAL / 100:
            self._reset()
        else:
            self._find_silences(now)
            self._exclude(now)
            self._ask(now)
            wait = _INTERVAL
        self._out.append(SetTimer(TIMER, wait))

    def _receive(self, sender: int, code: int, now: float) -> None:
        totem = self._totem
        if sender == totem.me or sender not in totem.config.members:
            return
        kind, subject, ring = code & 0xFF, (code >> 8) & 0xFFFFFFFF, code >> 40
        if sender in totem.memb_list:
            self._heard[sender] = now
        if sender in self._missed:
            self._missed[sender] = 0
        if self._silences.pop(sender, None):
            self._publish()
        if kind == _Probe.QUESTION:
            if sender not in self._askers:
                self._askers.append(sender)
            if not 0 <= now - self._sent_at < _ANSWER_PAUSE:
                self._sent_at = now
                self._send(_Probe.ANSWER)
        elif kind == _Probe.OFF and ring == self._ring:  # the sender's join may have overtaken this
            is_in_ring = sender in totem.memb_list and subject in self._list_peers()
            if is_in_ring and subject not in self.powered_off:
                self.powered_off.append(subject)
                self._exclude(now)

    # -------------------------------------------------------------- internals

    def _list_peers(self) -> list[int]:
        return [node for node in self._totem.memb_list if node != self._totem.me]

    def _is_useful(self) -> bool:
        """Return whether a peer is watched, and the timeouts would not exclude it about as soon."""
        is_slow = not self._totem.config.allows_early_exclusion
        return is_slow and any(node in self._watched for node in self._list_peers())

    def _reset(self) -> None:
        self._token_seen = self._totem.token_seen
        self._missed.clear()
        self._askers.clear()
        if self._silences:
            self._silences.clear()
            self._publish()

    def _exclude(self, now: float) -> None:
        """Form a membership without the nodes that are off. The timer repeats this if a ring is being installed."""
        for node in self.powered_off:
            self._totem.exclude_powered_off(node, now)

    def _survey(self, now: float) -> float:
        """Ask which members answer probes, less and less often. Return the seconds until the next look."""
        if now < self._next_survey:
            return self._next_survey - now + _INTERVAL / 100
        self._ask(now)
        pause, self._survey_pause = self._survey_pause, min(2 * self._survey_pause, _LONGEST_SURVEY_PAUSE)
        self._next_survey = now + pause
        return pause

    def _find_silences(self, now: float) -> None:
        """Publish the watched members that have missed enough probes, and count the next probe."""
        totem, peers = self._totem, self._list_peers()
        silent = [node for node in peers if self._missed.get(node, 0) >= _MISSED_PROBES]
        rank = sum(node < totem.me and node not in silent for node in self._askers)
        # A minority would gain no quorum, and is probably itself cut off.
        may_ask = 2 * len(silent) <= len(totem.memb_list) and rank < _MOST_ASKERS
        seconds_left = totem.token_seen + totem.config.token + totem.config.consensus - now
        for node in silent if may_ask else ():
            is_due = self._missed[node] >= _MISSED_PROBES + rank * _STAGGER
            if is_due and node in self._watched and node not in self._silences:
                self._count += 1
                self._silences[node] = Silence(self._count, node, round(seconds_left, 3))
                self._publish()
        self._missed = {node: self._missed.get(node, 0) + 1 for node in peers}

    def _ask(self, now: float) -> None:
        self._sent_at = now
        self._send(_Probe.QUESTION)

    def _send(self, kind: _Probe, subject: int = 0) -> None:
        code = kind | subject << 8 | self._ring << 40
        self._out.append(SendPacket(0, HoldCancel(self._totem.me, RingId(0, code)).encode()))

    def _publish(self) -> None:
        if self._silences:
            self._cmap.put_text(SILENT_KEY, encode_silences(self._silences.values()))
        else:
            self._cmap.drop(SILENT_KEY)
