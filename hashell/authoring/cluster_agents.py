"""Agent metadata lookup for configuration editing, covering installed, bundled and well-known agents."""

from __future__ import annotations

import os
import time
from typing import TYPE_CHECKING

from hashell.authoring.candidates import Candidate
from hashell.grammar.agent_metadata import AgentInfo, Parameter, find_similar_agent
from hashell.lightclass import dataclass, replace
from hashell.model.diagnostics import HashellError
from hashell.settings import cache_dir

if TYPE_CHECKING:
    from hashell.authoring.node_agents import NodeAgents
    from hashell.authoring.node_files import NodeFiles
    from hashell.authoring.node_networks import NodeNetworks
    from hashell.client.connection import Connection
    from hashell.model.agent_metadata import AgentMetadata
    from hashell.ra.registry import AgentRegistry
    from hashell.settings import NodeSettings

# How long a missing or broken agent is cached as such.
_ABSENT_SECONDS = 60.0
# Minimum interval between checks of an agent's file. One validation looks up the same agents thousands of times.
_SAME_SECONDS = 1.0


@dataclass(frozen=True)
class _CacheEntry:
    """The cached metadata of one agent, with the agent file's version and the monotonic time of the lookup."""

    info: AgentInfo | None
    stamp: object
    when: float

    def holds(self, stamp: object) -> bool:
        """Return whether this cached agent metadata is still valid, given the agent file's current version stamp.

        A failed lookup also expires after a while, because its cause may be fixed without any change to the local agent
        file.
        """
        good = self.info is not None and not self.info.fault and not self.info.recorded
        return stamp == self.stamp and (good or time.monotonic() - self.when < _ABSENT_SECONDS)


class ClusterAgents:
    """Looks up the resource and fence agents available to a cluster, and their metadata.

    Metadata is cached until the agent may have changed.
    """

    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self._registry: AgentRegistry | None = None
        self._found: dict[tuple[str, str, str], _CacheEntry] = {}
        self._looked: dict[tuple[str, str, str], float] = {}
        self._others: NodeAgents | None = None
        self._networks: NodeNetworks | None = None
        self._files: NodeFiles | None = None

    @property
    def registry(self) -> AgentRegistry:
        if self._registry is None:
            from hashell.authoring.metadata_cache import MetadataCache
            from hashell.ra.registry import AgentRegistry

            settings = self._settings()
            texts = MetadataCache(cache_dir(os.environ) / "metadata", str(settings.agent_dir))
            self._registry = AgentRegistry.of(settings, with_bundled=_has_bundled_agents(settings), texts=texts)
        return self._registry

    def _settings(self) -> NodeSettings:
        """Return the settings, such as agent directories, of the node that commands would connect to.

        If no node is running but a stopped embedded cluster exists, return the settings of that cluster's first node.
        """
        from hashell.client.sources import LiveSource, embedded_nodes, find_source, is_running
        from hashell.settings import NodeSettings, embedded_dir

        known: NodeSettings | None = getattr(self._connection.opened, "settings", None)
        if known is not None:
            return known
        environ = {name: value for name, value in self._connection.environ().items() if name != "CIB_shadow"}
        source = find_source(environ)  # a shadow CIB uses its cluster's agents
        settings = source.settings if isinstance(source, LiveSource) else NodeSettings()
        if isinstance(source, LiveSource) and not settings.embedded and not is_running(settings):
            settings = next(iter(embedded_nodes(embedded_dir(environ))), settings)
        return _with_fallback_agent_dir(settings)

    def providers(self, agent: str) -> list[str]:
        from hashell.ra.catalogue import providers_of

        found = [p for p in self.registry.providers("ocf") if agent in self.registry.types("ocf", p)]
        return found + [p for p in providers_of(agent) if p not in found]

    def types(self, standard: str, provider: str = "") -> list[str]:
        """Return the locally installed agents of a class, or [] if the class is not supported."""
        try:
            return self.registry.types(standard, provider)
        except HashellError:
            return []

    def candidates(self) -> list[Candidate]:
        """Return completion candidates for the installed OCF and fence agents, by full name."""
        found = [Candidate(name, "agent") for name in self._installed("ocf")]
        return found + [Candidate(name, "fencing agent") for name in self._installed("stonith")]

    def _installed(self, standard: str) -> list[str]:
        """Return the full names of the locally installed agents of a class."""
        if standard != "ocf":
            return [f"{standard}:{name}" for name in self.types(standard)]
        providers = self.registry.providers("ocf")
        return [f"ocf:{provider}:{name}" for provider in providers for name in self.types("ocf", provider)]

    def metadata(self, standard: str, provider: str, agent: str, *, fresh: bool = True) -> AgentMetadata:
        """Return an agent's metadata, possibly from the cache unless `fresh`. Raises HashellError."""
        from hashell.ra.agent_types import AgentId

        wanted = AgentId(standard, provider, agent)
        known = None if fresh else self.registry.known_metadata(wanted)
        return known or self._connection.run(self.registry.metadata(wanted, fresh=fresh))

    def info(self, standard: str, provider: str, agent: str) -> AgentInfo | None:
        from hashell.ra.agent_types import AgentId

        key, now = (standard, provider, agent), time.monotonic()
        if any("/" in part or part == ".." for part in key) and self._connection.is_local:
            return AgentInfo(partial=True)  # reading the metadata would open or run a file of the caller's choice
        known = self._found.get(key)
        if known is not None and now - self._looked[key] < _SAME_SECONDS:
            return known.info
        self._looked[key] = now
        stamp = self.registry.stamp(AgentId(*key))
        if known is None or not known.holds(stamp):
            if known is not None and self._others is not None:
                self._others.forget(*key)
            known = self._found[key] = _CacheEntry(self._lookup(*key), stamp, now)
        return known.info

    def holders(self, standard: str, provider: str, agent: str) -> list[str] | None:
        """Return the other cluster nodes on which an agent is installed. Used when the agent is missing locally.

        Return None if the answer is unknown. That is the case for a CIB file, or if the agent was not found and some
        nodes did not respond.
        """
        nodes = self._nodes()
        return nodes.holders(standard, provider, agent) if nodes is not None else None

    def near(self, standard: str, agent: str) -> str:
        from hashell.ra.catalogue import known_names

        return find_similar_agent(standard, agent, [*known_names(), *self._installed(standard)])

    def has_network(self, address: str) -> bool | None:
        """Return whether any node is on a subnet that contains the address, or None if unknown."""
        networks = self._node_networks()
        return networks.hold(address) if networks is not None else None

    def owner_of(self, address: str) -> str:
        """Return the name of the cluster node that an IP address belongs to, or "" if none is known."""
        networks = self._node_networks()
        return networks.owner_of(address) if networks is not None else ""

    def has_file(self, path: str, runs: bool = False) -> bool | None:
        """Return whether a path exists on any cluster node, or None if that cannot be determined.

        If `runs` is true, the file must also be executable.
        """
        if not self.may_inspect_hosts():
            return None
        if self._files is None:
            from hashell.authoring.node_files import NodeFiles

            self._files = NodeFiles(self._connection.environ())
        return self._files.has(path, runs)

    def _node_networks(self) -> NodeNetworks | None:
        if not self.may_inspect_hosts():
            return None
        if self._networks is None:
            from hashell.authoring.node_networks import NodeNetworks

            self._networks = NodeNetworks(self._connection.environ())
        return self._networks

    def names(self) -> list[str]:
        """Return the full names of the agents installed locally or on any node of the running cluster."""
        nodes = self._nodes()
        return list(dict.fromkeys([*self.names_here(), *(nodes.names() if nodes is not None else ())]))

    def names_here(self) -> list[str]:
        """Return the full names of the locally installed agents, without querying other nodes."""
        return [name for standard in ("ocf", "stonith", "systemd") for name in self._installed(standard)]

    def may_inspect_hosts(self) -> bool:
        """Return whether the nodes can be queried, which makes the list of installed agents complete."""
        cluster = self._connection.opened
        return cluster is not None and cluster.live and not self._connection.is_local

    def _nodes(self) -> NodeAgents | None:
        """Return the helper that finds agents installed on other nodes, or None if nodes cannot be queried."""
        if self._others is None and self.may_inspect_hosts():
            from hashell.authoring.node_agents import NodeAgents

            self._others = NodeAgents(self._connection.environ(), self._settings().ocf_root)
        return self._others

    def _lookup(self, standard: str, provider: str, agent: str) -> AgentInfo | None:
        if not agent:
            return None
        key = (standard, provider, agent)
        try:
            return build_agent_info(self.metadata(*key, fresh=False), *key)
        except HashellError as error:
            from hashell.ra.agent_types import AgentId

            if self.registry.installed(AgentId(*key)):
                why = error.diagnostics[0]
                return AgentInfo(partial=True, fault=why.text(), remedy=why.remedy())
        from hashell.ra.catalogue import known_metadata

        nodes = self._nodes()
        found = (nodes.metadata(*key) if nodes is not None else None) or known_metadata(*key)
        return replace(build_agent_info(found, *key), recorded=True) if found is not None else None


def _has_bundled_agents(settings: NodeSettings) -> bool:
    """Return whether this node's cluster can run hashell's bundled agents. Pacemaker's executor cannot."""
    from hashell.client.sources import is_running

    if settings.embedded:
        return True
    if not is_running(settings):
        from hashell.ra.tool_wrappers import is_real_tool

        return not is_real_tool("pacemakerd")
    from hashell.stack.supervisor.startup_checks import foreign_server

    return not foreign_server(settings, "cib_ro")


def _with_fallback_agent_dir(settings: NodeSettings) -> NodeSettings:
    """Return node settings that use a private fallback if the agents' usual state directory does not exist.

    The fallback is in the user's cache directory. A world-writable directory such as /tmp would allow symlink attacks,
    because agents' state files have predictable names.
    """
    if settings.agent_dir.is_dir():
        return settings
    folder = cache_dir(os.environ) / "agents"
    try:
        folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    except OSError:
        return settings
    return replace(settings, agent_dir=folder)


def build_agent_info(metadata: AgentMetadata, standard: str = "", provider: str = "", agent: str = "") -> AgentInfo:
    """Convert an agent's metadata into an AgentInfo, adding hashell's built-in hints for known parameters."""
    from hashell.ra.catalogue import Hint, hints_of

    hints = hints_of(standard, provider, agent)
    former = {p.obsoletes for p in metadata.parameters}
    parameters = {}
    for one in metadata.parameters:
        hint = hints.get(one.name, Hint())
        parameters[one.name] = Parameter(
            one.name,
            one.required and one.name not in former,
            bool(one.unique_group),
            one.default or "",
            one.shortdesc,
            one.type,
            one.obsoletes,
            one.choices,
            hint.means,
            one.longdesc,
            hint.common,
            one.unique_group,
        )
    return AgentInfo(parameters, metadata.actions, metadata.shortdesc, metadata.longdesc)
