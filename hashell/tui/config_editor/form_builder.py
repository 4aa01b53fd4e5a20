"""Builds the configuration editor's forms.

This work runs in a worker thread, because building a form may require running an agent to get its metadata.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TypeVar

from hashell.authoring.cluster_agents import ClusterAgents
from hashell.grammar.configuration import Configuration
from hashell.grammar.parse.parser import CrmParser
from hashell.tui.config_editor.draft_worker import DraftWorker
from hashell.tui.draft.draft import Draft

T = TypeVar("T")


async def build_form(desk: DraftWorker, make: Callable[[Configuration, ClusterAgents], T]) -> T:
    """Build an editor form by calling `make` on the user's uncommitted configuration. Raises HashellError.

    The form sees a snapshot, so later edits do not affect it.
    """

    def work(draft: Draft) -> T:
        return make(Configuration(draft.config.root, draft.agents, CrmParser()), draft.agents)

    return await desk.do(work)
