"""What a status report is made from: a cluster, a CIB, or what was last known of a cluster that does not answer."""

from __future__ import annotations

import time
from collections.abc import Collection
from typing import TYPE_CHECKING

from hashell.client.source import LiveSource
from hashell.lightclass import dataclass, field
from hashell.model.commandcodes import ExitCode
from hashell.model.diagnostics import HashellError
from hashell.stack.pengine.unpack.constraints import unpack_constraint_section
from hashell.status.board.advice import with_warnings
from hashell.status.board.beside import Beside, ask_beside
from hashell.status.board.build import board_of, build_board, read_status
from hashell.status.board.drawn import as_file
from hashell.status.board.silence import with_silent
from hashell.status.board.starting import with_starts
from hashell.status.pace import Pace

if TYPE_CHECKING:
    from lxml import etree

    from hashell.client.cluster import Cluster
    from hashell.client.stopped import LastKnown
    from hashell.stack.pengine.workingset import WorkingSet
    from hashell.status.board.views import Board
    from hashell.status.listing.display import Display


@dataclass(kw_only=True)
class Facts:
    """The model of a CIB, the CIB as it was read, what the fencer knows, and what is wanted."""

    ws: WorkingSet
    cib: etree._Element
    display: Display
    now: int  #: epoch seconds
    request: str
    beside: Beside = field(default_factory=Beside)
    host: str = ""
    stale: str = ""  #: why this is not the state of now, and whose it is; '' for the state of now
    daemons: str = ""  #: state of pacemakerd, for live clusters: running, shutting_down …
    pace: Pace | None = None  #: knows how quickly things fail, for live clusters

    def board(self) -> Board:
        """For problems and notices. Lost tickets count even where the lists, like crm_mon's, say nothing of them."""
        with_all = _with_constraints(self.display) or self.cib.find("configuration/constraints/rsc_ticket") is None
        if with_all and not (self.beside.lease and self.beside.lease.silent):
            board = board_of(self.ws, self.cib, self.beside)
        else:
            board = build_board(self.cib, self.beside, self.now)
        board = with_warnings(board, self.cib)
        board = self.pace.told(board, self.now) if self.pace is not None else board
        if self.daemons:
            return with_silent(with_starts(board, self.cib, self.now), self.beside.silent)
        return board if self.stale else as_file(board, self.cib)


async def gather(cluster: Cluster, display: Display, request: str) -> Facts:
    """Facts of a connected cluster; without a fencer its part is empty.

    Raises HashellError when the CIB cannot be had or used.
    """
    beside, cib = await ask_beside(cluster)
    silent = beside.lease.silent if beside.lease is not None else ()
    facts = facts_of(cib, display, int(time.time()), request, silent)
    facts.beside = beside
    if isinstance(cluster.source, LiveSource):
        import socket

        # An embedded node is not called as the machine is.
        facts.pace = Pace(cluster.source)
        facts.daemons, facts.host = "running", cluster.source.settings.name or socket.gethostname()
    return facts


def facts_then(known: LastKnown, display: Display, request: str) -> Facts:
    """Facts of what was last known of a cluster that does not answer, marked as such."""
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
    """Facts of a CIB alone. now: epoch seconds. silent: as in `read_status`.

    Raises HashellError for one that the policy engine refuses.
    """
    ws = read_status(cib, now, silent)
    if not ws.accepted:
        raise HashellError(*ws.messages, exit_code=ExitCode.OLD)
    if _with_constraints(display):
        unpack_constraint_section(ws)  # as the original does: what lost tickets fence is unclean only then
    return Facts(ws=ws, cib=cib, display=display, now=now, request=request)


def _with_constraints(display: Display) -> bool:
    return display.bans or display.tickets
