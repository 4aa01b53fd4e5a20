"""Decides what one PostgreSQL instance does: its agent's actions, and the steps between them. No I/O.

The caller runs one action or step at a time, and may cancel any of them. docs/internals/postgresql.md gives the rules.
"""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from enum import StrEnum

from hashell.model.election import NEEDS_REBUILD, REBUILD, RESTART, Lead, Position, Record, Standing
from hashell.ra.postgresql.interfaces import Cluster, Facts, Mode, Server, StepError, View
from hashell.ra.postgresql.standby_list import StandbyList

#: Seconds between two steps: at rest, while something is under way, and while clients wait for this node's server.
IDLE, BUSY, URGENT = 0.5, 0.1, 0.01
#: Seconds for which steps stay urgent after a change of the record.
_URGENT_SECONDS = 2.0
#: Seconds between two attempts to start a standby, and to copy the database.
_START_PAUSE, _COPY_PAUSE = 5.0, 30.0
#: Seconds within which a second crash of the primary leads to a failover.
_CRASH_WINDOW = 60.0
#: Seconds for which a node waits for a peer's next step: an answer, its removal from the list, or a successor.
_PEER_SECONDS = 2.0
#: Seconds for which an election or the transfer of the missing log may make no progress.
_ELECTION_SECONDS = 15.0


class Role(StrEnum):
    """What the cluster has ordered, whatever the server does."""

    STOPPED = "stopped"
    STANDBY = "standby"
    PRIMARY = "primary"


class Instance:
    """The instance on one node."""

    def __init__(self, node: str, address: Standing, server: Server, cluster: Cluster) -> None:
        self.node, self.address = node, address
        self.role = Role.STOPPED
        self.standing = address
        self.failure = ""  #: why the cluster must recover this instance
        self.incident = ""  #: a crash of the primary; the caller reports and clears this
        self._server, self._cluster = server, cluster
        self._list = StandbyList(server, cluster)
        self._timeline = 0  # of this primary
        self._following = 0  # the timeline of the primary that this standby may receive from
        self._final: Position | None = None  # where the log of this cleanly stopped primary ends
        self._progress = 0, 0.0  # this standby's offset, and when it last advanced or was streaming
        self._restarted_for = 0  # the timeline for which it was restarted because it made no progress
        self._is_replayed = False  # it has found the end of its log since its start
        self._is_candidate = False
        self._is_restarting = False  # this primary has not answered since an ordered restart
        self._has_lost = False  # it could not get the log of a more advanced standby
        self._lineage = self._verb = self._token = self._done = self._error = ""
        self._record: Record | None = None
        self._is_committed = False  # a commit has confirmed that record since it appeared
        self._mode, self._is_placed = Mode.STOPPED, False  # in the last step; it had a promotion score or a primary
        self._changed_at = self._ordered_at = self._crashed_at = self._start_at = self._copy_at = -float("inf")

    @property
    def is_needed(self) -> bool:
        """Whether steps are still due. A stopped primary answers the election of its successor."""
        return self.role is not Role.STOPPED or self._final is not None

    # Actions

    async def start(self) -> None:
        """Become a standby. Wait briefly for its promotion score, so that the next transition can promote it.

        A long recovery or a copy continues in the steps.
        """
        self.role, self._final, self._start_at, self._error = Role.STANDBY, None, -float("inf"), ""
        self._is_placed, latest = False, self._cluster.now() + _ELECTION_SECONDS
        deadline = self._cluster.now() + _PEER_SECONDS
        while self._cluster.now() < min(deadline, latest):
            await self.step()
            if self._is_placed:
                return
            if self._mode in (Mode.SILENT, Mode.STANDBY) and not self._is_replayed:
                deadline = self._cluster.now() + _PEER_SECONDS
            await self._cluster.wait(BUSY / 2)

    async def stop(self) -> None:
        """Stop the server. This fails only if a process survives."""
        if self.role is Role.PRIMARY:
            await self.demote()
        self.role = Role.STOPPED
        with suppress(StepError):
            await self._leave_list()
        await self._stop_server()
        self._verb, self.failure, self._has_lost = "", "", False
        with suppress(StepError):
            await self._publish_final()

    async def demote(self) -> None:
        """Stop the primary. Its restart as a standby waits for the election, so that it does not delay that."""
        if self.role is Role.PRIMARY:
            self._final = await self._server.stop(is_urgent=bool(self.failure))
            self._start_at = self._cluster.now() + (_PEER_SECONDS if self._final else 0.0)
        self.role, self.failure, self._timeline, self._following = Role.STANDBY, "", 0, 0
        self._changed_at, self.incident, self._is_restarting = self._cluster.now(), "", False
        if self._final and self._record:
            self.standing = self.address._replace(has_data=True, is_usable=True, done=self._done)
            self._answer(self._record, self._final)
            with suppress(StepError):
                await self._cluster.publish(self.standing, is_eligible=True)

    async def promote(self) -> None:
        """Hold an election, fetch what the most advanced replica has, and become the primary."""
        if self.role is Role.PRIMARY:
            return
        view = await self._cluster.read()
        if view.record is None or self.node not in view.record.members:
            raise StepError(f"{self.node} is not in the list of current replicas")
        former, standbys = view.record, await self._take_over(view, view.record)
        timeline, is_archived = former.timeline + 1, standbys is not None and view.peers[former.primary].is_archived
        if standbys is None:
            former = former._replace(ballot=self._cluster.make_token())
            await self._cluster.commit(view.record, former, is_patient=True)
            standbys, timeline = await self._elect(former)
        copies = min(view.copies, len(standbys))
        kept = min(former.copies, copies)
        system = (await self._observe()).system
        listed = former.members - {self.node} if kept else frozenset()
        record = Record(self.node, listed, kept, timeline, former.lineage, system)
        await self._join_lineage(record)
        await self._cluster.commit(former, record, is_patient=True)
        self._list = StandbyList(self._server, self._cluster)
        self._cluster.inform(
            f"elected for timeline {timeline}, with the standbys: {' '.join(sorted(standbys)) or 'none'}"
        )
        self.role, self._timeline, self._has_lost, self._final = Role.PRIMARY, timeline, False, None
        await self._server.promote(timeline, standbys, copies, is_archived=is_archived)
        facts = await self._server.observe()
        if facts.mode is Mode.PRIMARY:  # otherwise the end of the log is unknown, and the list asks for it again
            self._list.begin(standbys, copies, facts.flushed)
        self.standing = self.address._replace(has_data=True, is_usable=True, lead=facts.lead, done=self._done)
        with suppress(StepError):
            await self._cluster.publish(self.standing, is_eligible=True)

    async def _take_over(self, view: View, record: Record) -> set[str] | None:
        """Return the new standbys if the primary has stopped cleanly, and this node has all its log. Else return None.

        That needs no ballot: only a change of the record could let the former primary write again.
        """
        former = view.peers.get(record.primary)
        final = former.end if former and former.is_final and not record.ballot else None
        if not final or not final.timeline == record.timeline == self._following:
            return None
        await self._detach()
        if not (own := await self._server.read_end()) or own.position[:2] < final[:2]:
            return None
        staying = {node: each for node, each in view.peers.items() if node in record.members and not each.is_leaving}
        return {node for node, each in staying.items() if node == record.primary or each.following == record.timeline}

    async def _elect(self, ballot: Record) -> tuple[set[str], int]:
        """Get the log of the most advanced member, and return the new standbys and the new timeline."""
        self._start_at = -float("inf")
        try:
            self._is_candidate = True  # its score must not lapse, or the next transition might demote it again
            voters = await self._collect_votes(ballot)
        finally:
            self._is_candidate = False
        ends = {node: standing.end for node, standing in voters.items() if standing.end}
        best = max(_select_sources(ballot, voters), key=lambda node: ends[node][:2])
        if ends[best][:2] > ends[self.node][:2]:
            self._has_lost = True
            await self._fetch(best, voters[best], ends[self.node], ends[best])
        # A standby that is ahead of the fork must not confirm commits, because its offsets mean other data.
        standbys = {node for node in ends if not voters[node].is_leaving and ends[node].leads_to(ends[best])}
        return standbys - {self.node}, max(ballot.timeline, *(end.timeline for end in ends.values())) + 1

    async def _collect_votes(self, ballot: Record) -> Mapping[str, Standing]:
        """Wait until this node and enough other members have stopped receiving, and return their answers."""
        began, may_be_stalled = self._cluster.now(), True
        while True:
            await self.step()
            view, waited = await self._cluster.read(), self._cluster.now() - began
            if ballot != view.record or ballot != self._record:
                raise StepError("another election has begun")
            present = {n: each for n, each in {**view.peers, self.node: self.standing}.items() if n in ballot.members}
            voters = {node: each for node, each in present.items() if each.ballot == ballot.ballot and each.end}
            # The others can then confirm commits at once, and a damaged disk cannot decide alone.
            is_complete = waited > _PEER_SECONDS or all(n in voters or not s.is_usable for n, s in present.items())
            is_ready = self.node in voters and not self._final  # a demoted server answers before it runs again
            if is_ready and ballot.is_decisive(voters) and is_complete:
                return voters
            if waited > _ELECTION_SECONDS and may_be_stalled:  # no answer arrives while the ring is stalled
                await self._cluster.commit(ballot, ballot, is_patient=True)
                began, may_be_stalled = self._cluster.now() - _ELECTION_SECONDS + _PEER_SECONDS, False
            elif waited > _ELECTION_SECONDS:
                missing = " and ".join(sorted(ballot.members - voters.keys()))
                raise StepError(f"the election needs an answer from {missing}, which may have the last commits")
            await self._cluster.wait(URGENT if waited < _PEER_SECONDS and not is_ready else BUSY)

    async def _fetch(self, node: str, source: Standing, own: Position, goal: Position) -> None:
        if source.is_leaving or not own.leads_to(goal):
            raise StepError(f"{node} has more recent data, which this node cannot get")
        self._cluster.inform(f"fetching the last log records from {node}")
        await self._server.follow(source._replace(lead=None))
        deadline = self._cluster.now() + _ELECTION_SECONDS
        while own[:2] < goal[:2]:
            if self._cluster.now() > deadline:
                raise StepError(f"{node} has more recent data, but does not send it")
            await self._cluster.wait(URGENT)
            if (end := await self._server.read_end()) and end.position[:2] > own[:2]:
                own, deadline = end.position, self._cluster.now() + _ELECTION_SECONDS
        await self._detach()

    async def _detach(self) -> None:
        """Stop receiving. The source could win a later election while this node stalls, and pass on its timeline."""
        self._following, self._is_committed = 0, False
        await self._server.follow(None)
        while not await self._server.is_detached():
            await self._cluster.wait(URGENT)

    async def _leave_list(self) -> None:
        """Let the primary stop counting on this standby first, so that no commit waits for it."""
        deadline = self._cluster.now() + _PEER_SECONDS
        await self._cluster.publish(self.standing._replace(is_leaving=True), is_eligible=False)
        while self._following and self._cluster.now() < deadline:
            view = await self._cluster.read()
            if not (view.record and view.has_quorum and self.node in view.record.standbys and _find_lead(view)):
                return
            await self._cluster.wait(BUSY)

    async def _stop_server(self) -> None:
        self._following, self._is_replayed = 0, False
        await self._server.stop(is_urgent=bool(self.failure))

    # Steps

    async def step(self) -> float:
        """Do what is due, publish the result, and return the seconds until the next step."""
        try:
            view = await self._cluster.read()
            if view.record != self._record:
                self._record, self._changed_at, self._is_committed = view.record, self._cluster.now(), False
            if self.role is Role.STOPPED:
                await self._publish_final()
                return BUSY if self._cluster.now() < self._changed_at + _URGENT_SECONDS else IDLE
            if not self._verb:
                self._verb, _, self._token = (await self._cluster.take_order()).partition(" ")
                self._ordered_at = self._cluster.now()
            facts = await self._observe()
            self.standing = self.address._replace(has_data=bool(facts.system), done=self._done, note=facts.note)
            try:
                await (self._lead(view, facts) if self.role is Role.PRIMARY else self._follow(view, facts))
            except StepError as error:
                self._note(str(error))
            self.standing = self.standing._replace(following=self._following)
            is_eligible, self._mode = self._is_eligible(view, facts), facts.mode
            await self._cluster.publish(self.standing, is_eligible=is_eligible)
            self._is_placed = is_eligible or bool(_find_lead(view))
        except StepError as error:
            self._note(str(error))
            return IDLE
        return self._choose_pause(facts)

    def _choose_pause(self, facts: Facts) -> float:
        """Return the seconds until the next step. Needless steps would slow down the servers that clients wait for."""
        is_recent = self._cluster.now() < self._changed_at + _URGENT_SECONDS
        if is_recent and facts.mode is Mode.STANDBY and not (self._following or self.standing.end):
            return URGENT
        if is_recent and facts.mode is Mode.SILENT:
            return BUSY / 3
        is_settled = bool(self.standing.lead and self._list.is_settled) or bool(self._following and facts.is_streaming)
        return BUSY if facts.mode is Mode.SILENT or self._verb or (is_recent and not is_settled) else IDLE

    async def _observe(self) -> Facts:
        try:
            facts = await self._server.observe()
        except StepError as error:
            if self.role is Role.STANDBY:  # a primary's monitor decides on it
                self.standing = self.address._replace(has_data=True, done=self._done, note=str(error))
                await self._cluster.publish(self.standing, is_eligible=False)
            raise
        self._lineage = facts.lineage
        return facts

    def _note(self, text: str) -> None:
        self.standing = self.standing._replace(note=text)

    def _finish_order(self) -> None:
        self._verb, self._done = "", self._token

    async def _publish_final(self) -> None:
        record, standing = self._record, None
        if record and record.primary == self.node and self._final:
            standing = self.address._replace(has_data=True, is_usable=True, is_leaving=True)
            is_archived = self._server.is_archived
            standing = standing._replace(end=self._final, ballot=record.ballot, is_final=True, is_archived=is_archived)
        await self._cluster.publish(standing, is_eligible=False)
        self.standing, self._final = standing or self.address, self._final if standing else None

    def _is_eligible(self, view: View, facts: Facts) -> bool:
        """Return whether a promotion here would succeed, as far as this node knows."""
        record, own = view.record, self.standing
        if self.role is Role.PRIMARY or self._is_candidate:
            return not self.failure
        if record is None or self.node not in record.members or not own.is_usable or own.is_leaving:
            return False
        if _find_lead(view):
            return bool(self._following) and not facts.is_paused
        usable = {
            n: each for n, each in {**view.peers, self.node: own}.items() if each.is_usable and n in record.members
        }
        for source in _select_sources(record, usable).values():
            is_later = own.end and source.end and source.end[:2] > own.end[:2]
            if is_later and own.end and source.end and (self._has_lost or not own.end.leads_to(source.end)):
                return False
        return record.is_decisive(usable)

    # Steps of a primary

    async def _lead(self, view: View, facts: Facts) -> None:
        record = view.record
        if facts.lead:
            self._timeline = facts.lead.start.timeline
        # A lower timeline is no evidence, because this node's CIB can be an old copy for a moment.
        if record and self._timeline and (record.timeline, bool(record.ballot)) > (self._timeline, False):
            self.failure = self.failure or "the other nodes have begun an election"
        if self.failure:
            await self._server.stop(is_urgent=True)
        elif facts.mode is Mode.STOPPED and view.is_managed:
            await self._restart_crashed()
        elif facts.mode not in (Mode.PRIMARY, Mode.SILENT):
            self.failure = "the server is not running as the primary" if view.is_managed else ""
        elif self._verb == RESTART:
            self._finish_order()
            await self._server.stop()
            await self._server.start(as_primary=True)
            self._changed_at, self._is_restarting = self._cluster.now(), True
        else:
            self._is_restarting &= facts.mode is not Mode.PRIMARY
            self.standing = self.standing._replace(is_usable=True)
            if facts.lead:
                await self._serve_standbys(view, facts, facts.lead)

    async def _restart_crashed(self) -> None:
        """Restart a primary in place. That needs no election, because it keeps its timeline and its rule."""
        now = self._cluster.now()
        # Without a timeline, an earlier executor may have stopped it, and published its final position.
        if self._is_restarting or now < self._crashed_at + _CRASH_WINDOW or not self._timeline:
            # Without its score, it may be demoted before its monitor reports the failure.
            self.failure = self.incident = "the server has ended again, or does not start"
            return
        self._crashed_at = self._changed_at = now
        self.incident = "the server had ended, and was started again"
        await self._server.start(as_primary=True)
        self.standing = self.standing._replace(is_usable=True)

    async def _serve_standbys(self, view: View, facts: Facts, lead: Lead) -> None:
        self.standing = self.standing._replace(lead=lead)
        self._verb = ""  # a primary is never rebuilt
        record = view.record
        if record is None or record.timeline < self._timeline:  # deleted or restored, or the archive had that timeline
            lineage = facts.lineage.partition("/")[0] or self._cluster.make_token()
            renewed = Record(self.node, timeline=self._timeline, lineage=lineage, system=facts.system)
            if record:
                await self._cluster.commit(record, record)
            await self._cluster.commit(record, renewed)
            await self._join_lineage(renewed)
        elif record.primary != self.node:
            self.failure = f"the record names {record.primary} as the primary"
        else:
            try:
                await self._server.keep_slots(view.nodes, view.peers.keys(), None)
            except StepError as error:
                self._note(f"it cannot keep the log for its standbys: {error}")
            await self._list.maintain(view, record, facts)
            # The promotion's own checkpoint takes minutes, for which a crash would cost a long recovery.
            is_due = self._list.is_settled and self._cluster.now() > self._changed_at + _URGENT_SECONDS
            if not lead.is_rewindable and (is_due or any(each.is_diverged for each in view.peers.values())):
                await self._server.checkpoint()

    # Steps of a standby

    async def _follow(self, view: View, facts: Facts) -> None:
        record, leader = view.record, _find_lead(view)
        if facts.mode is Mode.PRIMARY:
            await self._server.set_lineage("")  # it may have taken writes, which must not be rewound
            if view.is_managed:
                await self._stop_server()
            raise StepError("it was promoted outside the cluster")
        if record is None:
            await self._claim(view, facts)
            return
        if self._following and (record.timeline, bool(record.ballot)) > (self._following, False):
            self._following = 0
        if facts.mode is Mode.REPAIRING:
            return
        if self._verb == REBUILD and not leader and self.node in record.members:
            self._verb = ""  # the election needs this data
        if self._verb == REBUILD or facts.mode is Mode.EMPTY:
            await self._copy(view, is_precious=self._verb == REBUILD)
        elif record.system not in ("", facts.system) and facts.system:
            raise StepError(f"its data directory has another database, {NEEDS_REBUILD}")
        elif facts.mode is Mode.REWOUND:
            await self._complete_rewind(view, facts)
        elif facts.mode is Mode.STOPPED:
            await self._start_standby(view, record, facts)
        elif facts.mode is Mode.SILENT:
            self._note(facts.note or "its server is starting, or does not answer")
            self.standing = self.standing._replace(is_usable=self._final is not None)
            self._answer(record, self._final)
        elif self._verb == RESTART or (facts.needs_restart and view.is_managed):
            await self._restart_standby(view, record)
        elif not self._following:
            await self._attach(view, record, facts)
        else:
            self.standing = self.standing._replace(is_usable=True)
            if leader and leader.lead and leader.lead.start.timeline == self._following:
                await self._keep_following(view, facts, leader, leader.lead)

    async def _keep_following(self, view: View, facts: Facts, leader: Standing, lead: Lead) -> None:
        await self._server.follow(leader)
        now = self._cluster.now()
        if facts.is_streaming or self._progress[0] != facts.flushed:
            self._progress = facts.flushed, now
        if not facts.is_streaming and facts.flushed < lead.oldest:
            await self._copy(view, is_precious=False)
        elif now > self._progress[1] + _ELECTION_SECONDS and view.is_managed and self._restarted_for != self._following:
            # Its replay may aim at the timeline of a failed primary, which only a restart gives up. But a dead leader
            # keeps its standing for a token timeout, and the election then needs this server.
            self._progress = facts.flushed, now
            if await self._server.can_reach(leader):
                self._restarted_for, self._start_at = self._following, -float("inf")
                await self._stop_server()
        else:
            await self._server.keep_slots(view.nodes, view.peers.keys(), lead)

    async def _claim(self, view: View, facts: Facts) -> None:
        """Write the first record, if this node has the only database, and no cluster has used that."""
        is_complete = view.nodes - {self.node} <= view.peers.keys()
        if facts.is_original and is_complete and not any(each.has_data for each in view.peers.values()):
            token = self._cluster.make_token()
            await self._cluster.commit(None, Record(self.node, lineage=token, system=facts.system, ballot=token))
        else:
            raise StepError("no record names the node with the current data")

    def _answer(self, record: Record, end: Position | None) -> None:
        self.standing = self.standing._replace(end=end, ballot=record.ballot if end else "")
        is_final = end is not None and end is self._final
        self.standing = self.standing._replace(is_final=is_final, is_archived=is_final and self._server.is_archived)

    async def _start_standby(self, view: View, record: Record, facts: Facts) -> None:
        self._following, self._is_replayed, self._is_committed, now = 0, False, False, self._cluster.now()
        if self._final:
            self.standing = self.standing._replace(is_usable=True)
            self._answer(record, self._final)
            await self._cluster.publish(self.standing, is_eligible=self._is_eligible(view, facts))
        # With enough other standbys, the restart would only compete with the promotion.
        is_needed = record.ballot or (record.primary != self.node and len(record.standbys) <= record.copies)
        is_awaited = self._final is not None and is_needed and not self._error
        if view.is_managed and (is_awaited or now >= self._start_at):
            if self._error:
                self._final = None
            self._start_at, self._changed_at, self._error = now + _START_PAUSE, now, "its server does not start"
            await self._server.start()
        elif self._error or not view.is_managed:
            self._final = None
            raise StepError(facts.note or self._error or "its server has stopped")

    async def _restart_standby(self, view: View, record: Record) -> None:
        self.standing = self.standing._replace(is_usable=True, is_leaving=True)
        is_counted = self.node in record.standbys and _find_lead(view)
        if not (self._verb and is_counted and self._cluster.now() < self._ordered_at + _PEER_SECONDS):
            await self._stop_server()
            self._start_at = -float("inf")
            if self._verb:
                self._finish_order()

    async def _attach(self, view: View, record: Record, facts: Facts) -> None:
        """Answer an election, and afterwards follow its winner, or rewind."""
        self._error = ""
        self.standing = self.standing._replace(is_usable=self._is_replayed or self._final is not None)
        await self._server.follow(None)
        end = await self._server.read_end() if await self._server.is_detached() else None
        if end:
            self._is_replayed, self._final = True, None
            self.standing = self.standing._replace(is_usable=True)
        self._answer(record, end.position if end else self._final)
        if end is None:
            self._note("" if self._is_replayed else "it is replaying its log")
        elif not (leader := _find_lead(view)) or not leader.lead:
            if not record.ballot and record.primary != self.node and record.primary in view.peers:
                await self._confirm(record)  # while the promotion is still running
        elif not _is_in_lineage(facts, record, end.position) and end.position.timeline >= record.timeline:
            await self._await_rebuild(record, facts)  # the primary may have taken the number of its timeline again
        elif end.position.leads_to(leader.lead.start):
            await self._confirm(record)
            await self._join_lineage(record)
            self._answer(record, None)
            self._following, self._has_lost, self._progress = record.timeline, False, (0, 0.0)
            await self._server.follow(leader)
        elif not view.is_managed:
            self._note("its data has diverged from the primary's")
        elif not end.is_exact:
            await self._stop_server()  # a restart finds the end of the last whole record
            self._start_at = -float("inf")
        elif not _is_in_lineage(facts, record, end.position) or end.position.timeline >= record.timeline:
            await self._await_rebuild(record, facts)
        else:
            self.standing = self.standing._replace(is_diverged=True, note="it is about to be rewound")
            if leader.lead.is_rewindable and self.node not in record.members:
                self._start_at = -float("inf")
                await self._stop_server()
                await self._cluster.commit(record, record)
                self._cluster.inform(f"rewinding from {record.primary}")
                await self._server.rewind(leader, record.timeline)

    async def _confirm(self, record: Record) -> None:
        """Check that the record is committed. An outdated CIB could name a former primary, which must get no reply."""
        if not self._is_committed:
            await self._cluster.commit(record, record)
            self._is_committed = True

    async def _await_rebuild(self, record: Record, facts: Facts) -> None:
        if facts.lineage:
            await self._cluster.commit(record, record)  # an outdated CIB must not cost a rebuild
            await self._server.set_lineage("")
        raise StepError(f"it may have commits that the primary lacks, {NEEDS_REBUILD}")

    async def _join_lineage(self, record: Record) -> None:
        """Note from which timeline this node's data belongs to a lineage, because older data can be mounted later."""
        if not self._lineage.startswith(f"{record.lineage}/"):
            await self._server.set_lineage(_format_lineage(record))

    async def _complete_rewind(self, view: View, facts: Facts) -> None:
        """Let a rewound server replay the log of its source. With any other, it might never become consistent."""
        leader = _find_lead(view)
        self._note("it is replaying the primary's log after a rewind")
        if not (leader and leader.lead and view.is_managed):
            return
        if leader.lead.start.timeline != facts.rewound_for or facts.flushed < leader.lead.oldest:
            await self._copy(view, is_precious=False)
        else:
            await self._server.follow(leader)
            await self._server.start()
            self._changed_at = self._cluster.now()

    async def _copy(self, view: View, *, is_precious: bool) -> None:
        record, leader = view.record, _find_lead(view)
        self.standing = self.standing._replace(is_leaving=True)
        if not (record and leader):
            raise StepError("it needs a copy of the database, and waits for a primary")
        is_due = is_precious or (view.is_managed and self._cluster.now() >= self._copy_at)
        if self.node in record.members or not is_due:
            self._note(self.standing.note or "it needs a copy of the database")
            return
        await self._stop_server()  # first, so that it confirms nothing after the commit has shown it to be unlisted
        await self._cluster.commit(record, record)
        self._copy_at, self._start_at, self._error = self._cluster.now() + _COPY_PAUSE, -float("inf"), ""
        self._final = None
        self._cluster.inform(f"copying the database from {record.primary}")
        try:
            # It gets its lineage at once, because it may need a rewind before it has ever followed a primary.
            await self._server.copy(leader, _format_lineage(record), is_precious=is_precious)
        finally:
            if is_precious:
                self._finish_order()


def _find_lead(view: View) -> Standing | None:
    """Return the standing of the recorded primary, if that is running on the recorded timeline."""
    record = view.record
    leader = view.peers.get(record.primary) if record and not record.ballot else None
    return leader if record and leader and leader.lead and leader.lead.start.timeline == record.timeline else None


def _select_sources(record: Record, voters: Mapping[str, Standing]) -> Mapping[str, Standing]:
    """Return the voters whose log the winner must have. A stopped one cannot send it, so it counts only if needed."""
    serving = {node: each for node, each in voters.items() if not each.is_leaving}
    return serving if record.is_decisive(serving) else voters


def _format_lineage(record: Record) -> str:
    return f"{record.lineage}/{record.timeline}"


def _is_in_lineage(facts: Facts, record: Record, end: Position) -> bool:
    """Return whether every commit that a node's data may have acknowledged is covered by the record."""
    lineage, _, since = facts.lineage.partition("/")
    return lineage == record.lineage and since.isdecimal() and end.timeline >= int(since)
