"""The Add dialog, which searches wizards, agents and all other types of configuration object."""

from __future__ import annotations

from collections.abc import Sequence

from textual.worker import get_current_worker

from hashell.authoring.cluster_agents import ClusterAgents
from hashell.authoring.forms.catalogue import CatalogueEntry, list_catalogue, search_catalogue
from hashell.grammar.configuration import Configuration
from hashell.tui.draft.draft import Draft
from hashell.tui.screens.pick_list import Item, PickList


def agents_of(draft: Draft) -> tuple[ClusterAgents, list[str], bool]:
    """Return the information about resource agents that the editor's Add dialog needs.

    The result is (lookup object for the cluster's agents, names of this host's agents, whether all installed agents are
    known).
    """
    return draft.agents, draft.agents.names_here(), draft.agents.may_inspect_hosts()


class AddDialog(PickList):
    """The dialog in which the user chooses the agent, wizard or type of configuration object to add.

    Its result is a string that identifies the choice, or None if the user cancels.

    `here` names this host's agents, which are listed while those of other nodes are being fetched. If `only` is true,
    agents missing from `here` are marked as not installed. `kind` restricts the choices to a prefix such as "stonith:".
    """

    DEFAULT_CSS = """
    AddDialog > Vertical { height: 90%; }
    AddDialog OptionList { height: 1fr; max-height: 100%; }
    """

    def __init__(
        self,
        config: Configuration,
        agents: ClusterAgents,
        here: Sequence[str] = (),
        *,
        only: bool = False,
        kind: str = "",
        question: str = "What should the cluster run?",
        hint: str = "website, postgres, virtual IP, power switch …",
    ) -> None:
        super().__init__(question, self._found, hint=hint)
        self._config, self._agents, self._kind = config, agents, kind
        self._things: Sequence[CatalogueEntry] = list_catalogue(config, here, only=only)

    def on_mount(self) -> None:
        super().on_mount()
        self.run_worker(self._fetch_node_agents, thread=True, exit_on_error=False)

    def _fetch_node_agents(self) -> None:
        """Fetch the names of the agents installed on the cluster nodes, and update the Add dialog's choices.

        This runs in a worker thread, so that the dialog is usable in the meantime.
        """
        things = list_catalogue(self._config, self._agents.names(), only=self._agents.may_inspect_hosts())
        if not get_current_worker().is_cancelled:
            self.app.call_from_thread(self._update_choices, things)

    def _update_choices(self, things: Sequence[CatalogueEntry]) -> None:
        self._things = things
        self.renew()

    def _found(self, text: str) -> list[Item]:
        things = [thing for thing in self._things if thing.what.startswith(self._kind)]
        return [(thing.what, thing.name, thing.about) for thing in search_catalogue(things, text)]
