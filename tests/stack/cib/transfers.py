"""Changes that can overtake the transfer of a whole CIB."""

from __future__ import annotations

from hashell.model.cib.document import CallOption
from tests.stack.cib.network import Network

STOP = """<primitive id="web"><meta_attributes id="m"><nvpair id="m-r" name="target-role" value="Stopped"/>
</meta_attributes></primitive>"""
STATE = '<node_state id="{0}" uname="n{0}"/>'
CHANGES = (("resources", STOP, ".//nvpair[@id='m-r']"), ("status", STATE.format(7), "status/node_state[@id='7']"))


def change(net: Network, section: str, data: str, *, first: bool = False) -> None:
    """By a client of n2. first: it comes before all that is under way."""
    net["n2"].ask(net["n2"].client("user"), "cib_modify", data, int(CallOption.CAN_CREATE), cib_section=section)
    if first:
        net.queue.rotate()


def having(net: Network, path: str) -> list[str]:
    return [name for name, node in net.nodes.items() if node.core.document.find(path) is not None]
