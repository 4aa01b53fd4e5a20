"""Input for a status report, from a live cluster, a CIB, or the last known state of an unreachable cluster."""

from __future__ import annotations

from collections.abc import Collection
from typing import TYPE_CHECKING

from hashell.client.sources import LiveSource, find_present
from hashell.lightclass import dataclass, field
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.overview.assembly import assemble_status
from hashell.overview.failure_rate import FailureRateTracker
from hashell.stack.pengine import unpack_constraint_section
from hashell.status.dashboard.board_builder import board_of, read_full_status, read_status
from hashell.status.dashboard.daemon_state import DaemonState

if TYPE_CHECKING:
    from lxml import etree

    from hashell.client.cluster import Cluster
    from hashell.client.on_disk_cib_reader import SavedCib
    from hashell.stack.pengine import WorkingSet
    from hashell.status.dashboard.board import Board
    from hashell.status.listing.display import Display


@dataclass(kw_only=True)
class Facts:
    """The input of a status report: the raw and unpacked CIB, daemon state and display options."""

    ws: WorkingSet
    cib: etree._Element
    display: Display
    now: int  #: epoch seconds
    request: str
    beside: DaemonState = field(default_factory=DaemonState)
    host: str = ""
    stale: str = ""  # why the state is out of date and where it came from; "" if current
    daemons: str = ""  #: state of pacemakerd, for live clusters: running, shutting_down …
    pace: FailureRateTracker | None = None  # failure rates, for live clusters

    def board(self) -> Board:
        """Return the status from which the report takes its problems and notices."""
        # The unpacked CIB is reused unless it differs from the board's, which has all tickets and stopping resources.
        differs = _with_constraints(self.display) or (self.beside.lease and self.beside.lease.silent)
        if differs or self.cib.xpath("configuration/constraints/rsc_ticket | status//lrm_rsc_op[@op-status='-1']"):
            base = board_of(read_full_status(self.cib, self.now), self.cib)
        else:
            base = board_of(self.ws, self.cib)
        daemons = self.pace.add_rates(self.beside, base, self.now) if self.pace else self.beside
        if self.stale:
            return assemble_status(base, self.cib, daemons, self.now, "stale")
        return assemble_status(base, self.cib, daemons, self.now, "live" if self.daemons else "file")


async def gather(cluster: Cluster, display: Display, request: str) -> Facts:
    """Collect report input from a connected cluster. Without a fencer, the fencing history is empty.

    Raises HashellError if the CIB cannot be read or is invalid.
    """
    if cluster.live:
        from hashell.status.daemon_queries import query_daemon_state  # it would double the time to show a CIB file

        beside, cib = await query_daemon_state(cluster)
    else:
        beside, cib = DaemonState(), await cluster.cib()
    silent = beside.lease.silent if beside.lease is not None else ()
    facts = facts_of(cib, display, int(find_present(cluster.source)), request, silent)
    facts.beside = beside
    if isinstance(cluster.source, LiveSource):
        import socket

        # An embedded node's name differs from the host name.
        facts.pace = FailureRateTracker(cluster.source)
        facts.daemons, facts.host = "running", cluster.source.settings.name or socket.gethostname()
    return facts


def last_known_facts(known: SavedCib, display: Display, request: str) -> Facts:
    """Return the data for a crm_mon report from the last saved CIB of an unreachable cluster, marked as stale."""
    facts = facts_of(known.cib, display, known.when, request)
    facts.stale = known.words
    return facts


def facts_of(
    cib: etree._Element,
    display: Display,
    now: int,
    request: str = "hashell monitor --once",
    silent: Collection[int] = (),
) -> Facts:
    """Build the data for a status report from a CIB, without contacting any daemon.

    `now` is in epoch seconds. `silent` holds the ids of lost nodes whose fencing leases have expired. Raises
    HashellError if the scheduler rejects the CIB.
    """
    ws = read_status(cib, now, silent)
    if not ws.accepted:
        raise HashellError(*ws.messages, exit_code=ExitCode.OLD)
    if _with_constraints(display):
        unpack_constraint_section(ws)  # as in crm_mon, only then does a lost ticket make nodes unclean
    return Facts(ws=ws, cib=cib, display=display, now=now, request=request)


def _with_constraints(display: Display) -> bool:
    return display.bans or display.tickets
