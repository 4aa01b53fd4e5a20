"""What is to be expected of leases, for the commands that speak of lost nodes."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.client.source import Source, find_source
from hashell.shell.session import Session

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.status.ring.lease import LeaseView


def ring_lease(session: Session) -> LeaseView | None:
    """None where there are no leases: in a file, in an embedded cluster, with Corosync."""
    from hashell.status.ring.lease import expected_lease

    return session.run(expected_lease(_place(session)))


def silent_now(session: Session, cib: _Element) -> frozenset[int]:
    """The ids of the nodes that are lost in a CIB and known to be silent."""
    from hashell.status.ring import lease

    return session.run(lease.silent_now(_place(session), cib))


def _place(session: Session) -> Source | None:
    return None if session.is_file else find_source(session.base_environ(), session.options.node)
