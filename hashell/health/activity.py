"""Health checks that compare the hosts with the CIB: what really runs, and whether a client would reach it."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from hashell.grammar.constraint_text.dependencies import links_in
from hashell.health.context import Context
from hashell.health.requirements import SERVERS, is_self_contained
from hashell.health.results import Check, State, conclude
from hashell.health.survey import Subject, Survey, covers
from hashell.model.hints import Advice, Remedy
from hashell.model.workloads import PROFILES
from hashell.status.dashboard.problem import abbreviate_names

#: Failed validations that no other resource can cure by starting first.
_NOT_INSTALLED = re.compile(r"find command: ((/usr)?/s?bin/)?[^/]+$|^(User|Group) \S+ doesn't exis?t")
#: OCF_ERR_ARGS and OCF_ERR_INSTALLED. The scheduler takes a probe with either result for a stopped resource.
_NOT_SET_UP = (2, 5)
#: MySQL blocks a client after 100 unfinished logins, and Galera's state transfer takes any connection for its donor.
_FRAGILE_PORTS = (3306, 4444, 4567, 4568)
_FRAGILE_PROGRAMS = {name for profile in PROFILES.values() if profile.has_fragile_port for name in profile.programs}
#: Ports of the host's own services, such as SSH and exporters, which forward nothing to a managed service.
_HOST_PORTS = (22, 25, 111, 2224, 3121, 5355, 9100, 9664)
#: Agents whose monitor tests only that something exists, unless it has this OCF_CHECK_LEVEL.
_CHECK_LEVELS = {"nginx": 10, "Filesystem": 20, "LVM-activate": 10}
_CHECK_LEVELS |= {name: profile.check_level for name, profile in PROFILES.items() if profile.check_level}


def check_activity(context: Context) -> list[Check]:
    """Check what really runs and answers. A problem counts only if it is seen twice while the cluster does nothing."""
    if not (context.is_live and context.board.have_quorum and context.hosts and context.board.resources):
        return []
    survey = Survey(context)
    found = list(_inspect(survey))
    if seen := {(each.id, each.node, each.resource) for each in found if each.state is not State.NOTE}:
        unseen = {gap.node for gap in survey.gaps}
        survey = Survey(context)
        found = [
            each
            for each in _inspect(survey)
            if each.state is not State.PROBLEM or each.node in unseen or (each.id, each.node, each.resource) in seen
        ]
        cibs = context.cib, context.connection.cib().root
        if len({frozenset(op.get("transition-magic") for op in cib.iter("lrm_rsc_op")) for cib in cibs}) > 1:
            return [Check("activity", State.UNKNOWN, "resources changed while the nodes were inspected", "try again")]
    examined = [each.id for each in survey.subjects if survey.is_observed(each)]
    agents = {each.get("id", ""): context.query.agent(each) for each in context.query.primitives()}
    if rest := [id for id, agent in agents.items() if id not in examined and not (agent.is_fencing or agent.is_remote)]:
        message = f"the state of {abbreviate_names(rest)} is taken from the cluster, and was not verified on the hosts"
        found.append(Check("scope", State.NOTE, message))
    message = f"the inspected hosts agree with the cluster on the state of {abbreviate_names(examined)}"
    return conclude("activity", found, message, examined)


def _inspect(survey: Survey) -> Iterator[Check]:
    for subject in survey.subjects:
        yield from (*_compare(survey, subject), *_report_monitor_errors(survey, subject))
    instances = [_Instance(survey, subject, node) for subject in survey.subjects for node in subject.active]
    tasks = [task for each in instances for task in each.list_tasks()]
    answers = survey.ask({node: {task[1:]: task[1:] for task in tasks if task[0] == node} for node in survey.hosts})
    yield from dict.fromkeys(check for each in instances for check in each.assess(answers))
    yield from _find_unserved_addresses(survey, instances)
    yield from sorted(set(survey.gaps), key=str)


def _compare(survey: Survey, subject: Subject) -> Iterator[Check]:
    """Report a resource that is active on a node where the cluster believes it stopped, or the reverse."""
    seen = {node: survey.observe(subject, node) for node in (*subject.active, *subject.idle)}
    for node in (each for each in subject.idle if seen[each][0] and not subject.is_cloned):
        message = f"{subject.id} is active on {node}, but the cluster believes it is stopped there ({seen[node][1]})"
        advice = f"stop it on {node} by hand; a cleanup or refresh before that can restart the service"
        yield Check("activity", State.PROBLEM, message, advice, node, subject.id)
    for node in (each for each in subject.active if seen[each][0] is False):
        message = f"{subject.id} is down on {node}, but the cluster believes it is running ({seen[node][1]})"
        advice = Advice("run `resource refresh {} {}`", subject.id, node)
        yield Check("activity", State.PROBLEM, message, advice, node, subject.id)


def _report_monitor_errors(survey: Survey, subject: Subject) -> Iterator[Check]:
    """Report the nodes that may run a resource, but on which its agent cannot tell whether it runs."""
    eligible = survey.context.eligible.get(subject.top, ())
    for node in (*subject.active, *(each for each in subject.idle if each in eligible)):
        if not (error := survey.find_monitor_error(subject, node)):
            continue
        # An agent may miss its files merely because the storage is on another node.
        is_missing_files = node in subject.idle and survey.facts[node][subject.id, "monitor"].code in _NOT_SET_UP
        if not is_missing_files or is_self_contained(survey.context.query, subject.element):
            message = f"cannot tell whether {subject.id} is active on {node}: {error}"
            yield Check(
                "activity", State.UNKNOWN, message, "the cluster's own probe may fail there too", node, subject.id
            )


def _find_unserved_addresses(survey: Survey, instances: Sequence[_Instance]) -> Iterator[Check]:
    """Report a virtual IP that is colocated with no service, beside a server that is colocated with no address.

    The server belongs to the address if a constraint connects the two, or if nothing else listens on that address.
    """
    links, _ = links_in(survey.context.cib.findall("configuration")[0])
    servers = [each for each in instances if not (each.addresses or each.subject.is_cloned)]
    for vip in (each for each in instances if each.subject.address and "listeners" in survey.facts[each.node]):
        own = [link for link in links if vip.id in (link.first, link.then)]
        if vip.subject.top != vip.id or any(link.relation == "with" and link.firm for link in own):
            continue
        served = survey.list_ports(vip.node, vip.address).difference(_HOST_PORTS)
        for server in servers:
            ties = {link.relation for link in own if {server.id, server.subject.top} & {link.first, link.then}}
            ports = [each.port for each in server.listeners if covers(each.host, vip.address)]
            if not ports or "apart" in ties:
                continue
            command = Remedy("configure colocation", f"{server.id}-with-{vip.id}", "inf:", server.subject.top, vip.id)
            if server.node != vip.node and served.isdisjoint(ports) and (ties or not served):
                what = f"nothing listens on port {ports[0]} of {vip.address} ({vip.id} on {vip.node})"
                message = f"{what}: {server.id} runs on {server.node}, and is not colocated with it"
                yield server.report("services", message, Advice("run {}", command))
            elif ties and server.node == vip.node:
                message = f"a failover can separate {server.id} from {vip.id}, because they are not colocated"
                yield server.report("services", message, Advice("run {}", command), is_sure=False)


class _Instance:
    """A resource on a node where it runs. Its service is tested at the lowest port, preferably on a managed address."""

    def __init__(self, survey: Survey, subject: Subject, node: str) -> None:
        self.survey, self.subject, self.node, self.id = survey, subject, node, subject.id
        tops = survey.context.find_colocated(subject.top, together=True) | {subject.top}
        self.addresses = [s.address for s in survey.subjects if s.address and s.top in tops and node in s.active]
        self.listeners = survey.list_listeners(subject, node)
        self.address, self.port = self._choose_endpoint()
        eligible = survey.context.eligible.get(subject.top, set())
        self.targets = [each for each in subject.idle if each in eligible]
        self.own = survey.find_node_addresses(self.address, eligible)
        self.peers = [name for name in self.own if name != node and node in self.own]

    def _choose_endpoint(self) -> tuple[str, int]:
        """Return the address and port to test. The port is 0 if no connection should be made."""
        public = [(a, each.port) for each in self.listeners for a in self.addresses if covers(each.host, a)]
        private = [("127.0.0.1", each.port) for each in self.listeners if covers(each.host, "127.0.0.1")]
        address, port = [*public, *private, (self.subject.address, 0)][0]
        is_fragile = port in _FRAGILE_PORTS or any(each.program in _FRAGILE_PROGRAMS for each in self.listeners)
        return address, 0 if is_fragile else port

    def list_tasks(self) -> Iterator[tuple[Any, ...]]:
        """Yield (node, function, argument…) for each network test. All contact the cluster's own addresses."""
        if self.port:
            yield self.node, "connect", self.address, self.port, True
            yield from ((self.node, "connect", self.own[peer].ip, self.port) for peer in self.peers)
        for peer in self.peers:
            own = self.own[peer]
            for to in (self.address, self.own[self.node].ip):
                yield (peer, "connect", to, self.port) if self.port else (peer, "resolve", own.name, own.ip, to)

    def assess(self, answers: Mapping[str, Any]) -> Iterator[Check]:
        if self.subject.address:
            yield from self._assess_address(answers)
        if self.port:
            yield from self._assess_service(answers)
        if self.listeners and self.survey.context.has_real_hosts:
            yield from (*self._assess_binding(), *self._assess_ports())
        yield from self._assess_validation()
        yield from self._assess_monitor()

    def report(self, id: str, message: str, advice: str, node: str = "", *, is_sure: bool = True) -> Check:
        return Check(id, State.PROBLEM if is_sure else State.NOTE, message, advice, node or self.node, self.id)

    def _list_owners(self, answers: Mapping[str, Any], peer: str, address: str) -> set[str]:
        """Return the nodes and other hosts that answered a peer's ARP requests, or only "" if none was sent."""
        names = {each.mac: name for name, facts in self.survey.facts.items() for each in facts.get("addresses", ())}
        macs = answers[peer].get(("resolve", self.own[peer].name, self.own[peer].ip, address), [""])
        return {names.get(mac, mac) for mac in macs}

    def _assess_address(self, answers: Mapping[str, Any]) -> Iterator[Check]:
        what = f"{self.address} ({self.id})"
        for name in (unplugged := [name for name, each in self.own.items() if not each.is_up]):
            yield self.report("target", f"{name} cannot serve {what}: {self.own[name].name} has no link", "", name)
        # In a cloud or behind proxy ARP, the network also answers for the node's own address.
        for peer in (p for p in self.peers if self._list_owners(answers, p, self.own[self.node].ip) <= {self.node}):
            owners = self._list_owners(answers, peer, self.address)
            if others := " and ".join(sorted(owners - {self.node, ""})):
                yield self.report("addresses", f"duplicate IP address: {what} leads to {others}", "remove it there")
            elif not (owners or unplugged):
                message = f"{what} on {self.node} does not answer ARP requests from {peer}"
                yield self.report("addresses", message, "check the switch ports and VLANs of both nodes")

    def _assess_service(self, answers: Mapping[str, Any]) -> Iterator[Check]:
        node, port, firewall = self.node, self.port, f"check the firewall on {self.node}"
        what = f"{self.id} runs on {node} but does not answer at {self.address} port {port}"
        peers = [peer for peer in self.peers if self._list_owners(answers, peer, self.address) == {node}]
        peers = [p for p in peers if all(each.ip != self.address for each in self.survey.facts[p]["addresses"])]
        closed = [peer for peer in peers if answers[node].get(("connect", self.own[peer].ip, port)) == "blocked"]
        if (local := answers[node].get(("connect", self.address, port, True), "open")) != "open":
            advice = Advice("run `resource restart {}`", self.id) if local == "not accepted" else firewall
            yield self.report("services", f"{what}: connections are {local}", advice)
        elif peers and all(answers[peer].get(("connect", self.address, port), "open") != "open" for peer in peers):
            # If all nodes block the port, the firewall may be meant to admit only the clients.
            yield self.report("services", f"{what} from {' '.join(peers)}", firewall, is_sure=closed != peers)
        else:
            for peer in (p for p in closed if answers[p].get(("connect", self.own[node].ip, port)) != "blocked"):
                message = f"{peer} cannot serve {self.id}: it blocks port {port}, which is open on {node}"
                yield self.report("target", message, f"check the firewall on {peer}", peer)

    def _assess_binding(self) -> Iterator[Check]:
        """Report a server that listens on none of the managed addresses that it is colocated with."""
        first = self.listeners[0]
        is_bound = any(covers(each.host, address) for each in self.listeners for address in self.addresses)
        if self.addresses and first.host != "::" and not is_bound:
            message = f"{self.id} on {self.node} listens on {first.host}, but not on {self.addresses[0]}"
            is_server = any(first.program in programs for _, programs in SERVERS.values())
            may_have_proxy = bool(self.survey.list_ports(self.node, *self.addresses).difference(_HOST_PORTS))
            advice = "if clients use that address, listen on it"
            yield self.report("services", message, advice, is_sure=is_server and not may_have_proxy)

    def _assess_ports(self) -> Iterator[Check]:
        """Report the failover targets on which another program uses one of the server's ports."""
        # The cluster frees the port of an anti-colocated resource, and systemd listens for socket units.
        if self.subject.is_cloned or self.survey.context.find_colocated(self.subject.top, together=False):
            return
        for peer in self.targets:
            for rival in self.survey.facts[peer].get("listeners", ()):
                hosts = [each.host for each in self.listeners if each.port == rival.port]
                collides = any(covers(rival.host, host) or covers(host, rival.host) for host in hosts)
                if collides and rival.program != "systemd" and self.subject.mark not in rival.marks:
                    message = f"{peer} cannot run {self.id}: {rival.program or 'a program'} uses port {rival.port}"
                    yield self.report("target", message, "stop and disable that program there", peer)

    def _assess_validation(self) -> Iterator[Check]:
        """Report the failover targets on which the agent's validation fails, although it passes on this node."""
        results = {node: facts.get((self.id, "validate-all")) for node, facts in self.survey.facts.items()}
        if not (here := results[self.node]) or here.code:
            return
        for peer in self.targets:
            if not (result := results[peer]) or not result.code:
                continue
            # A validation can fail merely because the address or the storage is on another node.
            is_excused = any(address in result.output for address in self.addresses if address != self.subject.address)
            is_excused |= not is_self_contained(self.survey.context.query, self.subject.element)
            if _NOT_INSTALLED.search(result.reason) or not is_excused:
                message = f"{peer} cannot run {self.id}: {result.reason or 'the agent gives no reason'}"
                yield self.report("target", message, f"validate-all returns {result.code} there", peer)

    def _assess_monitor(self) -> Iterator[Check]:
        """Yield a note if the resource has a monitor that passes although the service no longer works."""
        agent, unit = self.subject.agent, self.survey.facts[self.node].get(self.id)
        names = {
            part.get("name") for op in self.survey.context.query.operations(self.subject.element) for part in op.iter()
        }
        if unit and "SubState=exited" in unit.output:
            gap, advice = "a crash: systemd tracks no process", "manage the daemon's own unit, or use an OCF agent"
        elif unit and self.listeners:
            gap, advice = "a hang: it only asks systemd", "use an OCF agent that queries the service, or WatchdogSec"
        elif not (unit or self.subject.is_cloned or "OCF_CHECK_LEVEL" in names) and agent.type in _CHECK_LEVELS:
            gap = "a hang"
            advice = Advice("add one with OCF_CHECK_LEVEL={}; see `ra info {}`", _CHECK_LEVELS[agent.type], agent)
        else:
            return
        yield Check("monitors", State.NOTE, f"the monitor of {self.id} cannot notice {gap}", advice, "", self.id)
