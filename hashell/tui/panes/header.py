"""The header (cluster name, state, data age, problems) and the key hint footer of `hashell monitor`.

Items that do not fit the screen width are dropped. Urgent items wrap onto another line instead: stale data, a past or
simulated state, maintenance mode and missing fencing.
"""

from __future__ import annotations

import textwrap
from collections.abc import Callable, Iterable, Mapping, Sequence

from rich.cells import cell_len
from rich.style import Style
from rich.text import Text
from textual.widgets import Static

from hashell.lightclass import dataclass
from hashell.status.dashboard.board import NOT_SEEN, Board
from hashell.status.dashboard.notices import format_problem_count
from hashell.status.dashboard.problem import Problem, abbreviate_names
from hashell.status.time_formats import format_clock
from hashell.tui.cluster_view import ClusterView
from hashell.tui.key_bindings import COMMANDS, Command
from hashell.tui.themes import palette, stale_palette

_GAP = "   "
# Minimum useful text width, in cells.
_MIN_WIDTH = 8
# From this screen height on, the footer may use two lines.
_TWO_LINES = 24
# Seconds between redraws of a secondary screen's title bar.
_REFRESH_SECONDS = 0.5


@dataclass(frozen=True)
class HeaderItem:
    """One item in a header line. If space is short, the highest `rank` is dropped first; rank 0 is never dropped."""

    text: str
    word: str = ""  # palette style name
    rank: int = 0


def header_text(
    view: ClusterView,
    age: float,
    now: float,
    styles: dict[str, Style],
    read_only: bool,
    busy: str = "",
    width: int = 200,
) -> Text:
    """Render the header: cluster name, DC, quorum, node and resource counts, then data age and warnings."""
    past = stale_palette(styles) if view.trouble and view.is_present else styles
    urgent, rest = _status_items(view, age, now)
    if view.drafted:
        urgent.append(HeaderItem(f"{draft_label(view)}, ^S reviews it", "mark"))
    if busy:
        rest.insert(0, HeaderItem(f"{busy} …", "mark", 1))
    if read_only:
        rest.append(HeaderItem("read-only", "dim", 2))
    lines = [_fit_line(_state(view), width, past), *_wrap_items(urgent, width, styles)]
    last = lines.pop() if urgent else Text()
    room = width - last.cell_len - (len(_GAP) if urgent else 0)
    if rest and room >= _MIN_WIDTH:
        last.append(_GAP if urgent else "")
        last.append_text(_fit_line(rest, room, styles))
    return Text("\n").join([*lines, last])


def draft_label(view: ClusterView) -> str:
    """Return the header label for an uncommitted draft, or '' if there is none."""
    return f"DRAFT {view.drafted} changed" if view.drafted else ""


def heading_text(
    view: ClusterView, pieces: Sequence[HeaderItem], width: int, styles: Mapping[str, Style], *, draft: bool = True
) -> Text:
    """Render a secondary screen's header from `pieces`, adding urgent warnings such as NO QUORUM.

    With `draft`, a label for uncommitted configuration changes is added too. Optional items are dropped if the header
    exceeds `width`. The additions go before the first item that is not optional.
    """
    cib = view.live.cib
    urgent = cluster_warnings(view.live.board) if cib is not None else []
    if view.trouble:
        urgent.insert(0, HeaderItem(" CLUSTER STALE " if cib is not None else " CONNECTING ", "loud"))
    elif view.has_live_source and cib is not None and cib.get("have-quorum") == "0" and not view.live.board.unseen:
        urgent.insert(0, HeaderItem(" NO QUORUM ", "loud"))
    if draft and view.drafted:
        urgent.append(HeaderItem(f" {draft_label(view)} ", "marked"))
    at = next((number for number, piece in enumerate(pieces) if not piece.rank), len(pieces))
    more = {"title": Style(bold=True), "marked": styles.get("mark", Style()) + Style(reverse=True)}
    return Text("\n").join(
        _wrap_items(_drop_overflow([*pieces[:at], *urgent, *pieces[at:]], width), width, {**styles, **more})
    )


def _state(view: ClusterView) -> list[HeaderItem]:
    shot, board = view.shown, view.shown.board
    name = board.cluster_name or view.watched.name
    if shot.cib is None:
        return [HeaderItem(name, "head"), HeaderItem("no data yet", "warn")]
    votes = shot.ring.votes if shot.ring is not None else None
    counted = f" ({votes.total}/{votes.expected} votes)" if votes is not None else ""
    # Until a DC is elected, have-quorum is left over from when the CIB was last written.
    quorate = board.have_quorum and (bool(board.dc) or votes is None or votes.total >= votes.quorum)
    online, nodes = sum(node.state == "online" for node in board.nodes), len(board.nodes)
    runs, resources = board.count_running()
    if board.partial:
        return [HeaderItem(name, "head", 1)]
    if board.config_only:
        return [HeaderItem(name, "head", 1), HeaderItem("offline configuration, no cluster", "mark")]
    trouble = any(r.problem for r in board.resources)
    unwatched = board.unwatched()
    doubts = ((unwatched, "unwatched"), (board.count_probing(), "being probed"), (board.unknown(), NOT_SEEN))
    beside = "".join(f" + {count} {word}" for count, word in doubts if count)
    return [
        HeaderItem(name, "head", 1),
        HeaderItem(f"DC {board.dc}", "ok", 4) if board.dc else HeaderItem("DC NONE", "bad"),
        HeaderItem(f"quorum yes{counted}", "ok", 5) if quorate else HeaderItem(f"quorum NO{counted}", "bad"),
        HeaderItem(f"nodes {online}/{nodes}", "ok" if online == nodes else "bad", 3 if online == nodes else 0),
        HeaderItem(f"resources {runs}/{resources}{beside}", "bad" if trouble else "", 0 if trouble else 2),
    ]


def cluster_warnings(board: Board) -> list[HeaderItem]:
    """Return the cluster-wide warnings that must always be visible, such as maintenance mode or no fencing."""
    if board.partial:
        return [HeaderItem("PARTIAL VIEW", "warn")]
    maintained = sum(r.maintenance for r in board.resources if r.kind == "primitive")
    found = {
        "MAINTENANCE": (board.maintenance, "mark"),
        "ALL STOPPED BY OPTION": (board.stop_all, "loud"),
        f"{maintained} in maintenance": (bool(maintained) and not board.maintenance, "mark"),
        "NO FENCING": (not board.stonith_enabled, "warn"),
        f"NO QUORUM ON THIS SIDE, {abbreviate_names(board.unseen)} may be serving": (
            bool(board.unseen) and not board.have_quorum,
            "loud",
        ),
    }
    return [HeaderItem(text, word) for text, (holds, word) in found.items() if holds]


def _status_items(view: ClusterView, age: float, now: float) -> tuple[list[HeaderItem], list[HeaderItem]]:
    """Return the urgent and the optional items for the header's second line."""
    marks = cluster_warnings(view.shown.board) if view.shown.cib is not None else []
    if view.other is not None:
        count = len(view.watched.replay.inputs) if view.watched.replay else 0
        place = f"PAST {view.position + 1}/{count}" if view.position is not None else "WHAT IF"
        title = HeaderItem(f" {place} {view.other.title} ", "loud")
        return [title, *marks], [HeaderItem(f"{format_clock(view.other.when, now)}  l: back to now", rank=1)]
    if view.trouble:
        state = f" STALE {age:.0f} s " if view.live.cib is not None else " NO DATA "
        return [HeaderItem(state, "loud"), *marks, HeaderItem(view.trouble)], []
    fresh = "live" if view.has_live_source else "current"
    seen = HeaderItem(f"data {age:.0f} s old" if age >= 1.5 else fresh, rank=1)
    return marks, [seen, HeaderItem(view.watched.name, "dim", 3)]


def _fit_line(pieces: Sequence[HeaderItem], width: int, styles: dict[str, Style]) -> Text:
    """Render header items on one line, dropping the least important ones that do not fit."""
    line = Text(_GAP).join(Text(p.text, styles.get(p.word, Style())) for p in _drop_overflow(pieces, width))
    line.truncate(max(width, 0), overflow="ellipsis")
    return line


def _drop_overflow(pieces: Sequence[HeaderItem], width: int) -> list[HeaderItem]:
    left = list(pieces)
    while len(left) > 1 and sum(cell_len(p.text) + len(_GAP) for p in left) - len(_GAP) > width:
        least = max(left, key=lambda piece: piece.rank)
        if not least.rank:
            break
        left.remove(least)
    return left


def _wrap_items(pieces: Iterable[HeaderItem], width: int, styles: dict[str, Style]) -> list[Text]:
    """Render all header items, wrapping onto as many lines as needed."""
    lines: list[Text] = []
    short = (piece for long in pieces for piece in _split_item(long, width))
    for piece in short:
        text = Text.assemble((piece.text, styles.get(piece.word, Style())))
        text.truncate(max(width, 0), overflow="ellipsis")
        if lines and lines[-1].cell_len + len(_GAP) + text.cell_len <= width:
            lines[-1].append(_GAP)
            lines[-1].append_text(text)
        else:
            lines.append(text)
    return lines


def _split_item(piece: HeaderItem, width: int) -> list[HeaderItem]:
    """Split a header item that is wider than the screen, so that the advice at its end is not cut off."""
    if cell_len(piece.text) <= width:
        return [piece]
    return [HeaderItem(part, piece.word) for part in textwrap.wrap(piece.text, max(width, _MIN_WIDTH))]


def problems_text(
    findings: Sequence[Problem],
    now: float,
    most: int,
    styles: dict[str, Style],
    called: Callable[[str], str],
    width: int,
    coming: Mapping[str, Sequence[str]] | None = None,
    without: str = "no problems",
) -> Text:
    """Render the cluster's most serious problems and notices for the terminal UI's header.

    `most` is the line limit; if problems are omitted, the last line counts them. The callback `called` formats the
    commands that the messages suggest.

    `without` is the text to show if there are no findings. It is followed by the pending actions in `coming`, such as
    {"starting": ["web"]}.
    """
    if not findings:
        line = Text(without, style=styles.get("ok", Style()), no_wrap=True)
        for word, names in (coming or {}).items():
            line.append(f"{_GAP}{word}: {' '.join(names)}", styles.get("mark", Style()))
        line.truncate(max(width, 10), overflow="ellipsis")
        return line
    lines: list[Text] = []
    for index, problem in enumerate(findings):
        style = styles.get(problem.style_name, Style())
        time = f" ({said})" if (said := problem.time(now)) else ""
        words = textwrap.wrap(
            f"{problem.sign} {problem.render_message(called)}{time}", max(width, 10), subsequent_indent="  "
        )
        room = most - len(lines) - (index < len(findings) - 1)
        if len(words) > room and index:
            more = f"… and {len(findings) - index} more (press 2 to see all)"
            return Text("\n").join([*lines, Text(more, styles.get("warn", Style()))])
        if len(words) > room:
            words = [*words[: max(room, 1)]]
            words[-1] = f"{words[-1][: max(width, 10) - 2]} …"
        lines += [Text(line, style) for line in words]
    return Text("\n").join(lines)


def cluster_summary_text(view: ClusterView, age: float, current: bool, styles: dict[str, Style], width: int) -> Text:
    """Render a one-line cluster summary. If space is short, the DC and the name are dropped before any warning."""
    board = view.live.board
    count, notices = len(view.problems()), len(view.notices())
    silence = f"STALE {age:.0f} s" if view.live.cib is not None else "NO DATA"
    state = [HeaderItem(silence, "loud")] if view.trouble else [*cluster_warnings(board)]
    if not view.trouble:
        state.insert(
            0, HeaderItem(format_problem_count(count, notices), "bad" if count else "mark" if notices else "ok")
        )
    name = f"{'▶' if current else ' '} {board.cluster_name or view.watched.name}"
    return _fit_line([HeaderItem(name, "head", 1), *state, HeaderItem(f"DC {board.leader}", "", 2)], width, styles)


def footer_text(
    styles: dict[str, Style], commands: Sequence[Command] = COMMANDS, of: str = "app", size: tuple[int, int] = (200, 1)
) -> Text:
    """Render the footer with as many of the most important keyboard shortcuts as fit, each clickable.

    `of` is Textual's action namespace, `app` or `screen`. `size` is the screen size in cells.
    """
    shown = [command for command in commands if command.footer]
    most = 2 if size[1] >= _TWO_LINES else 1
    while len(lines := _key_lines(shown, size[0] - 2)) > most:
        shown.remove(max(reversed(shown), key=lambda command: command.footer))
    text = Text(overflow="ellipsis", no_wrap=True)
    for number, line in enumerate(lines):
        text.append("\n" * bool(number))
        for command in line:
            click = Style.from_meta({"@click": f"{of}.{command.action}"})
            text.append(command.label, Style(bold=True) + click)
            text.append(f" {command.title}", styles.get("dim", Style()) + click)
            text.append("  ")
    return text


def _key_lines(commands: Sequence[Command], width: int) -> list[list[Command]]:
    lines: list[list[Command]] = [[]]
    room = width
    for command in commands:
        size = cell_len(f"{command.label} {command.title}")
        if size > room and lines[-1]:
            lines.append([])
            room = width
        lines[-1].append(command)
        room -= size + 2
    return lines


class Heading(Static):
    """A title bar that also shows the cluster's current urgent warnings.

    If `draft` is true, it also shows a label while there are uncommitted configuration changes.
    """

    DEFAULT_CSS = "Heading { height: auto; padding: 0 1; background: $panel; }"

    def __init__(self, view: ClusterView, title: str, *, draft: bool = True, id: str | None = None) -> None:
        super().__init__(id=id, markup=False)
        self._view, self._title, self._draft = view, title, draft
        self._drawn: Text | None = None

    def on_mount(self) -> None:
        self._draw()
        self.set_interval(_REFRESH_SECONDS, self._draw)

    def tell(self, title: str) -> None:
        self._title = title
        self._draw()

    def _draw(self) -> None:
        width, styles = self.app.size.width - 2, palette(self.app.current_theme)
        text = heading_text(self._view, [HeaderItem(self._title, "title", 1)], width, styles, draft=self._draft)
        if text != self._drawn:
            self._drawn = text
            self.update(text)
