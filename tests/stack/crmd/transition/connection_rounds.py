"""The settings and timing of attempts to connect to a remote node."""

from __future__ import annotations

from hashell.stack.crmd.controller import Controller
from tests.simulation.perfect import PerfectWorld
from tests.stack.crmd.remote.remotecluster import CONNECTION

NOT_FATAL = {"start-failure-is-fatal": "false"}
RECONNECTING = CONNECTION.replace("<nvpair", '<nvpair id="r1-r" name="reconnect_interval" value="20s"/><nvpair')
#: Seconds in which three hosts each use up the start timeout of 30 s.
ROUND = 100


def find_dc(world: PerfectWorld) -> Controller:
    return next(host.core for host in world.hosts.values() if host.core.ctx.is_dc)
