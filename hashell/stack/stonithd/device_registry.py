"""The devices registered on this node: registration, agents' metadata, and which of them can fence a target. Pure.

Rules (docs/protocols/daemons.md 5.1): a device is registered by the CIB, by an API client, or both, and goes
when neither has it. Asking which devices can fence a target may need an agent's answer (dynamic list, status), so a
search ends through a callback once every device has been decided on.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from hashell.model.agent_metadata import AgentMetadata
from hashell.model.result_codes import ExecStatus
from hashell.ra.agent_types import AgentId, FenceResult
from hashell.stack.effects import CancelTimer, Effect, FetchMetadata, LogLine, SetTimer
from hashell.stack.stonithd.agent_arguments import agent_action
from hashell.stack.stonithd.device import Device, HostCheck, Support
from hashell.stack.stonithd.device_queues import RunQueue

METADATA_RETRY = 10.0
METADATA_RETRY_MAX = 160.0

Found = Callable[[list[Device], float], list[Effect]]
Permission = Callable[[Device, str], bool]


@dataclass(frozen=True)
class DeviceSpec:
    """A fence device's definition, from the CIB or a client."""

    id: str
    agent: str
    params: dict[str, str]
    priority: int = 0
    provides_unfencing: bool = False


@dataclass(eq=False)
class _Search:
    action: str
    target: str
    nodeid: str
    timeout: float
    done: Found
    undecided: list[str] = field(default_factory=list)
    capable: list[Device] = field(default_factory=list)


@dataclass
class _Agent:
    meta: AgentMetadata | None = None
    asked: bool = False  # a metadata request is pending
    retry: float = METADATA_RETRY


class DeviceTable:
    """The fence devices registered on the local node."""

    def __init__(self, local: str, runs: RunQueue) -> None:
        self.local = local
        self.runs = runs
        self.devices: dict[str, Device] = {}
        self.configured_off: frozenset[str] = frozenset()  # devices on any node that map reboot to `off`
        self._agents: dict[str, _Agent] = {}
        self._for_metadata: list[tuple[_Search, Device]] = []

    # --- registration

    def register(self, spec: DeviceSpec, *, api: bool, now: float) -> list[Effect]:
        """Register a fence device, replacing any with the same id whose agent or parameters differ.

        `api` is true if a client registers the device, and false if it comes from the CIB.
        """
        effects: list[Effect] = []
        old = self.devices.get(spec.id)
        if old is not None and old.same_as(spec.agent, spec.params):
            device = old
        else:
            device = Device(spec.id, spec.agent, dict(spec.params))
            if old is not None:
                device.from_api, device.from_cib, device.priority = old.from_api, old.from_cib, old.priority
                device.provides_unfencing = old.from_cib and old.provides_unfencing
                effects += self.runs.drop_delayed(spec.id, now)
            self.devices[spec.id] = device
            effects.append(LogLine("notice", f"fence device {spec.id} ({spec.agent}) registered"))
            effects += self._want_metadata(device)
        if api:
            device.from_api = True
            device.provides_unfencing |= spec.provides_unfencing
        else:
            device.from_cib, device.priority = True, spec.priority
            device.provides_unfencing = spec.provides_unfencing
        return effects

    def remove(self, ident: str, *, api: bool, now: float) -> list[Effect]:
        """Remove one registration of the fence device with the id `ident`.

        A device can be registered both by a client and from the CIB. If `api` is true, the client's registration is
        removed, and otherwise the CIB's. The device itself is removed only when neither registration remains.
        """
        device = self.devices.get(ident)
        if device is None:
            return []
        if api:
            device.from_api = False
        else:
            device.from_cib = False
        if device.from_api or device.from_cib:
            return []
        del self.devices[ident]
        return [LogLine("notice", f"fence device {ident} removed"), *self.runs.drop_delayed(ident, now)]

    def replace_cib(self, specs: Sequence[DeviceSpec], now: float) -> list[Effect]:
        """Replace the fence devices that were registered from the CIB with the given definitions."""
        effects: list[Effect] = []
        for spec in specs:
            effects += self.register(spec, api=False, now=now)
        wanted = {spec.id for spec in specs}
        for ident in [i for i, d in self.devices.items() if d.from_cib and i not in wanted]:
            effects += self.remove(ident, api=False, now=now)
        return effects

    def stay_off(self) -> frozenset[str]:
        """Return the ids of the fence devices that power a node off when asked to reboot it."""
        here = (device.id for device in self.devices.values() if agent_action(device.params, "reboot") == "off")
        return self.configured_off.union(here)

    # --- metadata

    def _want_metadata(self, device: Device) -> list[Effect]:
        agent = self._agents.setdefault(device.agent, _Agent())
        if agent.meta is not None:
            device.meta = agent.meta
            return []
        if agent.asked:
            return []
        agent.asked = True
        return [FetchMetadata(AgentId("stonith", "", device.agent)), CancelTimer(f"meta:{device.agent}")]

    def agent_metadata(self, name: str, meta: AgentMetadata | None, now: float) -> list[Effect]:
        """Store a fence agent's metadata and resume the device lookups that were waiting for it.

        If the metadata is None, fetch it again with backoff.
        """
        agent = self._agents.setdefault(name, _Agent())
        agent.asked, agent.meta = False, meta
        effects: list[Effect] = []
        if meta is None:
            effects.append(SetTimer(f"meta:{name}", agent.retry))
            agent.retry = min(agent.retry * 2, METADATA_RETRY_MAX)
        else:
            agent.retry = METADATA_RETRY
            for device in self.devices.values():
                if device.agent == name:
                    device.meta = meta
        waiting = [(s, d) for s, d in self._for_metadata if d.agent == name]
        self._for_metadata = [(s, d) for s, d in self._for_metadata if d.agent != name]
        for search, device in waiting:
            if meta is not None:
                device.meta = meta
            effects += self._check(search, device, now)
        return effects

    def metadata_timer(self, name: str) -> list[Effect]:
        """Retry fetching an agent's metadata if a device still needs it."""
        if not any(d.agent == name for d in self.devices.values()):
            return []
        agent = self._agents.setdefault(name, _Agent())
        if agent.asked or agent.meta is not None:
            return []
        agent.asked = True
        return [FetchMetadata(AgentId("stonith", "", name))]

    # --- searching

    def permission(self, action: str, target: str, allow_self: bool) -> Permission:
        """Return a function that tests whether this node may use a fence device on the node `target`.

        The function takes a device and a step. The step is either `action` itself, or the `off` or `on` into which a
        reboot is split. `allow_self` permits this node to fence itself. It never covers the `on` step of a reboot,
        because a node that is off cannot power itself on.
        """

        def permitted(device: Device, part: str) -> bool:
            return device.allowed_on(part, target, self.local, allow_self and (part != "on" or action == "on"))

        return permitted

    def search(
        self,
        action: str,
        target: str,
        *,
        nodeid: str,
        timeout: float,
        allow_self: bool,
        now: float,
        done: Found,
        parts: bool = False,
    ) -> list[Effect]:
        """Find the fence devices that can perform a fencing action on the node `target`.

        The callback `done(devices, now)` receives them, highest priority first. It is called exactly once, possibly
        before this method returns. An empty target matches all devices. If `parts` is true, a device also matches a
        reboot if it can perform only the `off` or the `on` step. The search may run agents' `list` or `status` actions,
        and `timeout` is their default timeout.
        """
        search = _Search(action, target, nodeid, timeout, done)
        eligible = list(self.devices.values())
        if target:
            permitted = self.permission(action, target, allow_self)
            wanted = ("reboot", "off", "on") if parts and action == "reboot" else (action,)
            eligible = [device for device in eligible if any(permitted(device, part) for part in wanted)]
        search.undecided = [d.id for d in eligible]
        effects: list[Effect] = []
        if not eligible:
            return self._end(search, now)
        for device in eligible:
            agent = self._agents.get(device.agent)
            if target and device.meta is None and agent and agent.asked:
                self._for_metadata.append((search, device))
            else:
                effects += self._check(search, device, now)
        return effects

    def _check(self, search: _Search, device: Device, now: float) -> list[Effect]:
        if not search.target:
            return self._decide(search, device, True, now)
        if search.action == "on" and Support.ON not in device.support:
            return self._decide(search, device, False, now)
        match device.host_check():
            case HostCheck.NONE:
                return self._decide(search, device, True, now)
            case HostCheck.STATIC:
                return self._decide(search, device, device.names(search.target), now)
            case HostCheck.STATUS:
                return self._ask_status(search, device, now)
            case HostCheck.DYNAMIC:
                if device.has_fresh_list(now):
                    return self._decide(search, device, device.names(search.target), now)
                return self._ask_list(search, device, now)

    def _ask_list(self, search: _Search, device: Device, now: float) -> list[Effect]:
        def listed(result: FenceResult, then: float) -> list[Effect]:
            effects: list[Effect] = []
            if result.ok:
                device.store_list(result.stdout, then)
            elif device.may_replace_list_with_status:
                device.list_failed = True
                text = f"fence device {device.id} cannot list its targets: {result.reason}"
                return [LogLine("warning", text), *self._check(search, device, then)]
            else:
                text = f"fence device {device.id} cannot list its targets, keeping the previous list: {result.reason}"
                effects.append(LogLine("warning", text))
            return effects + self._decide(search, device, device.names(search.target), then)

        timeout = device.timeout("list") or search.timeout
        return self.runs.submit(device, "list", "", nodeid="", timeout=timeout, delay=0, now=now, done=listed)

    def _ask_status(self, search: _Search, device: Device, now: float) -> list[Effect]:
        def answered(result: FenceResult, then: float) -> list[Effect]:
            answer_given = result.rc in (0, 2) and result.status in (ExecStatus.DONE, ExecStatus.ERROR)
            return self._decide(search, device, answer_given, then)

        timeout = device.timeout("status") or search.timeout
        return self.runs.submit(
            device, "status", search.target, nodeid=search.nodeid, timeout=timeout, delay=0, now=now, done=answered
        )

    def _decide(self, search: _Search, device: Device, capable: bool, now: float) -> list[Effect]:
        search.undecided.remove(device.id)
        if capable and self.devices.get(device.id) is device:
            search.capable.append(device)
        return [] if search.undecided else self._end(search, now)

    def _end(self, search: _Search, now: float) -> list[Effect]:
        order = {ident: place for place, ident in enumerate(self.devices)}
        search.capable.sort(key=lambda d: (-d.priority, order[d.id]))
        return search.done(search.capable, now)

    def check_invariants(self) -> None:
        for ident, device in self.devices.items():
            assert ident == device.id and (device.from_api or device.from_cib)
        for search, device in self._for_metadata:
            assert device.id in search.undecided and self._agents[device.agent].asked
