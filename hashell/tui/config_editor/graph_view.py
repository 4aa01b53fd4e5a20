"""The constraint graph widget, in which the arrow keys follow edges between resources."""

from __future__ import annotations

from typing import ClassVar

from lxml import etree
from rich.segment import Segment
from rich.style import Style
from textual import events
from textual.app import ComposeResult
from textual.binding import Binding
from textual.containers import Vertical
from textual.geometry import Region, Size
from textual.message import Message
from textual.screen import Screen
from textual.scroll_view import ScrollView
from textual.strip import Strip
from textual.widgets import Static

from hashell.grammar.configuration import Configuration
from hashell.grammar.constraint_text.dependencies import sentences_in
from hashell.model.cib.merge import are_elements_equal
from hashell.tui.cluster_view import ClusterView
from hashell.tui.config_editor.constraint_graph.drawing import Drawing, DrawnEdge, GraphItem, draw
from hashell.tui.panes.header import Heading
from hashell.tui.themes import palette
from hashell.tui.widgets.key_hints import KeyHints

_KEYS = "▶ starts after  ● runs with  ✗ apart  ←↑↓→ Walk  Enter Open  Esc Back"


class GraphCanvas(ScrollView, can_focus=True):
    """A scrollable diagram that draws resources in boxes, and constraints as lines between them.

    The user can select a resource, or move from there onto one of its constraints.
    """

    DEFAULT_CSS = "GraphCanvas { height: 1fr; scrollbar-size: 1 1; }"
    BINDINGS = [
        Binding("left", "along(-1)", show=False),
        Binding("right", "along(1)", show=False),
        Binding("up", "next(-1)", show=False),
        Binding("down", "next(1)", show=False),
        Binding("pageup", "page(-1)", show=False),
        Binding("pagedown", "page(1)", show=False),
        Binding("home", "edge(0)", show=False),
        Binding("end", "edge(-1)", show=False),
        Binding("enter", "open", show=False),
    ]

    class Moved(Message):
        """Posted when the selection in the constraint graph changes."""

    def __init__(self, wanted: str = "") -> None:
        super().__init__()
        self._wanted = wanted  # id of the initial selection
        self.drawing = Drawing()
        self.spot: GraphItem | None = None
        self.track: DrawnEdge | None = None  # the selected edge; `spot` is where it was entered
        self.link = 0  # index of the selected constraint on that edge
        self._configuration: etree._Element | None = None
        self._width = 0  # width of the current layout
        self._styles: dict[str, Style] = {}

    # -- data ---------------------------------------------------------------------------------------------------

    def show(self, configuration: etree._Element) -> None:
        """Draw the constraint graph for a new configuration, keeping the same object selected."""
        self._configuration = configuration
        self._draw()

    def _draw(self) -> None:
        if self._configuration is None or not self.size.width:
            return
        wanted, self._width = self.subject or self._wanted, self.size.width
        self.drawing = draw(self._configuration, self._width)
        self.virtual_size = Size(self.drawing.width, self.drawing.height)
        self.track = None
        self.spot = next(iter(self.drawing.spots), None)
        self.select(wanted)

    def select(self, subject: str) -> bool:
        """Select a resource or constraint by id, and return whether it exists."""
        spot = next((one for one in self.drawing.spots if one.subject == subject), None)
        track = next((one for one in self.drawing.tracks if any(link.id == subject for link in one.links)), None)
        if spot is None and track is not None:
            self.spot, self.track = track.left, track
            self.link = next(n for n, link in enumerate(track.links) if link.id == subject)
        elif spot is not None:
            self.spot, self.track = spot, None
        self._follow()
        return spot is not None or track is not None

    @property
    def subject(self) -> str:
        """The id of the selected object, or ''."""
        if self.track is not None:
            return self.track.links[self.link].id
        return self.spot.subject if self.spot is not None else ""

    def selected_constraints(self) -> list[str]:
        """Return the ids of the selected resource's constraints, or of the selected constraint."""
        if self.track is not None or (self.spot is not None and self.spot.is_rule):
            return [self.subject]
        drawing = self.drawing
        found = [link.id for track in drawing.tracks for link in track.links if self.subject in (link.first, link.then)]
        return list(dict.fromkeys(found))

    # -- moving -------------------------------------------------------------------------------------------------

    def _edges_on_side(self, side: int) -> list[DrawnEdge]:
        """Return the constraint graph edges attached to one side of the selected box, from top to bottom.

        `side` is -1 for the left and 1 for the right.
        """
        spot = self.spot
        found = [t for t in self.drawing.tracks if spot is (t.right if side < 0 else t.left)]
        return sorted(found, key=lambda t: (t.left if side < 0 else t.right).y)

    def action_along(self, side: int) -> None:
        """Move the selection left or right in the constraint graph.

        It moves onto an edge, from an edge to its end, or to the nearest box if there is no edge.
        """
        if self.track is not None:
            self.spot, self.track = (self.track.left if side < 0 else self.track.right), None
        elif tracks := self._edges_on_side(side):
            self.track, self.link = tracks[0], 0
        elif (near := self._nearest_item(side)) is not None:
            self.spot = near
        self._follow()

    def _nearest_item(self, side: int) -> GraphItem | None:
        """Return the nearest selectable item in another box of the graph, to the left (-1) or right (1)."""
        here = self.spot
        if here is None:
            return None
        found = [s for s in self.drawing.spots if (s.x > here.x + here.width if side > 0 else s.x + s.width < here.x)]
        return min(found, key=lambda s: (abs(s.y - here.y) * 3 + abs(s.x - here.x), s.y), default=None)

    def action_next(self, step: int) -> None:
        """Move the selection up or down in the constraint graph.

        It moves to the next constraint if an edge is selected, otherwise to the nearest item.
        """
        if self.track is not None:
            side = -1 if self.spot is self.track.right else 1
            rules = [(track, number) for track in self._edges_on_side(side) for number in range(len(track.links))]
            place = rules.index((self.track, self.link)) + step
            self.track, self.link = rules[min(max(place, 0), len(rules) - 1)]
        elif self.spot is not None:
            here = self.spot
            found = [s for s in self.drawing.spots if (s.y - here.y) * step > 0]
            self.spot = min(found, key=lambda s: (abs(s.y - here.y) + abs(s.x - here.x) * 2, s.x), default=here)
        self._follow()

    def action_page(self, step: int) -> None:
        for _ in range(max(self.size.height // 2, 1)):
            self.track = None
            self.action_next(step)

    def action_edge(self, end: int) -> None:
        if self.drawing.spots:
            self.spot, self.track = self.drawing.spots[end], None
            self._follow()

    def action_open(self) -> None:
        if self.subject:
            self.post_message(GraphView.Chosen(self.subject))

    def on_click(self, event: events.Click) -> None:
        x, y = event.x + int(self.scroll_offset.x), event.y + int(self.scroll_offset.y)
        spot = next((s for s in self.drawing.spots if s.y == y and s.x <= x < s.x + s.width), None)
        track = next((t for t in self.drawing.tracks if (x, y) in t.cells), None)
        if spot is None and track is None:
            return
        again = event.chain > 1
        self.spot, self.track, self.link = (spot, None, 0) if spot is not None else (track.left, track, 0)  # type: ignore[union-attr]
        self._follow()
        if again:
            self.action_open()

    def _follow(self) -> None:
        """Scroll the selection into view and redraw."""
        place = self.spot
        if self.track is not None:
            place = self.track.right if place is self.track.left else self.track.left
        if place is not None:
            region = Region(max(place.x - 3, 0), max(place.y - 1, 0), place.width + 6, 4)
            self.scroll_to_region(region, animate=False, force=True)
        self.refresh()
        self.post_message(self.Moved())

    # -- drawing ------------------------------------------------------------------------------------------------

    def on_mount(self) -> None:
        self._styles = palette(self.app.current_theme)

    def on_resize(self) -> None:
        if self.size.width != self._width:
            self._draw()

    def notify_style_update(self) -> None:
        super().notify_style_update()
        self._styles = palette(self.app.current_theme)

    def render_line(self, y: int) -> Strip:
        """Render one visible line of the graph."""
        left, row = int(self.scroll_offset.x), int(self.scroll_offset.y) + y
        width, ground = self.size.width, self.rich_style
        cells = [(" ", ground)] * width
        for x, text, style in self.drawing.texts.get(row, ()):
            look = ground + self._styles.get(style, Style())
            for number, letter in enumerate(text, start=x - left):
                if 0 <= number < width:
                    cells[number] = (letter, look)
        lit = self.track.cells if self.track is not None else {}
        for number in range(width):
            place = (number + left, row)
            if (joint := self.drawing.joints.get(place)) is not None:
                cells[number] = (joint, ground + self._styles.get("mark" if place in lit else "dim", Style()))
            if place in lit:
                cells[number] = (cells[number][0], cells[number][1] + Style(bold=True, reverse=not self.has_focus))
        self._mark(cells, left, row)
        return Strip([Segment(letter, style) for letter, style in cells], width)

    def _mark(self, cells: list[tuple[str, Style]], left: int, row: int) -> None:
        spot = self.spot
        if spot is None or spot.y != row:
            return
        for number in range(spot.x - left, spot.x - left + spot.width):
            if 0 <= number < len(cells):
                look = Style(underline=True) if self.track is not None else Style(reverse=True)
                cells[number] = (cells[number][0], cells[number][1] + look)


class GraphView(Vertical):
    """The constraint graph, with the selection's constraints listed below it. `wanted` is the id to select first."""

    DEFAULT_CSS = """
    GraphView { height: 1fr; }
    GraphView > #graph-rules { height: 4; padding: 0 1; border-top: solid $panel; }
    """

    class Chosen(Message):
        """Posted when the user opens a resource or constraint."""

        def __init__(self, subject: str) -> None:
            super().__init__()
            self.subject = subject

    def __init__(self, config: Configuration, wanted: str = "") -> None:
        super().__init__()
        self._config, self._wanted = config, wanted
        self._sentences: dict[str, str] = {}

    def compose(self) -> ComposeResult:
        yield GraphCanvas(self._wanted)
        yield Static(id="graph-rules", markup=False)
        yield KeyHints(_KEYS)

    def on_mount(self) -> None:
        self.show(self._config)

    def show(self, config: Configuration) -> None:
        self._config = config
        self._sentences = sentences_in(config.configuration)
        self.query_one(GraphCanvas).show(config.configuration)

    @property
    def canvas(self) -> GraphCanvas:
        return self.query_one(GraphCanvas)

    def on_graph_canvas_moved(self) -> None:
        canvas = self.canvas
        rules = canvas.selected_constraints()
        lines = [f"{self._sentences.get(rule, '')}  [{rule}]" for rule in rules]
        if len(lines) > 3:
            lines = [*lines[:2], f"and {len(lines) - 2} more"]
        self.query_one("#graph-rules", Static).update(
            "\n".join(lines) or f"{canvas.subject} has no order or colocation constraints"
        )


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
