"""A simulated database that is driven by the lines of a scenario."""

from __future__ import annotations

from hashell.model.replica_list import read_lists
from tests.simulation.replays import parse_steps
from tests.simulation.scenario_files import build_scenario, parse_text
from tests.simulation.sites import ELECTING, REPLICATED


class Run:
    """A cluster with the database, whose primary is on n1."""

    token = 300

    def __init__(self, settings):
        script = parse_text(f"set site=combined workload=database token={self.token} {settings}", "the test")
        self.scenario = build_scenario(script.settings)
        self.cluster = self.scenario.cluster
        self.scenario.begin()
        if script.settings.replication != ELECTING:  # That has its first database on n1.
            self.perform("operation move subject=database node=n1 wait=20", "operation clear subject=database node=n1")
        assert self.wait_for_primary("n1")

    def perform(self, *lines):
        for step in parse_steps(self.scenario, "\n".join(lines)):
            self.scenario.perform(step)

    def wait_for_primary(self, name, seconds=60.0):
        replica = self.cluster.nodes[int(name[1:])].machine.replica
        return self.cluster.net.run_until(lambda: replica.is_writable and self.cluster.writer.is_served, seconds)

    def read_cib(self, name):
        return self.cluster.nodes[int(name[1:])].processes["cib"].core.document

    def read_list(self, name):
        return read_lists(self.read_cib(name)).get(REPLICATED)

    def strand_n2(self):
        """Let n1 write alone and lose it for good. Then start the replica on n2 again."""
        self.perform("operation standby subject=n2 wait=15", "fault dead_host node=n1 wait=15")
        self.perform("operation online subject=n2 through=n2 wait=5")
