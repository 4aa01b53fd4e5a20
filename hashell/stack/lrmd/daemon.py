"""The executor daemon, which runs resource agents on a cluster node.

Operations on fence devices are passed to the fencer. Virtual IPs are registered with the fencing lease, which blocks
their traffic if the node is isolated.
"""

from __future__ import annotations

import asyncio
import logging

from hashell.model.diagnostics import HashellError
from hashell.ra.agent_class import AgentClass
from hashell.ra.agent_types import AgentJob
from hashell.ra.ocf import OcfClass
from hashell.ra.stonith import StonithClass
from hashell.ra.virtual_ip.dispatcher import AddressDispatcher
from hashell.settings import NodeSettings
from hashell.stack.effects import RunAgent
from hashell.stack.fencing_lease.lease_guard import LeaseGuard
from hashell.stack.lrmd.executor_base import ExecutorBase
from hashell.stack.lrmd.fence_resources import FenceResources
from hashell.stack.lrmd.fenced_peers import FencedPeers
from hashell.stack.lrmd.postgresql_agent import PostgresqlAgent

log = logging.getLogger(__name__)


class ExecutorDaemon(ExecutorBase):
    def __init__(self, settings: NodeSettings, stop: asyncio.Event) -> None:
        super().__init__(settings, stop, "lrmd")
        self._fenced_peers = self.own(FencedPeers(settings, self._list_running))
        self.replicas.explain = self._postgresql.explain

    def run_agent(self, asked: RunAgent) -> None:
        super().run_agent(asked)
        self._fenced_peers.note_job(asked.job)

    def _list_running(self) -> list[AgentJob]:
        return self.core.list_running() if self.core is not None else []

    def choose_classes(self, classes: list[AgentClass]) -> list[AgentClass]:
        self._postgresql = self.own(PostgresqlAgent(self.settings, self._record))
        fencing = self.own(FenceResources(self.settings, self._fencer_lost))
        for klass in classes:
            if isinstance(klass, StonithClass):
                klass.runner = fencing.run
            elif isinstance(klass, OcfClass):
                klass.electing = self._postgresql.run
                if not self.settings.embedded:  # embedded nodes only simulate IPs
                    klass.addresses = self.own(AddressDispatcher(LeaseGuard(self.settings.address_dir)))
        return classes

    def _fencer_lost(self) -> None:
        self.deliver(lambda core: core.fencer_lost(self.now()))


async def main(settings: NodeSettings, stop: asyncio.Event) -> int:
    """Run the executor until `stop` is set; returns the exit code of the process."""
    try:
        return await ExecutorDaemon(settings, stop).run()
    except HashellError as error:
        log.error("%s", error)
        return int(error.exit_code)
