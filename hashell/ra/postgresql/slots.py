"""Plans the replication slots with which every node keeps the WAL that its peers and the archive need. No I/O."""

from __future__ import annotations

import hashlib
import re
from collections.abc import Collection, Iterator, Mapping

SLOT_PREFIX = "hashell_"
ARCHIVE_SLOT = f"{SLOT_PREFIX}_archive"


def name_slot(node: str) -> str:
    """Return the name of the slot for a node. Slots allow fewer characters than nodes."""
    plain = re.sub(r"[^a-z0-9]", "_", node.lower())[:40]
    return SLOT_PREFIX + (plain if plain == node else f"{plain}_{hashlib.sha256(node.encode()).hexdigest()[:8]}")


def plan_calls(
    slots: Mapping[str, tuple[int | None, bool]], goals: Mapping[str, int], needed: Collection[str], end: int
) -> Iterator[str]:
    """Yield the SQL calls that drop, advance and create slots, in their order.

    `slots` has each slot's offset, or None once it has exceeded its limit, and whether it is in use. `goals` has the
    offset for each slot that may exist, and `needed` names those that must. `end` is where this server's WAL ends.
    """
    for name, (offset, is_active) in slots.items():
        if is_active:
            continue
        if name not in goals or offset is None:
            yield f"pg_drop_replication_slot('{name}')"
        elif offset < min(goals[name], end):
            yield f"pg_replication_slot_advance('{name}', '0/0'::pg_lsn + {goals[name]})"
    # Last, because these fail if the users have taken all slots. A standby's slot matters most.
    for name in sorted(goals, key=lambda name: name == ARCHIVE_SLOT):
        if name in needed and name not in slots:
            yield f"pg_create_physical_replication_slot('{name}', true)"
