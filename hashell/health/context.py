"""The snapshot of a cluster that all health checks share."""

from __future__ import annotations

import os
from dataclasses import dataclass
from functools import cached_property

from hashell.client.connection import Connection
from hashell.client.host import Host, local_hostname, map_hosts, read_local_conf
from hashell.client.secrets.node_discovery import Nodes
from hashell.client.sources import LiveSource, find_present
from hashell.health.results import Check
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError
from hashell.model.query import CibQuery
from hashell.overview.diagnosis import with_diagnoses
from hashell.overview.live.snapshot_reader import read_current_status
from hashell.settings import NodeSettings
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.status.allowed_nodes import find_eligible_nodes, list_colocations
from hashell.status.dashboard.board_builder import read_board, read_full_status
from hashell.status.membership.peer_diagnosis import inspect_absent_nodes
from hashell.status.membership.status_collector import read_ring
from hashell.why.advice import Adviser
from hashell.why.resources import CauseTracer

_HOST_TIMEOUT = 15.0


@dataclass(frozen=True)
class Scope:
    """Options that select whether health checks contact other nodes and fence devices, and run agents."""

    peers: bool = True  #: log in to the other nodes
    devices: bool = True  #: ask the fence devices for the power state
    agents: bool = True  #: run resource agents outside the cluster's control, which unattended checks must not do


class Context:
    """The cluster state that all health checks share, read once. Raises HashellError without a CIB."""

    def __init__(self, connection: Connection, scope: Scope) -> None:
        self.connection, self.scope = connection, scope
        self.source = connection.cluster().source
        self.is_live = isinstance(self.source, LiveSource)
        self.settings = self.source.settings if isinstance(self.source, LiveSource) else NodeSettings()
        self.board = connection.result_of((read_current_status if self.is_live else read_board)(connection.cluster()))
        self.cib = connection.cib().root
        if not self.is_live:  # a file is checked as it is, even if it has no node state
            self.board = with_diagnoses(self.board, self.cib, find_present(self.source))
        self.ring = connection.run(read_ring(self.settings)) if self.is_live else None
        if scope.peers:
            membership = inspect_absent_nodes(self.source, self.board.membership, _HOST_TIMEOUT)
            self.board = replace(self.board, membership=membership)
        self.query = CibQuery(self.cib)
        self.working_set = read_full_status(self.cib, find_present(self.source))
        self.eligible = find_eligible_nodes(self.working_set)
        self.results: list[Check] = []  #: of the checks that have run so far
        self.local_name = self.settings.name or (self.ring.name(self.ring.here) if self.ring else local_hostname())

    @property
    def has_real_hosts(self) -> bool:
        """Return whether this is a live cluster on real hosts, rather than a CIB file or an embedded cluster."""
        return self.is_live and not self.settings.embedded

    @cached_property
    def conf(self) -> CorosyncText | None:
        """Return the local corosync.conf. Raises HashellError."""
        return read_local_conf(self.settings)

    def find_colocated(self, top: str, *, together: bool) -> set[str]:
        """Return the top-level resources that a mandatory colocation keeps with `top`, or else apart from it."""
        pairs = ({one.id, other.id} for one, other, sign, _ in list_colocations(self.working_set) if sign == together)
        return {id for pair in pairs if top in pair for id in pair} - {top}

    @cached_property
    def adviser(self) -> Adviser:
        """Return the adviser that tries remedies on this CIB. Raises HashellError if the scheduler rejects it."""
        return Adviser(CauseTracer(self.cib, self.working_set.now))

    def list_online(self, *kinds: str) -> list[str]:
        """Return the nodes of these kinds (member, remote, guest, voter) that are in the cluster now."""
        names = [n.name for n in self.board.nodes if n.kind in kinds and n.state not in ("offline", "UNCLEAN")]
        return names + [name for name, is_member in self.board.voters if is_member and "voter" in kinds]

    def list_responsive(self) -> list[str]:
        """Return the members whose daemons should answer. The status checks report the other ones."""
        reported = {node for node, _, _ in self.board.unresponsive_daemons}
        reported |= {node.name for node in self.board.nodes if node.state == "pending"}
        members = self.list_online("member") if self.board.stalled_since is None else []
        return [node for node in members if node not in reported]

    @cached_property
    def access(self) -> dict[str, Host | str]:
        """Map each online node that the health checks should inspect to a `Host` for running commands on it.

        If the login to a node fails, its value is the error message instead.
        """
        names = [n for n in self.list_online("member", "remote", "voter") if self.scope.peers or n == self.local_name]
        return self.connect(names, _HOST_TIMEOUT)

    def connect(self, names: list[str], timeout: float) -> dict[str, Host | str]:
        """Test the login to each node, and map its name to a `Host` or to the error message.

        `timeout` limits each command on the host, in seconds.
        """
        if os.geteuid() and not self.settings.embedded:
            return dict.fromkeys(names, "this needs root")
        nodes = Nodes.find(self.cib, self.settings)

        def log_in(host: Host) -> Host | str:
            if not host.local and (host.name in nodes.members or host.name in nodes.remotes):
                host = nodes.locate(host.name)
            host = replace(host, seconds=timeout)
            try:
                host.run("true")
            except HashellError as error:
                return error.diagnostics[0].text()
            return host

        return dict(zip(names, map_hosts((Host(n, self.settings, local=n == self.local_name) for n in names), log_in)))

    @property
    def hosts(self) -> dict[str, Host]:
        """Return the hosts on which the health checks can run commands, by node name."""
        return {name: host for name, host in self.access.items() if isinstance(host, Host)}
