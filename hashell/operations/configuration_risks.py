"""The risks that the configuration alone shows. Unlike `risks`, this does not load the scheduler."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.authoring.hazard_checks import find_hazards
from hashell.authoring.record_keeping import check_overrides
from hashell.grammar.diagnostics import OneNodeOnly
from hashell.grammar.editable_cib import Cib
from hashell.operations.harm import Risk

if TYPE_CHECKING:
    from lxml.etree import _Element as Element

    from hashell.grammar.agent_metadata import AgentDirectory


def find_configuration_risks(before: Element, after: Element, agents: AgentDirectory | None = None) -> list[Risk]:
    """Return the risks that a change introduces and that the configuration alone shows, as in a CIB file."""
    risks = [*map(Risk.of_data_loss, check_overrides(before, after))]
    for each in find_hazards(Cib(before), Cib(after), agents):
        warning = each.as_warning() if isinstance(each, OneNodeOnly) else each
        risks.append(Risk.of_data_loss(warning)._replace(hazard=each.hazard))
    return risks
