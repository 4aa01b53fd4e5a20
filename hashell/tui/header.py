"""What stands on top of the monitor: which cluster, how it is, how old that is, and its problems.

Each line is made to fit. What is urgent (old data, a past or a prospect in place of the present, maintenance, no
fencing) is never left out: where it does not fit into a line it takes another one.
"""

from __future__ import annotations

import textwrap
from collections.abc import Callable, Iterable, Mapping, Sequence

from rich.cells import cell_len
from rich.style import Style
from rich.text import Text

from hashell.lightclass import dataclass
from hashell.status.board.notices import count_of
from hashell.status.board.problem import Problem, some
from hashell.status.board.views import NOT_SEEN, Board
from hashell.status.times import clock
from hashell.tui.keys import COMMANDS, Command
from hashell.tui.themes import of_the_past
from hashell.tui.view import ClusterView

_GAP = "   "
#: In less room nothing can be said.
_LEAST = 8
#: On a screen of so many lines the keys may take two.
_TWO_LINES = 24


@dataclass(frozen=True)
class Piece:
    """A few words. `rank`: what matters least goes first where there is no room, and rank 0 never."""

    text: str
    word: str = ""  #: of the palette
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
    """Cluster, DC, quorum and votes, nodes, resources; below it the age of the data and the marks."""
    past = of_the_past(styles) if view.trouble and view.is_present else styles
    urgent, rest = _marks(view, age, now)
    if view.drafted:
        urgent.append(Piece(f"{draft_words(view)}, ^S reviews it", "mark"))
    if busy:
        rest.insert(0, Piece(f"{busy} …", "mark", 1))
    if read_only:
        rest.append(Piece("read-only", "dim", 2))
    lines = [_fitted(_state(view), width, past), *_wrapped(urgent, width, styles)]
    last = lines.pop() if urgent else Text()
    room = width - last.cell_len - (len(_GAP) if urgent else 0)
    if rest and room >= _LEAST:
        last.append(_GAP if urgent else "")
        last.append_text(_fitted(rest, room, styles))
    return Text("\n").join([*lines, last])


def draft_words(view: ClusterView) -> str:
    """That there is a draft, as the header of each view says it; '' without one."""
    return f"DRAFT {view.drafted} changed" if view.drafted else ""


def heading_text(
    view: ClusterView, pieces: Sequence[Piece], width: int, styles: Mapping[str, Style], *, draft: bool = True
) -> Text:
    """What stands on top of a view other than the board: its own words, what is urgent of the cluster, and the draft.

    What is urgent comes before the first of the pieces that has rank 0.
    """
    cib = view.live.cib
    urgent = marks_of(view.live.board) if cib is not None else []
    if view.trouble:
        urgent.insert(0, Piece(" CLUSTER STALE " if cib is not None else " CONNECTING ", "loud"))
    elif view.is_followed and cib is not None and cib.get("have-quorum") == "0" and not view.live.board.unseen:
        urgent.insert(0, Piece(" NO QUORUM ", "loud"))
    if draft and view.drafted:
        urgent.append(Piece(f" {draft_words(view)} ", "marked"))
    at = next((number for number, piece in enumerate(pieces) if not piece.rank), len(pieces))
    more = {"title": Style(bold=True), "marked": styles.get("mark", Style()) + Style(reverse=True)}
    return Text("\n").join(_wrapped(_kept([*pieces[:at], *urgent, *pieces[at:]], width), width, {**styles, **more}))


def _state(view: ClusterView) -> list[Piece]:
    shot, board = view.shown, view.shown.board
    name = board.cluster_name or view.watched.name
    if shot.cib is None:
        return [Piece(name, "head"), Piece("nothing is known of it yet", "warn")]
    votes = shot.ring.votes if shot.ring is not None else None
    counted = f" ({votes.total}/{votes.expected} votes)" if votes is not None else ""
    # Until there is a DC, the CIB says what was so when it was written last.
    quorate = board.have_quorum and (bool(board.dc) or votes is None or votes.total >= votes.quorum)
    online, nodes = sum(node.state == "online" for node in board.nodes), len(board.nodes)
    runs, resources = board.served()
    if board.partial:
        return [Piece(name, "head", 1)]
    if board.drawn:
        return [Piece(name, "head", 1), Piece("a configuration that no cluster runs", "mark")]
    trouble = any(r.problem for r in board.resources)
    unwatched = board.unwatched()
    doubts = ((unwatched, "unwatched"), (board.probed(), "being probed"), (board.unknown(), NOT_SEEN))
    beside = "".join(f" + {count} {word}" for count, word in doubts if count)
    return [
        Piece(name, "head", 1),
        Piece(f"DC {board.dc}", "ok", 4) if board.dc else Piece("DC NONE", "bad"),
        Piece(f"quorum yes{counted}", "ok", 5) if quorate else Piece(f"quorum NO{counted}", "bad"),
        Piece(f"nodes {online}/{nodes}", "ok" if online == nodes else "bad", 3 if online == nodes else 0),
        Piece(f"resources {runs}/{resources}{beside}", "bad" if trouble else "", 0 if trouble else 2),
    ]


def marks_of(board: Board) -> list[Piece]:
    """What holds for a whole cluster and must be known to whoever looks at it."""
    if board.partial:
        return [Piece("YOU SEE A PART ONLY", "warn")]
    maintained = sum(r.maintenance for r in board.resources if r.kind == "primitive")
    found = {
        "MAINTENANCE": (board.maintenance, "mark"),
        "ALL STOPPED BY OPTION": (board.stop_all, "loud"),
        f"{maintained} in maintenance": (bool(maintained) and not board.maintenance, "mark"),
        "NO FENCING": (not board.stonith_enabled, "warn"),
        f"THIS HALF HAS NO QUORUM, {some(board.unseen)} may be serving": (
            bool(board.unseen) and not board.have_quorum,
            "loud",
        ),
    }
    return [Piece(text, word) for text, (holds, word) in found.items() if holds]


def _marks(view: ClusterView, age: float, now: float) -> tuple[list[Piece], list[Piece]]:
    """What is urgent, and what else there is to say."""
    marks = marks_of(view.shown.board) if view.shown.cib is not None else []
    if view.other is not None:
        count = len(view.watched.replay.inputs) if view.watched.replay else 0
        place = f"PAST {view.position + 1}/{count}" if view.position is not None else "WHAT IF"
        title = Piece(f" {place} {view.other.title} ", "loud")
        return [title, *marks], [Piece(f"{clock(view.other.when, now)}  l: back to now", rank=1)]
    if view.trouble:
        state = f" STALE {age:.0f} s " if view.live.cib is not None else " NO DATA "
        return [Piece(state, "loud"), *marks, Piece(view.trouble)], []
    fresh = "live" if view.is_followed else "as it is now"
    seen = Piece(f"data {age:.0f} s old" if age >= 1.5 else fresh, rank=1)
    return marks, [seen, Piece(view.watched.name, "dim", 3)]


def _fitted(pieces: Sequence[Piece], width: int, styles: dict[str, Style]) -> Text:
    """One line, without what matters least where the width is not enough for all."""
    line = Text(_GAP).join(Text(p.text, styles.get(p.word, Style())) for p in _kept(pieces, width))
    line.truncate(max(width, 0), overflow="ellipsis")
    return line


def _kept(pieces: Sequence[Piece], width: int) -> list[Piece]:
    left = list(pieces)
    while len(left) > 1 and sum(cell_len(p.text) + len(_GAP) for p in left) - len(_GAP) > width:
        least = max(left, key=lambda piece: piece.rank)
        if not least.rank:
            break
        left.remove(least)
    return left


def _wrapped(pieces: Iterable[Piece], width: int, styles: dict[str, Style]) -> list[Text]:
    """As many lines as it takes to have all of them."""
    lines: list[Text] = []
    short = (piece for long in pieces for piece in _in_parts(long, width))
    for piece in short:
        text = Text.assemble((piece.text, styles.get(piece.word, Style())))
        text.truncate(max(width, 0), overflow="ellipsis")
        if lines and lines[-1].cell_len + len(_GAP) + text.cell_len <= width:
            lines[-1].append(_GAP)
            lines[-1].append_text(text)
        else:
            lines.append(text)
    return lines


def _in_parts(piece: Piece, width: int) -> list[Piece]:
    """A text that is longer than a line, such as one that ends with what helps, as several."""
    if cell_len(piece.text) <= width:
        return [piece]
    return [Piece(part, piece.word) for part in textwrap.wrap(piece.text, max(width, _LEAST))]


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
    """The worst problems and notices, whole, on at most so many lines, and how many there are besides.

    called: how a command is called here. coming: what the cluster does by itself, in words, and to what.
    without: what is said where there are none.
    """
    if not findings:
        line = Text(without, style=styles.get("ok", Style()), no_wrap=True)
        for word, names in (coming or {}).items():
            line.append(f"{_GAP}{word}: {' '.join(names)}", styles.get("mark", Style()))
        line.truncate(max(width, 10), overflow="ellipsis")
        return line
    lines: list[Text] = []
    for index, problem in enumerate(findings):
        style = styles.get(problem.word, Style())
        time = f" ({said})" if (said := problem.time(now)) else ""
        words = textwrap.wrap(f"{problem.sign} {problem.worded(called)}{time}", max(width, 10), subsequent_indent="  ")
        room = most - len(lines) - (index < len(findings) - 1)
        if len(words) > room and index:
            more = f"… and {len(findings) - index} more: 2 lists them"
            return Text("\n").join([*lines, Text(more, styles.get("warn", Style()))])
        if len(words) > room:
            words = [*words[: max(room, 1)]]
            words[-1] = f"{words[-1][: max(width, 10) - 2]} …"
        lines += [Text(line, style) for line in words]
    return Text("\n").join(lines)


def card_text(view: ClusterView, age: float, current: bool, styles: dict[str, Style], width: int) -> Text:
    """One of several clusters in a line: whatever is urgent before its name and DC."""
    board = view.live.board
    count, notices = len(view.problems()), len(view.notices())
    silence = f"STALE {age:.0f} s" if view.live.cib is not None else "NO DATA"
    state = [Piece(silence, "loud")] if view.trouble else [*marks_of(board)]
    if not view.trouble:
        state.insert(0, Piece(count_of(count, notices), "bad" if count else "mark" if notices else "ok"))
    name = f"{'▶' if current else ' '} {board.cluster_name or view.watched.name}"
    return _fitted([Piece(name, "head", 1), *state, Piece(f"DC {board.leader}", "", 2)], width, styles)


def footer_text(
    styles: dict[str, Style], commands: Sequence[Command] = COMMANDS, of: str = "app", size: tuple[int, int] = (200, 1)
) -> Text:
    """The keys one needs most, each a thing to click on, as many as there is room for.

    of: who has the actions, `app` or `screen`. size: of the screen that they are below, in cells.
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
