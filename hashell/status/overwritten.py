"""The start of a resource, whose record a stop, a demotion or a migration takes over as soon as it begins.

Unless a monitor tells of the resource, the policy engine takes it for stopped meanwhile. No DC asks it then, as it
waits for the operation. People do.
"""

from __future__ import annotations

from collections.abc import Collection
from copy import deepcopy
from typing import TYPE_CHECKING

from hashell.model.agentcodes import ExecStatus
from hashell.model.coverage.nodes import is_member

if TYPE_CHECKING:
    from lxml.etree import _Element

_PENDING = f"lrm/lrm_resources/lrm_resource/lrm_rsc_op[@op-status='{int(ExecStatus.PENDING)}']"
#: The operations during which a resource is still on its node.
LEAVING = ("stop", "demote", "migrate_to")


def recall_starts(cib: _Element, tasks: Collection[str]) -> None:
    """Put a start before each operation of these kinds that is under way. It is the oldest record: all others count."""
    for state in filter(is_member, cib.iterfind("status/node_state")) if tasks else ():
        for pending in [each for each in state.iterfind(_PENDING) if each.get("operation") in tasks]:
            name = next(pending.iterancestors()).get("id")
            start = deepcopy(pending)
            start.attrib.update({"id": f"{name}_start_0", "operation": "start", "operation_key": f"{name}_start_0"})
            start.attrib.update({"call-id": "0", "rc-code": "0", "op-status": str(int(ExecStatus.DONE))})
            start.set("transition-magic", f"0:0;{pending.get('transition-key')}")
            pending.addprevious(start)
