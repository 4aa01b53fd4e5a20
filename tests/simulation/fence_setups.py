"""The fencing of a combined run: the configuration of each setup, and the devices that it has besides a plain switch.

With two levels, the first is a management controller that shares its host's power. With two power supplies, a host
runs while either outlet is on. Fabric fencing leaves a host running, but its services lose their storage and fail.

The delay `favourite` lets one node win every fence race. A device with the flaw `one_session` refuses all other calls
while it answers a power query, even if that agent is killed. With `cycle`, a reboot is one call. With `reset_only`, the
device refuses `off` and `on` for a host that it alone can fence, and with `failing_on` it refuses every other `on`.
Neither refuses an unfencing, without which a node cannot run anything. With `suspends`, it wrongly reports a
frozen host as off, but really switches it off. With `unlisted`, hashell knows nothing about its agent.

With `controller`, the management controller is the only device. The other setups follow the agents that they name:

- `hypervisor`: a frozen host is a suspended guest. The agent calls it off, skips the `off`, and resumes it with `on`.
- `isolating`: `off` and `reboot` disconnect a host, which keeps running. `on` reconnects it.
- `crosslink`: the second level calls a host off that does not answer. Its fencing succeeds only for one that is off,
  because no cluster is safe if it confirms more.

A suspended or disconnected host does nothing that the others can see, so it is simulated as off. To resume or reconnect
it after its fencing is a violation. An operator who starts it discards its state first.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from dataclasses import dataclass

from hashell.model.result_codes import ExecStatus
from hashell.ra.agent_types import AgentJob, FenceResult
from hashell.stack.stonithd.device import FENCING_ACTIONS
from hashell.stack.wire.stonithd.operation import State
from tests.simulation.cluster import Cluster
from tests.simulation.daemons.process import Process
from tests.simulation.node import Node
from tests.simulation.power import Power
from tests.simulation.remote_node import RemoteNode
from tests.simulation.script import MOST_HOSTS, Settings
from tests.simulation.sites import REMOTE, list_related
from tests.simulation.waivers import Check

_DEVICES = {
    "two_levels": ("bmc", "pdu"),
    "two_supplies": ("left", "right"),
    "fabric": ("fabric",),
    "watchdog": (),
    "controller": ("bmc",),
    "hypervisor": ("virt",),
    "isolating": ("cloud",),
    "crosslink": ("bmc", "cable"),
}
_LEVELS = {"two_levels": ("bmc", "pdu"), "two_supplies": ("left,right",), "crosslink": ("bmc", "cable")}
#: The devices that imitate a real agent. None of these has the parameter `method`.
_AGENTS = {"virt": "fence_virsh", "cloud": "fence_aws_vpc_net", "cable": "fence_crosslink"}
FAVOURITE = "n1"
_BASE_SECONDS, _FAVOURITE_SECONDS = 5, 30
_DELAYS = {
    "base": ("pcmk_delay_base", f"{_BASE_SECONDS}s"),
    "random": ("pcmk_delay_max", "10s"),
    "favourite": ("pcmk_delay_base", f"{FAVOURITE}:{_FAVOURITE_SECONDS}s"),
}
_SESSION_SECONDS = 2.0
_SLOW_SECONDS = 6.0
_ANSWER_AGE = 3.1  #: the seconds for which a fencer relies on the "off" that got a node excluded
_REPORT_SECONDS = 0.6  #: by then, the fencers have a device's result
_SLOW_BOOT = (20.0, 60.0)


def _format_device(name: str, hosts: str, delay: str, flaw: str) -> str:
    params = {"pcmk_host_list": hosts, "part": name, **dict([_DELAYS[delay]] if delay else [])}
    if name not in _AGENTS:
        params["method"] = "cycle" if flaw == "cycle" or name == "fabric" else "onoff"
    agent = "fence_site" if flaw == "unlisted" else _AGENTS.get(name, "fence_power")
    pairs = "".join(f'<nvpair id="{name}-{key}" name="{key}" value="{value}"/>' for key, value in params.items())
    unfencing = '<meta_attributes id="fabric-meta"><nvpair id="provides" name="provides" value="unfencing"/>'
    meta = f"{unfencing}</meta_attributes>" if name == "fabric" else ""
    attributes = f'<instance_attributes id="{name}-params">{pairs}</instance_attributes>'
    return f'<primitive id="{name}" class="stonith" type="{agent}">{attributes}{meta}</primitive>'


def format_devices(settings: Settings) -> str:
    """Return the fence devices as the XML of primitives. A remote node has a power switch of its own."""
    hosts = " ".join(f"n{n + 1}" for n in range(MOST_HOSTS))
    devices = [
        _format_device(name, hosts, settings.fence_delay, settings.device)
        for name in _DEVICES.get(settings.fencing, ("power",))
    ]
    return "".join(devices) + (_format_device("remote-power", REMOTE, "", settings.device) if settings.remote else "")


def format_topology(settings: Settings) -> str:
    """Return the CIB's fencing-topology element, or '' if the setup needs none."""
    levels = "".join(
        f'<fencing-level id="level-{index}" target-pattern="^n[0-9]" index="{index}" devices="{devices}"/>'
        for index, devices in enumerate(_LEVELS.get(settings.fencing, ()), 1)
    )
    return levels and f"<fencing-topology>{levels}</fencing-topology>"


@dataclass
class _Exclusion:
    """A node's fabric fencing."""

    started: float  #: when the node's cluster services had started
    earlier: set[str]  #: the ids of its earlier fencings
    fencer: Process | None = None  #: the node's own, at the time of the result


class Devices(Power):
    """All fence devices of a setup. The parameter `part` of an agent's call names one."""

    def __init__(self, world: Cluster, settings: Settings) -> None:
        super().__init__(world)
        self.reports_state = settings.device != "stateless"
        self.boot_time = _SLOW_BOOT if settings.slow_boots else self.boot_time
        self.unplugged: set[str] = set()  #: hosts that have lost their power together with their controller
        self.repeats: list[str] = []  #: hosts that were powered off again, although they had not run since
        # With levels, a second loss gets an operation of its own, even while the first one is still running.
        self._merges_requests = settings.fencing not in _LEVELS
        self.has_favourite = settings.fence_delay == "favourite"
        self._flaw, self._has_base_delay = settings.device, settings.fence_delay == "base"
        self._sessions: dict[tuple[str, str], float] = {}  #: until when a query occupies each device
        self._open: set[tuple[str, str]] = set()  #: the outlets that are off, by host and device
        self._mistaken: dict[str, float] = {}  #: when each host was last reported as off although it was only frozen
        self._fenced: set[str] = set()  #: the hosts whose known boot a fencing has ended
        self._exclusions: dict[Node, _Exclusion] = {}
        self._refused_on: set[tuple[str, str]] = set()  #: the devices and hosts whose latest `on` was refused
        self._needs_unfencing = settings.fencing == "fabric"
        self._setup = settings.fencing
        self._kept: dict[Node, float] = {}  #: the fenced hosts whose state has survived, and when that boot began
        self._calm_at = 0.0  #: The DC may not know a later boot, and then rightly fences again.

    def run(self, by: Node, job: AgentJob, done: Callable[[FenceResult], None]) -> None:
        part, target, now = job.params.get("part", ""), job.params.get("plug", ""), self._world.now
        device = (part, target if part == "bmc" else "")
        if job.action in ("off", "reboot"):
            self._check_delay(by, target)
        if part == "bmc" and target in self.unplugged:
            by.after(2.0, lambda: done(FenceResult(1, ExecStatus.ERROR, "the device does not answer")))
        elif target and self._sessions.get(device, 0.0) > now:
            by.after(0.1, lambda: done(FenceResult(1, ExecStatus.ERROR, "the device has no free session")))
        elif self._refuses(job.action, part, target):
            by.after(0.3, lambda: done(FenceResult(1, ExecStatus.ERROR, f"the device refuses {job.action}")))
        elif part == "cable" and job.action in FENCING_ACTIONS and (job.action != "off" or self._is_up(target)):
            by.after(0.3, lambda: done(FenceResult(1, ExecStatus.ERROR, "the cable switches nothing")))
        elif job.action == "status" and self._flaw == "hung_status":
            by.after(job.timeout, lambda: done(FenceResult(1, ExecStatus.TIMEOUT, "no answer of the device")))
        elif job.action == "status" and self._flaw == "one_session":
            self._sessions[device] = now + _SESSION_SECONDS
            self._world.at(_SESSION_SECONDS, lambda: done(self._report_state(by, job)))
        else:
            super().run(by, job, done)

    def _refuses(self, action: str, part: str, target: str) -> bool:
        if action == "on" and self._needs_unfencing:
            return False
        if self._flaw == "failing_on" and action == "on":
            self._refused_on ^= {(part, target)}
            return (part, target) in self._refused_on
        can_reset = part not in ("left", "right", "fabric", *_AGENTS)
        return self._flaw == "reset_only" and action in ("off", "on") and can_reset

    def list_unfenceable(self) -> list[Node]:
        hosts = self._world.nodes.values() if self._setup == "controller" else ()
        return [host for host in hosts if host.name in self.unplugged]

    def _is_up(self, name: str) -> bool:
        return any(node.name == name and node.up for node in self._world.nodes.values())

    def _is_suspended(self, victim: Node | RemoteNode) -> bool:
        is_guest = self._setup == "hypervisor" and isinstance(victim, Node)
        return is_guest and victim.up and victim.frozen_until > self._world.now

    def _finds_on(self, victim: Node | RemoteNode) -> bool:
        return super()._finds_on(victim) and not self._is_suspended(victim)

    def _waits_for_power(self, job: AgentJob) -> bool:
        is_reset = self._flaw == "reset_only" and job.action == "reboot"
        return super()._waits_for_power(job) and not is_reset

    def _check_delay(self, by: Node, target: str) -> None:
        """Check that an action has waited for the fixed part of its delay, if its target has been running all along."""
        victim = next((node for node in self._world.nodes.values() if node.name == target and node.up), None)
        base = _FAVOURITE_SECONDS * (self.has_favourite and target == FAVOURITE) + _BASE_SECONDS * self._has_base_delay
        orders = [order for order in by.processes["stonithd"].orders.values() if order.target == target]
        for order in orders:
            delay = 0 if order.requested_delay < 0 else order.requested_delay + base
            waited = (self._world.now - order.received) * by.rate
            is_mistaken = self._mistaken.get(target, -math.inf) > order.received - _ANSWER_AGE
            if victim is None or victim.started > order.received or waited > delay - 0.001 or is_mistaken:
                return
        self._world.violated(f"{by.name} cuts the fencing delay short, although {target} is running: {orders}")

    def forget_fencings(self) -> None:
        self._calm_at = self._world.now
        self._fenced.clear()
        self.repeats.clear()

    def _draw_seconds(self) -> float:
        return super()._draw_seconds() + _SLOW_SECONDS * (self._flaw == "slow")

    def _is_off(self, by: Node, job: AgentJob) -> bool:
        part, name = job.params["part"], job.params["plug"]
        if part == "fabric":
            return any(node.name == name and not node.machine.has_storage for node in self._world.nodes.values())
        if part in ("pdu", "left", "right"):
            return (name, part) in self._open
        node = next((node for node in self._world.nodes.values() if node.name == name and node.up), None)
        if part == "cloud":
            return any(host.name == name and host.started == boot for host, boot in self._kept.items())
        if part == "cable":
            return node is None or not by.machine.replica.shares_network(node.machine.replica)
        if node is not None and self._is_suspended(node):
            return True
        if self._flaw == "suspends" and node is not None and node.frozen_until > self._world.now:
            self._mistaken[name] = self._world.now
            self._world.judge.misreported(node)
            return True
        return super()._is_off(by, job)

    def _check_fencing(self, victim: Node | RemoteNode) -> None:
        super()._check_fencing(victim)
        if self._merges_requests and victim.started < self._calm_at:
            self.repeats += [victim.name] * (victim.name in self._fenced)
            self._fenced.add(victim.name)

    def _switch(self, by: Node, victim: Node | RemoteNode, job: AgentJob, done: Callable[[FenceResult], None]) -> None:
        if job.params["part"] == "fabric" and job.params["action"] != "on" and not by.machine.has_storage:
            self.acting -= 1  # As with SCSI reservations, a node that has been cut off cannot cut off another.
            done(FenceResult(1, ExecStatus.ERROR, "this node has no access"))
            return
        super()._switch(by, victim, job, done)
        # A node cannot report its own fencing, and an agent that waits for a dead host reports a failure.
        if by is victim or (victim in self.wrecks and self._waits_for_power(job)):
            self._fenced.discard(victim.name)

    def _act(self, victim: Node | RemoteNode, job: AgentJob) -> None:
        part, is_on = job.params["part"], job.params["action"] == "on"
        if part == "fabric" and isinstance(victim, Node):
            if not is_on:
                super()._check_fencing(victim)
                for resource in list(victim.machine.active):
                    reason = f"it counts as active twice if {victim.name} returns from its fabric fencing"
                    self._world.judge.waivers.grant(Check.KEEPS_RUNNING, reason, resources=list_related(resource))
                    victim.machine.filter.drop(resource)
                    victim.machine.ends(resource)
                self._record_exclusion(victim)
            else:
                self._exclusions.pop(victim, None)
            victim.machine.has_storage = is_on
        elif part in ("left", "right"):
            had_power = self.has_power(victim.name)
            self._open.discard((victim.name, part)) if is_on else self._open.add((victim.name, part))
            if had_power != self.has_power(victim.name):
                super()._act(victim, job)
        elif part in ("virt", "cloud") and isinstance(victim, Node):
            self._act_on_guest(victim, job)
        else:
            super()._act(victim, job)

    def _act_on_guest(self, victim: Node, job: AgentJob) -> None:
        action, is_isolating = job.params["action"], job.params["part"] == "cloud"
        if action != "on" and victim.up and (is_isolating or self._is_suspended(victim)):
            self._kept[victim] = victim.started
        switches_on = action == "on" or (action == "reboot" and not is_isolating)
        if switches_on and self._kept.get(victim) == victim.started:
            self._world.violated(f"{victim.name} continues with the state that it had before its fencing")
        if not is_isolating:
            super()._act(victim, job)
        elif action != "on":
            self._check_fencing(victim)
            victim.power_off()

    def _record_exclusion(self, victim: Node) -> None:
        known = self._exclusions[victim] = _Exclusion(victim.started, self._list_reported(victim))
        self._world.at(_REPORT_SECONDS, lambda: setattr(known, "fencer", victim.processes.get("stonithd")))

    def _list_reported(self, victim: Node) -> set[str]:
        """Return the ids of the successful fencings in the running fencers' histories that name the node's run."""
        fencers = (node.processes.get("stonithd") for node in self._world.nodes.values())
        ops = (op for each in fencers if each and each.ready for op in each.core.history.newest_first(victim.name))
        done = (op for op in ops if op.state == State.DONE and op.action != "on")
        return {op.id for op in done if op.mark.startswith(f"{victim.started}/")}

    def list_forgotten(self) -> list[Node]:
        """Return the running nodes without storage that cannot learn of that: a documented limitation.

        A result that is missing from the fencers' histories counts only if another host had a fault that could lose it.
        """
        hit = self._world.judge.hit
        return [
            node
            for node, known in self._exclusions.items()
            if node.up and node.started == known.started and known.fencer and not self._is_being_fenced(node)
            if not known.fencer.alive or (hit - {node.id} and self._list_reported(node) <= known.earlier)
        ]

    def _is_being_fenced(self, victim: Node) -> bool:
        fencers = (node.processes.get("stonithd") for node in self._world.nodes.values())
        return any(each.core._find_owned_operations(victim.name) for each in fencers if each and each.ready)

    def close_outlets(self) -> None:
        """Switch every outlet on, as an operator does after a fencing that was interrupted."""
        self._open.clear()

    def reboot_forgotten(self) -> None:
        for node in self.list_forgotten():
            node.power_off()

    def has_power(self, name: str) -> bool:
        return not {(name, "left"), (name, "right")} <= self._open
