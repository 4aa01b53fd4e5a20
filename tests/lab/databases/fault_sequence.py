"""The faults that every database recipe must survive, in order."""

from __future__ import annotations

from tests.lab.databases.scenario import Scenario

SEQUENCE = (
    Scenario.switch_over,
    Scenario.cut_power,
    Scenario.recover_node,
    Scenario.partition,
    Scenario.recover_node,
    Scenario.restart,
)
