"""The state of fencing leases, for commands that predict the effect of losing a node."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.client.sources import Source
from hashell.shell.session import Session

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.status.membership.lease_view import LeaseView


def read_lease_state(session: Session) -> LeaseView | None:
    """Return the cluster's fencing lease state, or None for a CIB file, an embedded cluster or Corosync."""
    from hashell.status.membership.lease_view import expected_lease

    return session.run(expected_lease(_find_live_source(session)))


def read_expired_node_ids(session: Session, cib: _Element) -> frozenset[int]:
    """Return the ids of the lost nodes in a CIB whose leases are known to have expired."""
    from hashell.status.membership import lease_view

    return session.run(lease_view.read_expired_leases(_find_live_source(session), cib))


def _find_live_source(session: Session) -> Source | None:
    return None if session.is_file else session.find_base_source()
