"""The status and events that one user may see.

ACLs are applied to the CIB before anything is derived from it, so no result can mention a hidden object.
"""

from __future__ import annotations

import secrets
import threading
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cached_property

from lxml import etree

from hashell import api
from hashell.client.sources import Source
from hashell.lightclass import replace
from hashell.model.cib import acl
from hashell.model.cib.hidden_parts import mark_hidden_parts
from hashell.model.events import Event, EventId
from hashell.model.secrets import copy_redacted
from hashell.operations.conversion import convert_board, convert_event
from hashell.overview.live.event_log import ObservedEvents
from hashell.overview.live.snapshot_reader import Reader
from hashell.server import request_limits
from hashell.server.change_history import ObservedChange, observe_change
from hashell.server.responses import HttpError, encode_json
from hashell.stack.wire.pacemaker.unix_accounts import unix_groups
from hashell.status.dashboard.daemon_state import DaemonState
from hashell.status.dashboard.snapshot import Snapshot


@dataclass(frozen=True)
class ClusterState:
    """A snapshot of the complete CIB and the cluster daemons' state, timestamped in epoch seconds."""

    cib: etree._Element
    daemons: DaemonState
    when: float
    follows_gap: bool = False


@dataclass(frozen=True)
class Restriction:
    """The name, groups and ACL permissions of a user who may read only part of the CIB."""

    user: str
    groups: tuple[str, ...]
    permissions: tuple[tuple[str, str], ...]


def refuse_without_acls(user: str) -> HttpError:
    """Return the HTTP error for a token that is tied to an ACL user while ACLs are disabled."""
    message = f"the token is limited to the ACLs of {user}, but this cluster does not enforce ACLs"
    return HttpError(
        403, "acls-disabled", message, "set the cluster property enable-acl=true, or create a token without --user"
    )


def find_restriction(cib: etree._Element, user: str) -> Restriction | None:
    """Return the ACL restrictions on a user's read access to the CIB, or None for full access.

    Raises HttpError if ACLs are disabled.
    """
    if not acl.applies_to(cib, user):
        raise refuse_without_acls(user)
    groups = unix_groups(user)
    if acl.may_read_all(cib, user, groups):
        return None
    return Restriction(user, groups, tuple(acl.permissions(cib, user, groups)))


@dataclass(frozen=True)
class Backlog:
    """A buffer of recent cluster events as JSON, from which a client can resume its event stream.

    An event id has the form SERIES-NUMBER. `series` identifies this buffer, so that ids from another buffer are not
    accepted. `count` is the number of events ever added, including those since dropped from the buffer.
    """

    series: str
    count: int = 0
    recent: tuple[bytes, ...] = ()

    @property
    def last_id(self) -> str:
        return f"{self.series}-{self.count}"

    def extend(self, events: list[bytes]) -> Backlog:
        """Return a copy of this buffer of recent events with `events` added, dropping the oldest if it is full.

        The buffer lets a client resume an interrupted event stream.
        """
        return Backlog(
            self.series, self.count + len(events), (*self.recent, *events)[-request_limits.RESUMABLE_EVENTS :]
        )

    def list_after(self, event_id: str) -> list[tuple[str, bytes]] | None:
        """Return (id, data) for each event after `event_id`, so that a client can resume its event stream.

        Return None if the id is unknown, or so old that later events have been dropped from the buffer.
        """
        series, _, text = event_id.partition("-")
        try:
            number = int(text)
        except ValueError:
            return None
        dropped = self.count - len(self.recent)
        if series != self.series or not dropped <= number <= self.count:
            return None
        return [(f"{series}-{n}", data) for n, data in enumerate(self.recent[number - dropped :], number + 1)]


@dataclass(frozen=True)
class View:
    """An immutable snapshot of the cluster status and events that the HTTP server may show to one user.

    `restricted` is true if ACLs hide part of the cluster from that user.
    """

    unredacted: Snapshot
    status: api.Status
    status_json: bytes
    events: tuple[Event, ...]
    backlog: Backlog
    restricted: bool
    changes: Mapping[Event, ObservedChange]  #: the details of the events that report a changed configuration

    @cached_property
    def snapshot(self) -> Snapshot:
        """The cluster status snapshot, with the secrets in its CIB redacted and no node attribute list."""
        assert self.unredacted.cib is not None
        return replace(self.unredacted, cib=copy_redacted(self.unredacted.cib), attributes=())


class ViewBuilder:
    """Maintains the ACL-filtered status and events for one user as the cluster state changes.

    The result is in `latest`, which exists after the first `update`.
    """

    latest: View

    def __init__(self, restriction: Restriction | None, source: Source | None = None) -> None:
        self.restriction = restriction
        self._reader = Reader(source)
        self._observed = ObservedEvents()
        self._backlog: Backlog | None = None
        self._cib: etree._Element | None = None
        self._changes: dict[Event, ObservedChange] = {}
        self._lock = threading.Lock()  # the thread of a cancelled update may still be running

    def update(self, state: ClusterState) -> None:
        """Rebuild the user's ACL-filtered status and events from a new cluster state.

        Raises HttpError if the user may read nothing.
        """
        with self._lock:
            snapshot = self._read(state)
            known = set(self._observed)
            self._observed.take(snapshot, reconnected=state.follows_gap)
            events = tuple(self._observed)
            if self._backlog is None:  # the first events are history from the CIB, not news
                self._backlog = Backlog(secrets.token_hex(6))
            else:
                news = [encode_json(convert_event(event)) for event in events if event not in known]
                self._backlog = self._backlog.extend(news)
            self._record_changes(snapshot.cib, events, known)
            status = convert_board(snapshot.board)
            self.latest = View(
                snapshot, status, encode_json(status), events, self._backlog, bool(self.restriction), self._changes
            )

    def _record_changes(self, cib: etree._Element | None, events: tuple[Event, ...], known: set[Event]) -> None:
        changes = {event: self._changes[event] for event in events if event in self._changes}
        for event in events:
            if (
                event.id is EventId.CONFIGURATION_CHANGED
                and event not in known
                and cib is not None
                and self._cib is not None
            ):
                changes[event] = observe_change(self._cib, cib)
        for event in list(changes)[: -request_limits.REVERSIBLE_CHANGES]:
            if changes[event].change is not None:
                changes[event] = replace(changes[event], change=None)
        self._changes, self._cib = changes, cib

    def _read(self, state: ClusterState) -> Snapshot:
        if self.restriction is None:
            return self._reader.read(state.cib, state.daemons, state.when)
        user = self.restriction.user
        cib = acl.filter_readable(state.cib, user, self.restriction.groups)
        if cib is None:
            remedy = f"assign a role: hashell configure acl_target {user} ROLE"
            raise HttpError(403, "forbidden", f"the cluster's ACLs let {user} read nothing", remedy)
        mark_hidden_parts(cib, acl.find_hidden(state.cib, cib, user, self.restriction.groups))
        # The daemons' state is left out: it names resources and devices, and ACLs cannot filter it.
        return self._reader.read(cib, when=state.when)
