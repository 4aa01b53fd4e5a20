"""What the language needs to know of resource agents: an interface that the caller fills, and an empty one."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from typing import Protocol

from hashell.lightclass import dataclass, field
from hashell.model import misspelt

_FENCE_ONLY = frozenset({
    "stonith-timeout", "priority", "provides", "pcmk_host_argument", "pcmk_host_map", "pcmk_host_list",
    "pcmk_host_check", "pcmk_delay_max", "pcmk_delay_base", "pcmk_action_limit",
})  # fmt: skip
_FENCE_PATTERN = re.compile(r"pcmk_\w+_(action|timeout|retries)\Z")


def is_for_the_fencer(name: str) -> bool:
    """Whether every fence device has a parameter, whatever its agent says."""
    return name in _FENCE_ONLY or _FENCE_PATTERN.match(name) is not None


@dataclass(frozen=True)
class Parameter:
    """One parameter of an agent. `former` is another name under which it may be given."""

    name: str
    required: bool = False
    unique: bool = False
    default: str = ""
    short: str = ""
    kind: str = "string"
    former: str = ""
    choices: tuple[str, ...] = ()  #: all values of a `select`
    means: str = ""  #: what a string is more exactly, a word of `valuekinds.KINDS` or `secret`
    text: str = ""  #: all that the agent says of it
    common: bool = False  #: most people set it
    group: str = ""  #: parameters that are unique together have this in common


@dataclass(frozen=True)
class Action:
    """One advertised action; times are durations as written by the agent, '' if not advertised."""

    name: str
    timeout: str = ""
    interval: str = ""
    role: str = ""


@dataclass(frozen=True)
class AgentInfo:
    """An agent's metadata as far as configuration needs it."""

    parameters: Mapping[str, Parameter] = field(default_factory=dict)
    actions: tuple[Action, ...] = ()
    short: str = ""
    text: str = ""  #: all that it says of itself
    partial: bool = False  #: only known by name: its parameters and actions cannot be checked
    fault: str = ""  #: it is here and cannot be used: why
    remedy: str = ""  #: and what helps
    recorded: bool = False  #: not installed here: what is known of it was recorded elsewhere

    @property
    def promotable(self) -> bool:
        names = [a.name for a in self.actions]
        return "promote" in names and "demote" in names

    def action(self, name: str, role: str = "") -> Action | None:
        """The advertised action of that name, preferring the one for `role`."""
        found = [a for a in self.actions if a.name == name]
        return next((a for a in found if role and a.role == role), found[0] if found else None)


class AgentDirectory(Protocol):
    """Where agents are looked up."""

    def providers(self, agent: str) -> list[str]:
        """Providers of the OCF agent of that name."""

    def info(self, standard: str, provider: str, agent: str) -> AgentInfo | None:
        """Metadata of an agent, or None if there is no such agent."""

    def holders(self, standard: str, provider: str, agent: str) -> list[str] | None:
        """The nodes that have an agent which is not installed here; None where there are no nodes to ask."""

    def near(self, standard: str, agent: str) -> str:
        """The full name of a known agent of that class whose own name is much like this one; "" without one."""

    def has_network(self, address: str) -> bool | None:
        """Whether a node is in a network that an address belongs to; None where that is not known."""

    def owner_of(self, address: str) -> str:
        """The node that has an address for itself, whatever the cluster does; "" where none is known to."""


class NoAgents:
    """A directory that knows nothing: every lookup fails."""

    def providers(self, agent: str) -> list[str]:
        return []

    def info(self, standard: str, provider: str, agent: str) -> AgentInfo | None:
        return None

    def holders(self, standard: str, provider: str, agent: str) -> list[str] | None:
        return None

    def near(self, standard: str, agent: str) -> str:
        return ""

    def has_network(self, address: str) -> bool | None:
        return None

    def owner_of(self, address: str) -> str:
        return ""


def nearest(standard: str, agent: str, names: Iterable[str]) -> str:
    """The one of these full names that `AgentDirectory.near` is asked for."""
    own = {name.rpartition(":")[2].lower(): name for name in names if name.startswith(f"{standard}:")}
    return own.get(misspelt.nearest(agent.lower(), own, 0.75), "")


#: Which packages of Debian bring the agents of a class and provider.
_PACKAGES = {
    "ocf:heartbeat": "resource-agents",
    "ocf:pacemaker": "pacemaker-resource-agents",
    "ocf:linbit": "drbd-utils",
    "ocf:ceph": "ceph-resource-agents",
    "stonith": "fence-agents",  # Debian 12 has no other; in 13 it brings all agents
}


def package_of(standard: str, provider: str) -> str:
    """The package that brings agents of that kind, "" for one that is not known."""
    return _PACKAGES.get(f"{standard}:{provider}" if provider else standard, "")


def resolve_provider(agents: AgentDirectory, agent: str) -> str:
    """The provider a bare agent name means: heartbeat, pacemaker, the first that has it, else heartbeat."""
    found = agents.providers(agent)
    for provider in ("heartbeat", "pacemaker"):
        if provider in found:
            return provider
    return found[0] if found else "heartbeat"


def agent_attributes(spec: str) -> dict[str, str]:
    """`class:provider:type` as attributes; a provider that has to be looked up is ''."""
    parts = spec.split(":")
    if len(parts) == 3:
        return {"class": parts[0], "provider": parts[1], "type": parts[2]}
    if len(parts) == 2:
        if parts[0] == "ocf":
            return {"class": "ocf", "provider": "", "type": parts[1]}
        return {"class": parts[0], "type": parts[1]}
    if spec.startswith("fence_"):
        return {"class": "stonith", "type": spec}
    return {"class": "ocf", "provider": "", "type": spec}


def named_agent(agents: AgentDirectory, name: str) -> tuple[str, str, str]:
    """Class, provider and type of an agent's name, whose first parts may be left out."""
    found = agent_attributes(name)
    kind, provider = found["type"], found.get("provider", "")
    return found["class"], provider or (resolve_provider(agents, kind) if found["class"] == "ocf" else ""), kind
