"""The editor's full-screen pages: the constraint graph and the fence devices."""

from __future__ import annotations

from typing import ClassVar

from lxml import etree
from textual import on
from textual.app import ComposeResult
from textual.binding import Binding
from textual.screen import Screen

from hashell.grammar.configuration import Configuration
from hashell.model.cib.merge import are_elements_equal
from hashell.tui.cluster_view import ClusterView
from hashell.tui.config_editor.fencing_page import DeviceTester, FencingPage
from hashell.tui.config_editor.graph_view import GraphView
from hashell.tui.panes.title_bar import Heading


class GraphScreen(Screen[str]):
    """The constraint graph screen, starting at the object `wanted`. Its result is the id to edit, or ''."""

    BINDINGS: ClassVar = [Binding("escape,q,G", "dismiss('')", "Back")]

    def __init__(self, view: ClusterView, config: Configuration, wanted: str = "") -> None:
        super().__init__()
        self._view, self._config, self._wanted = view, config, wanted

    def compose(self) -> ComposeResult:
        yield Heading(self._view, "Constraint graph")
        yield GraphView(self._config, self._wanted)

    def show(self, config: Configuration) -> None:
        """Redraw the graph if the configuration has changed. Status changes are ignored."""
        before, self._config = self._config, config
        if not are_elements_equal(before.configuration, config.configuration):
            for graph in self.query(GraphView):
                graph.show(config)

    def on_graph_view_chosen(self, event: GraphView.Chosen) -> None:
        self.dismiss(event.subject)


class FencingScreen(Screen[FencingPage.Chosen | FencingPage.Wanted | FencingPage.SwitchedOn | None]):
    """The fencing screen. Its result is a request to edit or add a device or to enable fencing, or None."""

    BINDINGS: ClassVar = [Binding("escape,q,F", "dismiss", "Back")]

    def __init__(self, view: ClusterView, cib: etree._Element, ask: DeviceTester | None) -> None:
        super().__init__()
        self._view, self._cib, self._ask = view, cib, ask

    def compose(self) -> ComposeResult:
        yield Heading(self._view, "Fence devices by node")
        yield FencingPage(self._cib, self._ask)

    def show(self, cib: etree._Element) -> None:
        """Redraw the fencing screen from `cib`, after the edited configuration or the cluster status changed."""
        self._cib = cib
        for page in self.query(FencingPage):
            page.show(cib)

    @on(FencingPage.Chosen)
    @on(FencingPage.Wanted)
    @on(FencingPage.SwitchedOn)
    def _return_request(self, event: FencingPage.Chosen | FencingPage.Wanted | FencingPage.SwitchedOn) -> None:
        self.dismiss(event)
