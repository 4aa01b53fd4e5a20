"""Helpers for form tests without a cluster: the catalogue's agents, and small configurations."""

from __future__ import annotations

from lxml import etree

from hashell.authoring.cluster_agents import build_agent_info
from hashell.grammar.agent_metadata import AgentInfo, NoAgents
from hashell.grammar.configuration import Configuration
from hashell.grammar.edit.statements import Mode, apply_statements
from hashell.grammar.parse.parser import CrmParser
from hashell.ra.catalogue import known_metadata, providers_of
from tests.support.hashellcommand import CIB

PARSER = CrmParser()


class Desk(NoAgents):
    """An agent source that uses the recorded catalogue."""

    def providers(self, agent: str) -> list[str]:
        return providers_of(agent)

    def info(self, standard: str, provider: str, agent: str) -> AgentInfo | None:
        known = known_metadata(standard, provider, agent)
        return build_agent_info(known, standard, provider, agent) if known is not None else None


DESK = Desk()


def configured(text: str = "") -> Configuration:
    """Return a three-node configuration with the statements in `text`."""
    config = Configuration(etree.fromstring(CIB), DESK, PARSER)
    apply_statements(config, PARSER.parse_text(text, "file").check(), Mode.UPDATE)
    return config
