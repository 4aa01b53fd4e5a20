"""Checks whether a remote node can be fenced.

If a node that cannot be fenced fails, its resources are not recovered until an administrator confirms that it is off.
"""

from __future__ import annotations

from hashell.grammar.edit.node_references import fenced_nodes
from hashell.grammar.editable_cib import Cib
from hashell.lightclass import dataclass
from hashell.model.query.fencing import find_fence_devices, is_fencing_enabled


@dataclass(frozen=True)
class FencingCoverage:
    """Whether and how a remote node can be fenced, as a message for the user."""

    text: str
    sure: bool = True
    remedy: str = ""


def check_coverage(config: Cib, name: str) -> FencingCoverage:
    if not is_fencing_enabled(config.query):
        return FencingCoverage(
            f"fencing is disabled: if {name} is lost, its services may run twice or not at all",
            sure=False,
            remedy="help Fencing",
        )
    listed = {one.id: set(fenced_nodes(one.params)) for one in find_fence_devices(config.query) if not one.stopped}
    named = [device for device, nodes in listed.items() if name in nodes]
    if named:
        return FencingCoverage(f"{name} is fenced by {' '.join(named)}")
    asked = [device for device, nodes in listed.items() if not nodes]
    if asked:
        return FencingCoverage(
            f"{name} is fenced by {' '.join(asked)}, if the device lists it; test with `node fence {name}`"
        )
    return FencingCoverage(
        f"no fence device covers {name}: if it fails, its resources are not recovered until you confirm that it is off",
        sure=False,
        remedy=f"configure primitive fence-{name} stonith:AGENT pcmk_host_list={name} …",
    )
