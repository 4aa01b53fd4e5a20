"""A real PostgreSQL instance behind the interface that the agent's core uses."""

from __future__ import annotations

import asyncio
import base64
import hashlib
import hmac
import re
import time
from collections.abc import Callable, Collection
from contextlib import suppress
from typing import Any

from hashell.model.election import REFUSAL, Lead, Position, Standing
from hashell.model.workloads.postgresql_settings import LIMITS, REPLICATOR, Settings
from hashell.ra.postgresql import repair
from hashell.ra.postgresql.archive import Archive, read_offset
from hashell.ra.postgresql.files import Configuration, Memory
from hashell.ra.postgresql.interfaces import End, Facts, Mode, StepError
from hashell.ra.postgresql.postmaster import Postmaster
from hashell.ra.postgresql.programs import SECONDS, Programs
from hashell.ra.postgresql.slots import ARCHIVE_SLOT, SLOT_PREFIX, name_slot, plan_calls

#: The rule of a standby, so that one that is promoted by hand acknowledges nothing.
_NOBODY = '"hashell nobody"'
_IDENTIFIER = "Database system identifier"
#: Seconds that a stop between the actions may take, and for which a step waits for a checkpoint.
STOP_SECONDS, _CHECKPOINT_SECONDS = 1200.0, 1.0
#: Seconds and looks for which a primary may fail to flush its log.
_STALL_SECONDS, _STALL_LOOKS = 30.0, 5
#: Seconds after which a setting that differs from the agent's file has been overridden.
_RELOAD_SECONDS = 1.0
#: Seconds for which a cleanly stopped primary is not inspected again.
_SWITCHOVER_SECONDS = 2.0
_STATE = f"""SELECT to_json(state) FROM (SELECT standby,
  CASE WHEN standby THEN pg_is_wal_replay_paused() END AS is_paused,
  CASE WHEN standby THEN pg_last_wal_receive_lsn() ELSE pg_current_wal_flush_lsn() END - '0/0' AS flushed,
  pg_last_wal_replay_lsn() - '0/0' AS replayed,
  CASE WHEN NOT standby THEN pg_walfile_name(pg_current_wal_insert_lsn()) END AS segment,
  (SELECT to_json(r) FROM (SELECT pid, status FROM pg_stat_get_wal_receiver() WHERE pid IS NOT NULL) r) AS receiver,
  (SELECT wait_event FROM pg_stat_get_activity(NULL) WHERE standby AND backend_type = 'startup') AS wait,
  (SELECT json_object_agg(application_name, flush_lsn - '0/0') FROM pg_stat_get_wal_senders() s
    JOIN pg_stat_get_activity(NULL) USING (pid) JOIN pg_get_replication_slots() ON active_pid = pid
    WHERE s.state = 'streaming' AND flush_lsn IS NOT NULL AND starts_with(slot_name, '{SLOT_PREFIX}')) AS senders,
  (SELECT json_object_agg(slot_name, json_build_array(restart_lsn - '0/0', active)) FROM pg_get_replication_slots()
    WHERE starts_with(slot_name, '{SLOT_PREFIX}') AND slot_type = 'physical') AS slots,
  EXISTS (SELECT FROM pg_stat_get_activity(NULL)
    WHERE NOT standby AND wait_event ~* '^wal(sync|write)$') AS is_flushing,
  current_setting('archive_mode') = 'on' AS is_archiving,
  json_build_object('synchronous_standby_names', current_setting('synchronous_standby_names'),
    'primary_conninfo', current_setting('primary_conninfo')) AS settings
  FROM pg_is_in_recovery() AS standby) state"""
# Recycled segments have names in the future, so the lowest name is the oldest.
_LOG = """SELECT json_build_array((SELECT min(substr(name, 9)) FROM pg_ls_waldir() WHERE name ~ '^[0-9A-F]{24}$'),
  (pg_control_checkpoint()).timeline_id)"""
# The standbys get up to a second to finish the segment and create the next one, while clients are still served.
_SWITCH_SEGMENT = f"""SELECT pg_switch_wal(); SELECT pg_logical_emit_message(true, 'hashell', '');
DO $$ DECLARE goal pg_lsn; BEGIN
goal := pg_current_wal_flush_lsn();
FOR attempt IN 1..100 LOOP
  EXIT WHEN NOT EXISTS (SELECT FROM pg_stat_get_wal_senders() JOIN pg_get_replication_slots() ON active_pid = pid
    WHERE starts_with(slot_name, '{SLOT_PREFIX}') AND flush_lsn < goal);
  PERFORM pg_sleep(0.01);
END LOOP; END $$; SELECT 0"""
_LIMITS = f"SELECT json_object_agg(name, setting::int) FROM pg_settings WHERE name = ANY ('{{{','.join(LIMITS)}}}')"
_RULE_ERRORS = """SELECT to_json(ARRAY(SELECT 'an access rule is invalid: ' || error FROM pg_hba_file_rules
  WHERE error IS NOT NULL UNION ALL SELECT 'a user map is invalid: ' || error FROM pg_ident_file_mappings
  WHERE error IS NOT NULL))"""
_FUNCTIONS = """pg_ls_dir(text, boolean, boolean), pg_stat_file(text, boolean), pg_read_binary_file(text),
  pg_read_binary_file(text, bigint, bigint, boolean)"""
_ROLE = f"""DO $$ BEGIN
  IF NOT EXISTS (SELECT FROM pg_authid WHERE rolname = '{REPLICATOR}') THEN CREATE ROLE {REPLICATOR}; END IF;
  IF NOT EXISTS (SELECT FROM pg_authid WHERE rolname = '{REPLICATOR}' AND rolcanlogin AND rolreplication
      AND rolpassword = '{{verifier}}' AND has_database_privilege(oid, 'postgres', 'CONNECT')) THEN
    ALTER ROLE {REPLICATOR} LOGIN REPLICATION PASSWORD '{{verifier}}';
    GRANT pg_read_all_stats TO {REPLICATOR};
    GRANT CONNECT ON DATABASE postgres TO {REPLICATOR};
    GRANT EXECUTE ON FUNCTION {_FUNCTIONS} TO {REPLICATOR};
  END IF;
END $$"""


class LocalServer:
    """The caller keeps `settings`, `password` and `stop_seconds` up to date."""

    def __init__(self, node: str, programs: Programs, postmaster: Postmaster, memory: Memory) -> None:
        self._node, self._programs, self._postmaster, self._memory = node, programs, postmaster, memory
        self._files, self._repair = Configuration(programs), repair.Repair(programs, memory)
        self._archive = Archive(programs, postmaster)
        self.settings, self.password, self.stop_seconds = Settings({}, (), ()), "", STOP_SECONDS
        self.on_promotion: Callable[[], None] = lambda: None  #: called before the server can become a primary
        self.refusal = ""  #: why the server does not have the configured settings
        self.is_archived = False
        self._row: dict[str, Any] = {}
        self._loaded: Settings | None = None  # what the running server has been offered
        self._starting: Settings | None = None  # those of a start that has not succeeded yet
        self._failed: Settings | None = None  # those with which the last start has failed
        self._stored_password = self._role_password = self._error = ""
        self._rule: str | None = None  # the synchronous_standby_names that all processes are known to have
        self._named: set[str] = set()  # the standbys in any rule since then
        self._checkpoints: dict[str, asyncio.Task[str]] = {}  # by purpose
        self._stall = 0, 0.0, 0  # an offset that the primary tries to flush beyond, since when, and in how many looks
        self._reloaded_at = self._stopped_at = -float("inf")
        self._is_detached = False
        self._end: tuple[object, End] | None = None
        self._forks: dict[int, tuple[tuple[int, int], ...]] = {}

    @property
    def is_foreign(self) -> bool:
        """Whether a server runs that the agent has not started, and therefore cannot configure."""
        return self._postmaster.is_running and not self._postmaster.has_option(f"--config_file={self._files.path}")

    @property
    def is_stalled(self) -> bool:
        """Whether a primary has long been unable to write its log, as on a hung disk."""
        _, since, looks = self._stall
        return looks >= _STALL_LOOKS and time.monotonic() > since + _STALL_SECONDS

    async def close(self) -> None:
        self._forget()
        await self._repair.cancel()

    # Observation

    async def observe(self) -> Facts:
        notes = self._memory.notes
        if self._stored_password != self.password:
            self._files.set_password(self.password)
            self._stored_password = self.password
        if self._repair.is_running:
            return Facts(Mode.REPAIRING, note=self._repair.describe())
        if notes.phase not in ("", repair.MOVING) and not self._postmaster.is_running:
            await self._postmaster.inspect()
            control = self._postmaster.control
            is_other = "is a copy" not in control if notes.phase == repair.COPYING else "has run elsewhere" in control
            if is_other and _IDENTIFIER in control:
                notes = notes._replace(phase="", lineage="")  # an administrator has put a database there
                await self._memory.store(notes)
        if notes.phase not in ("", repair.REWOUND):
            return Facts(Mode.EMPTY, note=self._repair.error)
        is_known = self._postmaster.is_running or time.monotonic() < self._stopped_at + _SWITCHOVER_SECONDS
        if not (is_known and self._postmaster.control.get(_IDENTIFIER)):
            await self._postmaster.inspect()
        facts = Facts(Mode.SILENT, self._postmaster.control.get(_IDENTIFIER, ""), notes.lineage)
        if not self._postmaster.is_running:
            return await self._observe_stopped(facts)
        if not self.is_foreign:  # otherwise, an administrator may be using the old data
            self._repair.watch_space()
        try:
            self._row = await self._programs.query(_STATE)
        except StepError:
            return self._add_rewind(facts)
        offset, since, looks = self._stall
        is_stuck = self._row["is_flushing"] and self._row["flushed"] == offset
        self._stall = (offset, since, looks + 1) if is_stuck else (self._row["flushed"], time.monotonic(), 0)
        await self._maintain()
        facts = await self._observe_running(facts._replace(note=self._repair.error))
        if facts.lead or facts.is_streaming:
            self._repair.expire_error()
        return facts

    def _add_rewind(self, facts: Facts) -> Facts:
        if self._memory.notes.phase != repair.REWOUND:
            return facts
        needed = _parse_lsn(self._postmaster.control.get("Minimum recovery ending location", "0/0"))
        return facts._replace(mode=Mode.REWOUND, flushed=needed, rewound_for=self._memory.notes.timeline)

    async def _observe_stopped(self, facts: Facts) -> Facts:
        notes, control = self._memory.notes, self._postmaster.control
        self._programs.disconnect()
        if self._starting is not None:
            self._starting, self._error = None, await self._postmaster.read_last_error()
            if notes.phase == repair.REWOUND:
                await self._memory.store(notes._replace(phase=repair.REWINDING))
        if not facts.system:
            return Facts(Mode.EMPTY, note=self._repair.error)
        is_original = not (notes.is_used or {"standby.signal", "backup_label"} & control.keys())
        note = self._error and f"its server does not start: {self._error}"
        return self._add_rewind(facts._replace(mode=Mode.STOPPED, is_original=is_original, note=note))

    async def _observe_running(self, facts: Facts) -> Facts:
        row = self._row
        if not row["standby"]:
            if self._role_password != self.password:
                try:
                    await self._programs.query(_ROLE.format(verifier=_build_verifier(self.password)))
                    self._role_password = self.password
                except StepError as error:  # The standbys that are connected must still be served.
                    facts = facts._replace(note=f"the role {REPLICATOR} cannot be updated: {error}")
            senders = {node: int(offset) for node, offset in (row["senders"] or {}).items()}
            return facts._replace(mode=Mode.PRIMARY, flushed=row["flushed"], senders=senders, lead=await self._lead())
        if row["is_paused"]:
            await self._postmaster.inspect()
            running = await self._programs.query(_LIMITS)
            facts = facts._replace(needs_restart=any(running[name] < least for name, least in self._floors().items()))
        is_streaming = bool(row["receiver"]) and row["receiver"]["status"] == "streaming"
        if self._repair.is_full:
            facts = facts._replace(note="the disk with its WAL is full")
        flushed = max(row["flushed"] or 0, row["replayed"] or 0)
        return facts._replace(mode=Mode.STANDBY, flushed=flushed, is_streaming=is_streaming, is_paused=row["is_paused"])

    async def _lead(self) -> Lead:
        timeline, size = int(self._row["segment"][:8], 16), self._segment_size
        oldest, checkpointed = await self._programs.query(_LOG)
        if oldest is None:
            raise StepError("its pg_wal has no segments")
        # Whole segments, so that the standing rarely changes.
        slots = {name: offset // size * size for name, (offset, _) in (self._row["slots"] or {}).items() if offset}
        if self._row["is_archiving"] and self._archive.start:  # the slot may have exceeded its limit
            slots[ARCHIVE_SLOT] = self._archive.start
        start = Position(timeline, 0, await self._read_forks(timeline))
        return Lead(start, read_offset(oldest, size), slots, checkpointed == timeline)

    @property
    def _segment_size(self) -> int:
        if not (size := self._postmaster.control.get("Bytes per WAL segment")):
            raise StepError("its control file cannot be read")
        return int(size)

    async def _read_forks(self, timeline: int) -> tuple[tuple[int, int], ...]:
        if timeline > 1 and timeline not in self._forks:
            text = await self._programs.query(f"SELECT to_json(pg_read_file('pg_wal/{timeline:08X}.history'))")
            lines = re.findall(r"^\s*(\d+)\s+(\w+/\w+)", text, re.MULTILINE)
            self._forks[timeline] = tuple((int(parent), _parse_lsn(end)) for parent, end in lines)
        return self._forks.get(timeline, ())

    # Settings

    async def _maintain(self) -> None:
        """Finish a start, and bring the running server's settings up to date."""
        notes, started, self._starting, self._error = self._memory.notes, self._starting, None, ""
        if notes.phase:
            await self._memory.store(notes._replace(phase="", timeline=0))
        if self.is_foreign:
            return
        if self._loaded != self.settings:
            await self._load(started)
        wanted = self._files.replication
        is_overridden = any(wanted.get(name, "") != value for name, value in self._row["settings"].items())
        if is_overridden and time.monotonic() > self._reloaded_at + _RELOAD_SECONDS:
            await self._postmaster.strip_overrides()
            self._reload()

    async def _load(self, started: Settings | None) -> None:
        """Reload the server with the configured settings if they are valid, or else keep the former ones."""
        settings, proven = self.settings, started or self._memory.notes.proven or self.settings
        self._write_files(settings)
        try:
            if settings != started:
                await self._programs.run(f"{self._programs.bindir}/postgres", "-C", "port", *self._files.list_options())
                if errors := await self._programs.query(_RULE_ERRORS):
                    raise StepError(errors[0])
        except StepError as error:
            self._write_files(self._loaded or proven)
            self.refusal = f"{REFUSAL} are not applied, because {error}"
        else:
            proven = settings._replace(conf=proven.conf)
            self.refusal = self.refusal if settings == self._failed else ""
            self._reload()
        self._loaded = settings
        with suppress(StepError):  # a full disk
            await self._memory.store(self._memory.notes._replace(proven=proven))

    def _write_files(self, settings: Settings, floors: dict[str, int] | None = None) -> None:
        raised = {name: least for name, least in (floors or {}).items() if least > _read_limit(settings, name)}
        # An absent standby may take a quarter of the space that was free at the start.
        blocks, size = map(int, self._postmaster.control.get("free", "").split() or (0, 0))
        defaults = {"max_slot_wal_keep_size": f"{min(max((blocks * size >> 20) // 4, 256), 1 << 20)}MB"}
        self._files.write(settings, defaults, {name: str(least) for name, least in raised.items()})

    def _floors(self) -> dict[str, int]:
        """Return the limits with which the primary has written the log that this server replays."""
        return {name: int(self._postmaster.control.get(f"{label} setting", 0)) for name, (_, label) in LIMITS.items()}

    def _reload(self) -> None:
        self._reloaded_at = time.monotonic()
        self._postmaster.reload()

    # Start and stop

    async def start(self, *, as_primary: bool = False) -> None:
        if self._postmaster.is_running:
            return
        await self._postmaster.inspect()
        if "recovery.signal" in self._postmaster.control:
            raise StepError("its data directory has recovery.signal, so a restore is unfinished")
        if "has run elsewhere" in self._postmaster.control:
            await self.set_lineage("")  # it may have taken writes, which must not be rewound
        with suppress(StepError):
            await self._memory.store(self._memory.notes._replace(is_used=True))
        if as_primary and "synchronous_standby_names" not in self._files.replication:
            raise StepError("the primary's rule for commits is unknown")
        if not as_primary:
            self._files.set_replication(synchronous_standby_names=_NOBODY)
            if self._memory.notes.phase != repair.REWOUND:
                self._files.set_replication(primary_conninfo="", primary_slot_name="")
        settings, proven = self.settings, self._memory.notes.proven
        self.refusal, self._failed = "", None
        await self._launch(settings, as_primary)
        if proven and proven != settings and not await self._postmaster.accepts_settings():
            self.refusal = f"the server has not started with {REFUSAL}: {await self._postmaster.read_last_error()}"
            self._failed = settings
            await self._launch(proven, as_primary)

    async def _launch(self, settings: Settings, as_primary: bool) -> None:
        self._write_files(settings, None if as_primary else self._floors())
        self._forget()
        self._starting, self._rule = settings, self._files.replication["synchronous_standby_names"]
        await self._postmaster.launch(self._files.list_options(), as_standby=not as_primary)

    def _forget(self) -> None:
        self._row, self._loaded, self._starting, self._end, self._forks = {}, None, None, None, {}
        self._is_detached, self._role_password, self._stall = False, "", (0, 0.0, 0)
        self._stopped_at = -float("inf")
        self._drop_checkpoints()
        self._archive.forget()
        self._programs.disconnect()

    async def stop(self, *, is_urgent: bool = False) -> Position | None:
        await self._repair.cancel()
        segment, forks = self._row.get("segment") if self._postmaster.is_running else None, self._forks
        with suppress(StepError):
            if not self._postmaster.is_running:
                await self._postmaster.inspect()
            elif segment and not is_urgent:
                # Both shorten the pause: the last checkpoint, and the segment that each standby receives again.
                await self._programs.query("CHECKPOINT", self.stop_seconds / 2)
                await self._programs.query(_SWITCH_SEGMENT)
        is_handed_over = self._archive.is_handed_over
        self._forget()
        await self._postmaster.stop(0.0 if is_urgent else self.stop_seconds / 2)
        with suppress(StepError):
            if segment and not is_urgent:
                await self._postmaster.inspect()
                control, timeline = self._postmaster.control, int(segment[:8], 16)
                if control.get("Database cluster state") == "shut down":
                    end = _parse_lsn(control["Latest checkpoint location"]) + 1  # every commit is before that record
                    self._stopped_at = time.monotonic()
                    self.is_archived = is_handed_over and "has files to archive" not in control
                    return Position(timeline, end, forks.get(timeline, ()))
        return None

    # Standby

    async def follow(self, source: Standing | None) -> None:
        conninfo = f"{self._programs.build_conninfo(source)} application_name={self._node}" if source else ""
        slot = name_slot(self._node) if source and source.lead else ""
        if source:
            self._is_detached = False
        if self._files.set_replication(primary_conninfo=conninfo, primary_slot_name=slot):
            self._reload()

    async def can_reach(self, peer: Standing) -> bool:
        with suppress(StepError):  # the clients may have taken all ordinary connections
            await self._programs.ask_peer(peer, "IDENTIFY_SYSTEM", SECONDS, "replication=true")
            return True
        return False

    async def is_detached(self) -> bool:
        if not self._is_detached and await self._has_no_receiver():
            await self._identify()  # the startup process has its signal after that, and reads it before it reconnects
            self._is_detached = await self._has_no_receiver()
        return self._is_detached

    async def _has_no_receiver(self) -> bool:
        row = self._row = await self._programs.query(_STATE)
        if row["settings"]["primary_conninfo"]:
            return False
        if row["receiver"]:  # the startup process would end it only after it has replayed everything
            self._postmaster.terminate(row["receiver"]["pid"])
        return not row["receiver"] and row["wait"] not in (None, "RecoveryWalStream")

    async def read_end(self) -> End | None:
        row = self._row = await self._programs.query(_STATE)
        # After a start, only the replay finds the end. The receiver starts no earlier, and knows it from then on.
        if not row["standby"] or (row["flushed"] is None and row["wait"] != "RecoveryRetrieveRetryInterval"):
            return None
        end = await self._identify()
        return end if end.position.offset >= (row["flushed"] or 0) else None  # the replay has yet to change timelines

    async def _identify(self) -> End:
        key = self._row["flushed"], self._row["replayed"], self._row["settings"]["primary_conninfo"]
        if self._end is None or self._end[0] != key:
            answer = await self._programs.ask_anew("IDENTIFY_SYSTEM", "dbname=postgres replication=database")
            _, timeline, offset, _ = answer.split("|")
            position = Position(int(timeline), _parse_lsn(offset), await self._read_forks(int(timeline)))
            self._end = key, End(position, position.offset <= (self._row["replayed"] or 0))
        return self._end[1]

    # Primary

    async def promote(self, timeline: int, standbys: Collection[str], copies: int, *, is_archived: bool) -> None:
        if is_archived:
            self._archive.inherit_nothing()
        rule = _format_rule(standbys, copies)
        if self._files.set_replication(synchronous_standby_names=rule, primary_conninfo="", primary_slot_name=""):
            self._reload()
        await self._postmaster.reserve_timelines(range((await self._identify()).position.timeline + 1, timeline))
        self.on_promotion()
        await self._programs.query("SELECT to_json(pg_promote(false))")
        self._rule = rule  # until the reload, the standby's rule lets no commit through
        while await self._programs.query("SELECT to_json(pg_is_in_recovery())"):
            await asyncio.sleep(0.005)

    async def require(self, standbys: Collection[str], copies: int) -> int:
        rule, former = _format_rule(standbys, copies), self._rule
        if rule != former:
            self._named.update(re.findall(r'"(.+?)"', self._files.replication.get("synchronous_standby_names", "")))
            self._rule = None
            if not rule:
                self._drop_checkpoints()
            if (
                self._files.set_replication(synchronous_standby_names=rule)
                or former is not None
                or not self._checkpoints
            ):
                self._reload()
            while await self._programs.ask_anew("SHOW synchronous_standby_names") != rule:
                if time.monotonic() > self._reloaded_at + _RELOAD_SECONDS:
                    raise StepError("synchronous_standby_names is overridden")
            if rule and not former:  # Commits begin to wait only when the checkpointer has read the rule.
                await self._await_checkpoint("rule")
            # A sender of a former standby might still release a commit, and a dead one keeps that node's slot.
            dropped = {name_slot(node) for node in self._named.difference(standbys)}
            senders = f"pg_replication_slots WHERE active AND slot_name = ANY ('{{{','.join(dropped)}}}')"
            await self._programs.query(f"SELECT count(pg_terminate_backend(active_pid, 1000)) FROM {senders}")
            self._rule, self._named = rule, set()
        return int(await self._programs.query("SELECT pg_current_wal_flush_lsn() - '0/0'"))

    async def keep_slots(self, nodes: Collection[str], wanted: Collection[str], lead: Lead | None) -> None:
        row, slots = self._row, self._row.get("slots") or {}
        # A standby keeps for a peer what the primary keeps, and for the primary what this node itself has confirmed.
        kept, own = lead.slots if lead else {}, name_slot(self._node)
        goals = {name: kept.get(name, kept.get(own, 0)) for name in sorted(map(name_slot, nodes)) if name != own}
        if start := await self._find_unarchived(lead, slots.get(ARCHIVE_SLOT, [None])[0]):
            goals[ARCHIVE_SLOT] = start
        end = row.get("replayed" if lead else "flushed") or 0
        for call in plan_calls(slots, goals, {*map(name_slot, wanted), ARCHIVE_SLOT}, end):
            await self._programs.query(f"SELECT count(*) FROM {call}")

    async def _find_unarchived(self, lead: Lead | None, slot: int | None) -> int | None:
        """Return the offset from which the archive may lack WAL, or None without one. A primary works to raise it."""
        if lead:
            self._archive.start = lead.slots.get(ARCHIVE_SLOT)
        elif self._row["is_archiving"]:
            timeline = int(self._row["segment"][:8], 16)
            end = Position(timeline, self._row["flushed"], await self._read_forks(timeline))
            await self._archive.maintain(end, slot, self._segment_size)
        else:
            self._archive.start = None
        return self._archive.start

    async def checkpoint(self) -> None:
        with suppress(StepError):
            await self._await_checkpoint("rewind")

    async def _await_checkpoint(self, purpose: str) -> None:
        """Begin a checkpoint or go on waiting for it. Raises StepError while it runs, which can be for minutes."""
        if purpose not in self._checkpoints:
            self._checkpoints[purpose] = asyncio.create_task(self._programs.ask_anew("CHECKPOINT", seconds=0))
        done, _ = await asyncio.wait([self._checkpoints[purpose]], timeout=_CHECKPOINT_SECONDS)
        if not done:
            raise StepError("its standbys count only after the running checkpoint")
        self._checkpoints.pop(purpose).result()

    def _drop_checkpoints(self) -> None:
        while self._checkpoints:
            if not (task := self._checkpoints.popitem()[1]).cancel():
                task.exception()

    # Data

    async def set_lineage(self, lineage: str) -> None:
        await self._memory.store(self._memory.notes._replace(lineage=lineage))

    async def rewind(self, source: Standing, timeline: int) -> None:
        self._postmaster.control = {}
        self._repair.rewind(source, timeline)

    async def copy(self, source: Standing, lineage: str, *, is_precious: bool) -> None:
        is_unknown = not self._memory.notes.phase and not self._postmaster.control.get(_IDENTIFIER)
        self._postmaster.control, self._error = {}, ""
        self._repair.copy(source, name_slot(self._node), lineage, is_precious=is_precious or is_unknown)


def _format_rule(standbys: Collection[str], copies: int) -> str:
    names = ", ".join(f'"{node}"' for node in sorted(standbys))
    return f"ANY {copies} ({names})" if copies else ""


def _parse_lsn(text: str) -> int:
    high, low = text.split("/")
    return int(high, 16) << 32 | int(low, 16)


def _read_limit(settings: Settings, name: str) -> int:
    return int(settings.conf.get(name, LIMITS[name][0]))


def _build_verifier(password: str) -> str:
    """Return a password's SCRAM verifier (RFC 7677). The salt is fixed, so that an unchanged one can be recognized."""
    salt = hashlib.sha256(password.encode()).digest()[:16]
    salted = hashlib.pbkdf2_hmac("sha256", password.encode(), salt, 4096)
    stored = hashlib.sha256(hmac.digest(salted, b"Client Key", "sha256")).digest()
    parts = (base64.b64encode(each).decode() for each in (salt, stored, hmac.digest(salted, b"Server Key", "sha256")))
    return "SCRAM-SHA-256$4096:{}${}:{}".format(*parts)
