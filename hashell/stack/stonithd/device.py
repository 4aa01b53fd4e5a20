"""A fence device: its parameters, agent capabilities, timeouts and delays. Pure.

See docs/protocols/daemons.md 5.1 and 5.2.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import IntFlag, StrEnum

from hashell.model.agent_metadata import AgentMetadata
from hashell.model.fence_device_kinds import KIND_PARAMETER, DeviceKind, find_device_kind, is_listed
from hashell.model.values.durations import interval_ms, ms_to_s
from hashell.model.values.fence_parameters import delay_base_seconds, parse_host_list, parse_host_map, seconds
from hashell.stack.stonithd.agent_arguments import agent_action, agent_arguments

FENCING_ACTIONS = ("off", "reboot", "on")
_LIST_CACHE_SECONDS = 60.0


class Support(IntFlag):
    """A fence agent's capabilities, as sent in `st_device_support_flags`."""

    LIST = 1
    STATUS = 2
    REBOOT = 4
    PLUG = 8
    PORT = 16
    ON = 32


class HostCheck(StrEnum):
    """How a device finds out whether it can fence a node."""

    NONE = "none"
    STATIC = "static-list"
    DYNAMIC = "dynamic-list"
    STATUS = "status"


def support_of(meta: AgentMetadata) -> Support:
    """Return the capability flags that an agent's metadata declares."""
    flags = Support(0)
    for name, flag in (
        ("list", Support.LIST),
        ("status", Support.STATUS),
        ("reboot", Support.REBOOT),
        ("on", Support.ON),
    ):
        if meta.supports(name):
            flags |= flag
    for name, flag in (("plug", Support.PLUG), ("port", Support.PORT)):
        if meta.parameter(name):
            flags |= flag
    return flags


@dataclass
class Device:
    """A registered fence device. `meta` is its agent's metadata, or None until that has been fetched."""

    id: str
    agent: str
    params: dict[str, str]
    priority: int = 0  #: devices with a higher one are tried first
    meta: AgentMetadata | None = None
    provides_unfencing: bool = False  #: the meta attribute `provides=unfencing`
    from_cib: bool = False
    from_api: bool = False
    verified: bool = False
    targets: list[str] = field(default_factory=list)
    aliases: dict[str, str] = field(default_factory=dict)
    listed_at: float | None = None  #: when `list` last succeeded, monotonic seconds
    list_failed: bool = False  #: `list` never worked: the status action is asked instead
    answer_seconds: float = 0.0  #: how long the latest successful `status` or `monitor` took
    slow_to_fail: set[str] = field(default_factory=set)  #: targets whose failing `off` left `reboot` too little time

    def __post_init__(self) -> None:
        self.aliases = parse_host_map(self.params.get("pcmk_host_map", ""))
        self.targets = parse_host_list(self.params.get("pcmk_host_list", ""))
        self.targets += [port for port in self.aliases.values() if port not in self.targets]

    @property
    def support(self) -> Support:
        return support_of(self.meta) if self.meta else Support(0)

    @property
    def limit(self) -> int:
        """The maximum number of concurrent actions (`pcmk_action_limit`); -1 means unlimited."""
        text = self.params.get("pcmk_action_limit", "1").strip()
        try:
            return int(text) or 1
        except ValueError:
            return 1

    def same_as(self, agent: str, params: dict[str, str]) -> bool:
        """Return whether the device already has the given agent and parameters, ignoring meta parameters."""
        return self.agent == agent and _without_meta_params(self.params) == _without_meta_params(params)

    def host_check(self) -> HostCheck:
        configured = self.params.get("pcmk_host_check", "").lower()
        for check in HostCheck:
            if configured == check:
                return check
        if self.params.get("pcmk_host_list") or self.params.get("pcmk_host_map"):
            return HostCheck.STATIC
        if Support.LIST in self.support and not self.list_failed:
            return HostCheck.DYNAMIC
        return HostCheck.STATUS if Support.STATUS in self.support else HostCheck.NONE

    def names(self, target: str) -> bool:
        """Return whether a node is in the device's configured host list or in its agent's last `list` output."""
        name, listed = target.lower(), {entry.lower() for entry in self.targets}
        if self.host_check() == HostCheck.STATIC:
            return name in listed or name in self.aliases
        return self.listed_at is not None and self.aliases.get(name, name).lower() in listed

    def has_fresh_list(self, now: float) -> bool:
        """Return whether the output of the agent's last `list` is recent enough to be used again."""
        return bool(self.targets) and self.listed_at is not None and now - self.listed_at < _LIST_CACHE_SECONDS

    def store_list(self, output: str, now: float) -> None:
        """Remember the targets that the agent's `list` has printed."""
        self.targets, self.listed_at = parse_host_list(output), now

    @property
    def may_replace_list_with_status(self) -> bool:
        """Whether a failure of `list` means that the device lacks that action, so that `status` decides instead."""
        return self.listed_at is None and not self.params.get("pcmk_host_check")

    @property
    def _is_plugin(self) -> bool:
        return self.agent == "fence_legacy" or not self.agent.startswith("fence_")

    @property
    def kind(self) -> DeviceKind:
        """What the device does to a node, as far as the configuration and any metadata show."""
        if self.provides_unfencing or self.unfences:
            return DeviceKind.FABRIC
        declared = self.meta.parameter(KIND_PARAMETER) if self.meta else None
        return find_device_kind(self.agent, self.params, declared.default if declared else None)

    def may_report_power(self, target: str) -> bool:
        """Return whether the device's `status` describes the node, as far as the configuration and any metadata show.

        A cluster-glue plugin reports only whether its device answers. An action that `pcmk_status_action` substitutes
        has an unknown meaning, and might even switch the power.
        """
        has_status = self.meta is None or Support.STATUS in self.support
        is_standard = not self._is_plugin and agent_action(self.params, "status") == "status"
        return self.kind.may_switch_power and has_status and is_standard and self._may_cover(target)

    def may_prove_power_loss(self, target: str) -> bool:
        """Return whether the `status` "off" shows that the node has lost its state.

        Without metadata, an agent that is not in the table may still declare that.
        """
        may_declare = self.meta is None and not self.params.get(KIND_PARAMETER) and not is_listed(self.agent)
        return (self.kind.proves_power_loss or may_declare) and self.may_report_power(target)

    def _may_cover(self, target: str) -> bool:
        return self.host_check() != HostCheck.STATIC or self.names(target)

    def can_power_on(self, target: str) -> bool:
        """Return whether the device can restore the power of another node. That may be unsafe; see `kind`."""
        spec = self.meta.action("on") if self.meta else None
        return spec is not None and not spec.on_target and self.kind.may_switch_power and self._may_cover(target)

    def splits_reboot(self, target: str) -> bool:
        """Return whether the agent gets `off` instead of `reboot`, so that the fencer decides about the `on`.

        It does not if the configuration selects the actions or a power cycle. A hypervisor's agent cannot select its
        own `reboot`, which is `off` and `on` anyway, and resumes a suspended node.
        """
        kind = self.kind
        if self.meta is None or not self.meta.supports("off") or not self.meta.supports("reboot") or self.unfences:
            return False
        declared = self.meta.parameter("method")
        method = self.params.get("method") or (declared.default if declared else None) or ""
        is_cycle, is_chosen = method.lower() == "cycle", bool(self.params.get("pcmk_reboot_action"))
        if kind is DeviceKind.HYPERVISOR:
            is_cycle, is_chosen = is_cycle and declared is not None, False
        if is_cycle or is_chosen or any(agent_action(self.params, action) != action for action in FENCING_ACTIONS):
            return False
        if kind is DeviceKind.FABRIC:
            return True
        return kind not in (DeviceKind.CYCLE, DeviceKind.RESET) and self.can_power_on(target)

    @property
    def has_agent_delay(self) -> bool:
        """Whether the agent itself waits before it fences, which the fencer can neither end nor cancel."""
        return bool(seconds(self.params.get("delay")))

    def effective_action(self, action: str) -> str:
        """Return the action to run: `off` instead of `reboot` if the agent cannot reboot."""
        return "off" if action == "reboot" and Support.REBOOT not in self.support else action

    def timeout(self, action: str) -> int | None:
        """Return an action's configured timeout in seconds, or None."""
        return ms_to_s(interval_ms(self.params.get(f"pcmk_{self.effective_action(action)}_timeout"))) or None

    def retries(self, action: str) -> int:
        """Return how often to try a fence agent action in total: `pcmk_<action>_retries`, default 2, at least 1."""
        try:
            return max(1, int(self.params.get(f"pcmk_{self.effective_action(action)}_retries", "2")))
        except ValueError:
            return 2

    def delays(self, action: str, target: str) -> tuple[int, int]:
        """Return the base and maximum start delay in seconds. Only off and reboot are delayed."""
        if action not in ("off", "reboot"):
            return 0, 0
        base = delay_base_seconds(self.params.get("pcmk_delay_base", ""), target)
        largest = seconds(self.params.get("pcmk_delay_max")) or 0
        return (min(base, largest), largest) if largest else (base, base)

    def start_delay(self, action: str, target: str, requested: int, chance: int) -> int:
        """Return the seconds to wait before a fencing action: the requested delay plus the device's own.

        A requested delay of -1 disables both. `chance` is a non-negative random number that selects the random part.
        """
        if requested < 0:
            return 0
        base, largest = self.delays(action, target)
        return requested + base + chance % (largest - base + 1)

    @property
    def unfences(self) -> bool:
        """Whether the device must unfence (`on`) each node that joins."""
        spec = self.meta.action("on") if self.meta else None
        return spec is not None and (spec.automatic or self.provides_unfencing)

    def allowed_on(self, action: str, target: str, local: str, allow_self: bool) -> bool:
        """Return whether the local node may use this fence device for an action on the target node.

        A node may fence itself only if `allow_self` is true. Actions that the agent marks `on_target` can run only on
        the target.
        """
        if action not in FENCING_ACTIONS:
            return True
        itself = target.lower() == local.lower()
        spec = self.meta.action(action) if self.meta else None
        if spec and spec.on_target:
            return itself
        return not itself or allow_self

    def options(self, action: str, target: str, nodeid: str) -> list[tuple[str, str]]:
        """Return the arguments to pass to the fence agent on stdin (docs/protocols/daemons.md 5.2).

        `nodeid` is '' if the target's id is unknown.
        """
        declared = [parameter.name for parameter in self.meta.parameters] if self.meta else []
        if self._is_plugin:
            declared = []  # cluster-glue plugins take the node's name; their `port` is a network port
        return agent_arguments(self.params, declared, self.effective_action(action), target, nodeid)


def _without_meta_params(params: dict[str, str]) -> dict[str, str]:
    return {k: v for k, v in params.items() if "CRM_meta_" not in k and k != "crm_feature_set"}
