"""Registration of fence devices and levels by clients, outside the CIB (docs/protocols/ipc.md 3.5)."""

from __future__ import annotations

from dataclasses import dataclass, field

from lxml import etree

from hashell.model.result_codes import ExecStatus
from hashell.stack.effects import Effect
from hashell.stack.stonithd.device_registry import DeviceSpec, DeviceTable
from hashell.stack.stonithd.topology import Topology, read_level
from hashell.stack.wire.stonithd.messages import find_data
from hashell.stack.wire.stonithd.operation import SUCCESS, Outcome

_UNKNOWN = 76


@dataclass
class RegistrationResult:
    """The result of a client's request to add or remove a fence device or fencing level.

    `name` identifies the device or level in the notification to subscribers; if it is empty, none is sent.
    """

    outcome: Outcome
    name: str = ""
    effects: list[Effect] = field(default_factory=list)


def change_devices(table: DeviceTable, element: etree._Element, now: float) -> RegistrationResult:
    """Register or remove a fence device at a client's request."""
    data = find_data(element, "id")
    ident = (data.get("id") or "") if data is not None else ""
    agent = (data.get("agent") or "") if data is not None else ""
    new = element.get("st_op") == "st_device_register"
    if data is None or not ident or (new and not agent):
        return RegistrationResult(Outcome(ExecStatus.INVALID, 2, "A fence device needs an id and an agent"))
    if not new:
        return RegistrationResult(SUCCESS, ident, table.remove(ident, api=True, now=now))
    params = {str(k): str(v) for a in data.iterfind("attributes") for k, v in a.items()}
    spec = DeviceSpec(ident, agent, params, provides_unfencing=data.get("rsc_provides", "").lower() == "unfencing")
    return RegistrationResult(SUCCESS, ident, table.register(spec, api=True, now=now))


def change_levels(topology: Topology, element: etree._Element) -> RegistrationResult:
    """Add or remove a fencing level at a client's request."""
    data = next(element.iter("fencing-level"), None)
    level = read_level(data) if data is not None else None
    if level is None:
        rc = 2 if data is not None else _UNKNOWN
        return RegistrationResult(Outcome(ExecStatus.INVALID, rc, "A fencing level needs a target and an index"))
    if element.get("st_op") == "st_level_remove":
        topology.remove(level[0], level[1])
    elif not topology.add(*level):
        return RegistrationResult(
            Outcome(ExecStatus.INVALID, 2, "A fencing level needs an index from 1 to 9 and devices")
        )
    return RegistrationResult(SUCCESS, f"{level[0].value}[{level[1]}]")
