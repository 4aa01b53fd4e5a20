"""Collects what the cluster believes about each resource, and what the nodes report, for comparison."""

from __future__ import annotations

import re
import sys
from collections.abc import Iterator
from contextlib import suppress
from ipaddress import ip_address, ip_interface, ip_network
from typing import Any, NamedTuple

from lxml.etree import _Element

from hashell.health.context import Context
from hashell.health.prober import Prober
from hashell.health.requirements import SERVERS
from hashell.model.fencing_lease_policy.agent_traits import ADDRESSES, NAMESPACE
from hashell.model.secrets import PLACEHOLDER
from hashell.model.workloads import PROFILES
from hashell.ra import bundled_agents
from hashell.ra.agent_types import AgentId, AgentJob
from hashell.ra.environment import daemon_environment, ocf_environment
from hashell.ra.systemd import unit_name

#: Agents that contact hosts outside the cluster.
_OUTSIDE = "aliyun|aws|azure-ev|gcp|ibm|oci|openstack|osc|powervs|dnsupdate|vmware|ping|booth|smb-share"
_INTRUSIVE = tuple(name for name, profile in PROFILES.items() if profile.has_intrusive_monitor)
#: LVM rescans all disks. Route needs the virtual IP.
_UNSAFE = {"monitor": _OUTSIDE, "validate-all": f"{_OUTSIDE}|LVM|Route"}
_HISTORY = "status/node_state[@uname='{}']/lrm/lrm_resources/lrm_resource[@id='{}']/lrm_rsc_op"
_OTHER_UNIT = r"(?!hashell|pacemaker|user@).*\.service"
_BLANK_NODE = dict.fromkeys(("HA_RSCTMP", "HA_VARRUN", "HASHELL_NODE_NAME"), "/dev/null/none")
#: In milliseconds. Up to this interval, the cluster's own monitor notices a failure soon enough.
_PROMPT = 60_000


class Subject(NamedTuple):
    """A primitive that is at rest. `idle` are the nodes on which the cluster has found it stopped."""

    id: str
    element: _Element
    agent: AgentId
    top: str  #: the id of the outermost resource
    is_cloned: bool
    active: list[str]
    idle: list[str]
    address: str  #: the IP address that it manages, or ""
    mark: str  #: identifies its processes: a unit, or a variable that they inherit from the agent


class Survey(Prober):
    """The resources at rest, and the addresses, listening sockets, units and agent results of each node."""

    def __init__(self, context: Context) -> None:
        self.context = context
        # The settings of an embedded remote node, which its agents need, are not known here.
        nodes = context.list_online("member", *(["remote"] if context.has_real_hosts else []))
        super().__init__("activity", {node: host for node, host in context.hosts.items() if node in nodes})
        self._attributes = {node.name: node.attrs for node in context.working_set.nodes}
        self.subjects = [each for element in context.query.primitives() for each in self._describe(element)]
        self.facts = self.ask({node: dict(self._list_tasks(node)) for node in self.hosts})

    def observe(self, subject: Subject, node: str) -> tuple[bool | None, str]:
        """Return whether a resource works on a node, or None if that is unknown, and the evidence."""
        facts = self.facts[node]
        if subject.address and "addresses" in facts:
            # The servers behind a load balancer keep its address on their loopback interface.
            names = " ".join(each.name for each in facts["addresses"] if each.ip == subject.address)
            return None if names == "lo" else bool(names), f"{subject.address} is on {names or 'no interface'}"
        if state := re.search("ActiveState=(active|inactive|failed)", getattr(facts.get(subject.id), "output", "")):
            return state[1] == "active", f"{subject.mark} is {state[1]}"
        result, control = facts.get((subject.id, "monitor")), facts.get((subject.id, "control"))
        if not result or (result.uses_tools if result.code else control and not control.code):
            return None, ""
        if self.find_monitor_error(subject, node):
            return None, ""
        return not result.code, result.reason or f"the agent's monitor returns {result.code}"

    def find_monitor_error(self, subject: Subject, node: str) -> str:
        """Describe a result of the agent's monitor that shows neither a running nor a stopped resource, or return "".

        On the active node, an error with a reason shows that the resource is down, so it does not count.
        """
        result = self.facts[node].get((subject.id, "monitor"))
        if not result or result.code in (0, 7) or (node in subject.active and result.reason):
            return ""
        return f"the agent's monitor returns {result.code}" + (f" ({result.reason})" if result.reason else "")

    def is_observed(self, subject: Subject) -> bool:
        """Return whether a resource's state is known on all its idle nodes or, without any, on all its active nodes."""
        nodes = subject.idle or subject.active
        return bool(nodes) and all(self.observe(subject, node)[0] is not None for node in nodes)

    def list_listeners(self, subject: Subject, node: str) -> list[Any]:
        """Return the listening sockets of a resource on a node, by port."""
        found = sorted(self.facts[node].get("listeners", ()), key=lambda each: each.port)
        if not self.context.has_real_hosts:
            return [
                s for s in found if {subject.mark, f"HA_RSCTMP={self.hosts[node].settings.agent_dir}"} <= {*s.marks}
            ]
        # A server that is started through su, or that sets its process title, loses the agent's environment.
        port, programs = SERVERS.get(subject.agent.type if subject.agent.klass == "ocf" else "", ("", ()))
        values = self.context.query.parameters(subject.element)
        port = port if sum(each.agent == subject.agent for each in self.subjects) == 1 else ""
        by_port = [s for s in found if str(s.port) == values.get("pgport", values.get("port", port))]
        by_port = [s for s in by_port if not any(re.fullmatch(_OTHER_UNIT, mark) for mark in s.marks)]
        return [s for s in found if subject.mark in s.marks] or [s for s in by_port if s.program in programs]

    def list_ports(self, node: str, *addresses: str) -> set[int]:
        """Return the TCP ports on which any program on a node accepts connections to one of the addresses."""
        return {s.port for s in self.facts[node]["listeners"] if any(covers(s.host, each) for each in addresses)}

    def find_node_addresses(self, address: str, nodes: set[str]) -> dict[str, Any]:
        """Map nodes to their own address in the subnet of `address`, if that is a managed IPv4 address."""
        managed = {each.address for each in self.subjects if "." in each.address}
        return {
            node: own
            for node in sorted(nodes & self.facts.keys() if address in managed else ())
            for own in reversed(self.facts[node].get("addresses", []))
            if own.mac and own.ip not in managed and ip_address(address) in ip_network(own.cidr, strict=False)
        }

    def _describe(self, element: _Element) -> Iterator[Subject]:
        query, id, agent = self.context.query, element.get("id", ""), self.context.query.agent(element)
        views = [view for view in self.context.board.resources if view.id.partition(":")[0] == id]
        parents = list(element.iterancestors("group", "clone", "master", "bundle"))
        is_busy = any(v.is_changing or v.pending or v.next_action or v.failed or v.lost for v in views)
        if is_busy or agent.is_fencing or agent.is_remote or any(each.tag == "bundle" for each in parents):
            return
        running = [node for view in views for node in view.nodes]
        # Without a history, the cluster does not probe there either, as with resource-discovery=never.
        idle = [n for n in self.hosts if n not in running and query.root.findall(_HISTORY.format(n, id))]
        is_cloned, address = any(each.tag != "group" for each in parents), ""
        values = query.parameters(element, self._attributes[running[0]] if running else None)
        if agent.type in ADDRESSES and not (is_cloned or values.get(NAMESPACE)):
            with suppress(ValueError):
                address = str(ip_interface(values.get(ADDRESSES[agent.type], "")).ip)
        top, active = [element, *parents][-1].get("id", ""), [node for node in running if node in self.hosts]
        mark = f"OCF_RESOURCE_INSTANCE={id}" if agent.klass == "ocf" else unit_name(agent.type)
        yield Subject(id, element, AgentId(*agent), top, is_cloned, active, idle, address, mark)

    def _list_tasks(self, node: str) -> Iterator[tuple[Any, list[Any]]]:
        """Yield what to ask a node. No agent of a clone is run, because its monitor may maintain replication state."""
        query, is_real = self.context.query, self.context.has_real_hosts
        settings = self.context.settings if is_real else self.hosts[node].settings
        yield from ((name, [f"list_{name}"]) for name in (["listeners", "addresses"] if is_real else ["listeners"]))
        for subject in (each for each in self.subjects if node in (*each.active, *each.idle)):
            agent, values = subject.agent, query.parameters(subject.element, self._attributes[node])
            if agent.klass == "systemd" and is_real:
                yield subject.id, ["run", ["systemctl", "show", "-p", "ActiveState,SubState", "--", subject.mark]]
            may_run = self.context.scope.agents and agent.klass == "ocf"
            if not may_run or subject.is_cloned or PLACEHOLDER in values.values():
                continue
            paths = [folder / agent.provider / agent.type for folder in settings.ocf_folders]
            paths += filter(None, [bundled_agents.ocf_path(agent.provider, agent.type)])
            commands = [bundled_agents.command(path, sys.executable) for path in paths]
            job = AgentJob(agent, subject.id, "", params={**values, "CRM_meta_interval": "0", "CRM_meta_on_node": node})
            env = ocf_environment(daemon_environment(settings, {}, sys.executable), job, str(settings.ocf_root))
            intervals = (int(op.get("interval", "0")) for op in query.root.iterfind(_HISTORY.format(node, subject.id)))
            is_known = subject.address or (node in subject.active and any(0 < each <= _PROMPT for each in intervals))
            for action in (
                ["validate-all"] if is_known or agent.type.startswith(_INTRUSIVE) else ["validate-all", "monitor"]
            ):
                if not re.match(_UNSAFE[action], agent.type):
                    yield (subject.id, action), ["run_agent", commands, action, env]
                    # Embedded nodes share a host, so an agent may see another node's service. A blank node shows that.
                    if action == "monitor" and not is_real:
                        yield (subject.id, "control"), ["run_agent", commands, action, env | _BLANK_NODE]


def covers(listening: str, address: str) -> bool:
    """Return whether a socket that is bound to `listening` accepts connections to `address`."""
    return listening in (address, "*", "::" if ":" in address else "0.0.0.0")
