"""The CIB that results from the cluster's next transition."""

from __future__ import annotations

from collections.abc import Collection
from copy import deepcopy
from typing import TYPE_CHECKING

from hashell.model.operation.history import was_active
from hashell.prediction.simulator import simulate_transition
from hashell.status.time_formats import host_now

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.model.values.dates import DateTime


def cib_after_transition(cib: _Element, now: DateTime | None = None) -> _Element:
    """Return a copy of `cib` after its next transition, assuming that every action succeeds.

    `now` is the effective date, by default the current time. Raises HashellError if the scheduler rejects the CIB.
    """
    simulation = simulate_transition(deepcopy(cib), now or host_now())
    deleted = {leaf.id for top in simulation.model.resources for leaf in top.leaves() if leaf.removed and leaf.managed}
    _erase_deleted_history(simulation.cib, deleted)
    return simulation.cib


def _erase_deleted_history(cib: _Element, deleted: Collection[str]) -> None:
    """Erase from the CIB the operation history of resources that were deleted and have stopped.

    Real nodes do the same. Otherwise a deleted fence device would still appear to exist.
    """
    for histories in cib.iterfind("status/node_state/lrm/lrm_resources"):
        for history in [each for each in histories if each.get("id") in deleted and not was_active(each)]:
            histories.remove(history)
