"""The interactive prompt, built on prompt_toolkit: completion, highlighting, history search and a toolbar.

Typing never waits for a file or a daemon. All data comes from a `CompletionCache`, which a background thread fills.
"""

from __future__ import annotations

import contextlib
import os
from collections.abc import Callable, Iterator
from pathlib import Path

from prompt_toolkit import PromptSession
from prompt_toolkit.completion import CompleteEvent, Completer, Completion
from prompt_toolkit.document import Document
from prompt_toolkit.filters import Condition
from prompt_toolkit.formatted_text import StyleAndTextTuples
from prompt_toolkit.history import FileHistory, History, InMemoryHistory
from prompt_toolkit.key_binding import KeyBindings, KeyPressEvent
from prompt_toolkit.layout.processors import TabsProcessor
from prompt_toolkit.lexers import Lexer
from prompt_toolkit.shortcuts import CompleteStyle
from prompt_toolkit.styles import Style

from hashell.authoring.candidates import Candidate, Source
from hashell.authoring.completion_cache import CompletionCache, Snapshot
from hashell.authoring.highlighting import Span, first_error_span, paint
from hashell.authoring.partial_input import join_continuations, needs_continuation, split_partial
from hashell.client.diagnostics import Warned
from hashell.grammar.agent_metadata import AgentInfo
from hashell.grammar.configuration import Configuration
from hashell.grammar.selectors import changed_statements
from hashell.grammar.tokenizer import LogicalLine, logical_lines
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.secrets import has_secret_argument
from hashell.settings import cache_dir
from hashell.shell.batch_mode import run_script_line
from hashell.shell.completion import complete
from hashell.shell.completion_values import SessionValues
from hashell.shell.dispatch import leave_all, run_reporting_errors
from hashell.shell.highlight import highlight_spans
from hashell.shell.preferences import preferences_file
from hashell.shell.session import Session
from hashell.status.dashboard.notices import notices_of
from hashell.status.dashboard.problem import abbreviate_names
from hashell.status.dashboard.problem_detection import problems_of
from hashell.system.limited_reads import read_text

_HISTORY_SHOWN = 200
_RESTRICTED_VIEW = "ACLs hide part of the cluster"
_GOOD, _BAD, _NOTE, _PLAIN = (f"class:bottom-toolbar{kind}" for kind in (".good", ".bad", ".note", ""))


def prompt_style(scheme: str) -> Style:
    """Return the prompt_toolkit style for the user's colour scheme."""
    keyword, ident, name, value, reference = (f"ansi{c}" if c != "white" else "bold" for c in scheme.split(","))
    return Style.from_dict(
        {
            "hs.command": f"{keyword} bold",
            "hs.level": f"{keyword} bold",
            "hs.keyword": keyword,
            "hs.id": ident,
            "hs.name": name,
            "hs.value": value,
            "hs.reference": reference,
            "hs.node": reference,
            "hs.score": "ansimagenta",
            "hs.comment": "ansibrightblack",
            "hs.wrong": "ansired underline",
            "prompt": "ansigreen",
            "bottom-toolbar": "noreverse bg:#303030 #d0d0d0",
            "bottom-toolbar.bad": "bg:#303030 ansibrightred bold",
            "bottom-toolbar.good": "bg:#303030 ansibrightgreen",
            "bottom-toolbar.note": "bg:#303030 ansibrightyellow",
        }
    )


class PromptLexer(Lexer):
    """A lexer that colours the input and marks errors, using the command table, the parser and cached cluster data."""

    def __init__(self, session: Session, knowledge: CompletionCache) -> None:
        self._session, self._knowledge = session, knowledge
        self._of: tuple[str, str, int] = ("", "", -1)
        self._spans: list[Span] = []

    def look(self, text: str) -> list[Span]:
        """Return the syntax highlighting for the command line that the user is typing.

        The result is cached until the line, the shell level or the cluster data changes.
        """
        key = (text, self._session.path(), self._knowledge.version)
        if key != self._of:
            try:
                self._spans = highlight_spans(text, self._session.stack, self._knowledge)
            except Exception:  # noqa: BLE001  # a defect in colouring must not take the user's line away
                self._spans = []
            self._of = key
        return self._spans

    def lex_document(self, document: Document) -> Callable[[int], StyleAndTextTuples]:
        painted = paint(document.text, self.look(document.text), lambda kind: f"class:hs.{kind}" if kind else "")
        rows: list[StyleAndTextTuples] = [[]]
        for style, piece in painted:
            for number, part in enumerate(piece.split("\n")):
                if number:
                    rows.append([])
                rows[-1].append((style, part))
        return lambda number: rows[number] if number < len(rows) else []

    def invalidation_hash(self) -> tuple[str, int]:
        return self._session.level.name, self._knowledge.version


class TableCompleter(Completer):
    """Completes commands and arguments at the shell prompt, or earlier command lines during a history search."""

    def __init__(self, session: Session, source: Source) -> None:
        self._session, self._source = session, source
        self.history: History | None = None  #: set while the history is searched

    def get_completions(self, document: Document, complete_event: CompleteEvent) -> Iterator[Completion]:
        try:
            if self.history is not None:
                yield from self._complete_from_history(document, self.history)
                return
            text = join_continuations(document.text_before_cursor)
            found = complete(self._source, self._session.level, self._session.root, text)
        except Exception:  # noqa: BLE001  # a defect in completing a word must not take the user's line away
            return
        _, current = split_partial(text)
        for candidate in found:
            ending = "" if candidate.text.endswith(("=", ":", "/")) else " "
            yield Completion(
                candidate.text + ending, -len(current), display=candidate.text, display_meta=candidate.about
            )

    def _complete_from_history(self, document: Document, history: History) -> Iterator[Completion]:
        for line in fuzzy_search(document.text, history.get_strings())[:_HISTORY_SHOWN]:
            yield Completion(line, -document.cursor_position, display=" ⏎ ".join(line.split("\n")))


def fuzzy_search(pattern: str, lines: list[str]) -> list[str]:
    """Return the distinct lines that contain the pattern's letters in order, tightest match first, then newest."""
    wanted = [c for c in pattern.lower() if not c.isspace()]
    found: dict[str, tuple[int, int]] = {}
    for age, line in enumerate(reversed(lines)):
        if line not in found and (spread := _match_width(wanted, line.lower())) is not None:
            found[line] = (spread, age)
    return sorted(found, key=lambda line: found[line])


def _match_width(wanted: list[str], line: str) -> int | None:
    """Score a line for fuzzy search: lower is a closer match, and None is no match.

    The line must contain the `wanted` characters in sequence, possibly with gaps. The score is the shortest distance
    from the first matched character to the last.
    """
    if not wanted:
        return 0
    best: int | None = None
    start = line.find(wanted[0])
    while start >= 0:
        at = start
        for char in wanted[1:]:
            at = line.find(char, at + 1)
            if at < 0:
                return best
        best = at - start if best is None else min(best, at - start)
        start = line.find(wanted[0], start + 1)
    return best


def history_file() -> Path:
    return cache_dir(os.environ) / "history"


def _open_history() -> History:
    path = history_file()
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        _keep_private(path)
    except OSError:
        return InMemoryHistory()
    return PrivateHistory(str(path))


class PrivateHistory(FileHistory):
    """A history file that only its owner can read, because commands may contain passwords."""

    def append_string(self, string: str) -> None:
        if not has_secret_argument(string):
            super().append_string(string)

    def store_string(self, string: str) -> None:
        with contextlib.suppress(OSError):  # a full disk should only lose the history entry
            _keep_private(self.filename)
            super().store_string(string)


def _keep_private(path: str | bytes | os.PathLike[str] | os.PathLike[bytes]) -> None:
    """Make the shell's history file private to its owner (mode 0600), creating it if needed. Raises OSError."""
    handle = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o600)
    try:
        os.fchmod(handle, 0o600)
    finally:
        os.close(handle)


def _build_key_bindings(completer: TableCompleter, history: History) -> KeyBindings:
    keys = KeyBindings()
    searching = Condition(lambda: completer.history is not None)

    def selected(event: KeyPressEvent) -> bool:
        state = event.current_buffer.complete_state
        return state is not None and state.current_completion is not None

    @keys.add("enter")
    def _enter(event: KeyPressEvent) -> None:
        buffer = event.current_buffer
        searched, completer.history = completer.history, None
        if selected(event):
            buffer.complete_state = None
        elif searched is not None:  # the menu may lag behind the typed text, so search again
            buffer.cancel_completion()
            for line in fuzzy_search(buffer.text, searched.get_strings())[:1]:
                buffer.document = Document(line)
        elif needs_continuation(buffer.text):
            buffer.insert_text("\n")
        else:
            buffer.validate_and_handle()

    @keys.add("c-r")
    def _search(event: KeyPressEvent) -> None:
        if completer.history is not None:
            event.current_buffer.complete_next()
            return
        completer.history = history
        event.current_buffer.start_completion(select_first=False)

    @keys.add("c-g", filter=searching)
    @keys.add("escape", filter=searching, eager=True)
    def _leave(event: KeyPressEvent) -> None:
        completer.history = None
        event.current_buffer.cancel_completion()

    return keys


def _continuation_prompt(width: int, number: int, wrapped: int) -> str:
    """Return the continuation prompt, or "" for a row that is only wrapped."""
    return "" if wrapped else "   > "


def render_toolbar(
    seen: Snapshot, pending: int, fault: str, columns: int, *, searching: bool = False, top: bool = True
) -> StyleAndTextTuples:
    """Render the prompt's status toolbar, dropping the least important parts to fit the terminal width.

    `top` means that `status` works at the user's level.
    """
    if searching:
        return [(_NOTE, _truncate(" history: type to search, Enter selects, Esc cancels", columns))]
    if fault:
        return [(_BAD, _truncate(f" ✗ {fault}", columns))]
    parts = _list_toolbar_parts(seen, pending, top)
    while len(parts) > 1 and sum(len(text) + 3 for _, text, _ in parts) > columns:
        parts.remove(max(parts, key=lambda part: part[2]))
    out: StyleAndTextTuples = []
    for style, text, _ in parts:
        out += [(_PLAIN, " │ " if out else " "), (style, text)]
    return out


def _truncate(text: str, columns: int) -> str:
    return text if len(text) <= columns else text[: max(1, columns - 1)] + "…"


def _list_toolbar_parts(seen: Snapshot, pending: int, top: bool) -> list[tuple[str, str, int]]:
    """Return the parts of the prompt's toolbar as (style, text, rank).

    If the terminal is too narrow for all parts, those with the largest rank number are omitted first.
    """
    parts: list[tuple[str, str, int]] = []
    if seen.problem:
        parts.append((_BAD, seen.problem, 0))
    elif seen.config is None:
        parts.append((_PLAIN, "reading cluster status …", 1))
    elif seen.live:
        quorum = (_GOOD, "quorum", 3) if seen.quorum else (_BAD, "NO quorum", 0)
        parts += [
            (_PLAIN, seen.cluster or "cluster", 5),
            (_PLAIN, f"DC {seen.dc}", 4) if seen.dc else (_BAD, "no DC", 1),
            quorum,
            *([(_BAD, f"{seen.unseen} may be serving", 1)] if seen.unseen else []),
        ]
    else:
        parts.append((_PLAIN, "CIB file", 3))
    if seen.nodes:
        good = seen.online == seen.nodes
        if seen.live:
            parts.append((_GOOD if good else _BAD, f"{seen.online}/{seen.nodes} nodes online", 2))
        else:
            parts.append((_PLAIN, f"{seen.nodes} nodes", 4))
    if seen.live and seen.problems:
        parts.append((_NOTE, f"{seen.problems} problem{'s' * (seen.problems != 1)}{': status' * top}", 2))
    elif seen.live and seen.notices:
        parts.append((_NOTE, f"{seen.notices} notice{'s' * (seen.notices != 1)}{': status' * top}", 3))
    if pending:
        parts.append((_NOTE, f"{pending} pending: commit, diff", 1))
    return parts


class PromptReader:
    """Reads cluster data for the interactive prompt, using a session separate from the user's."""

    def __init__(self, session: Session) -> None:
        self._asking = session
        self._session = Session()
        self._session.options = session.options
        self._values = SessionValues(self._session)

    def look(self) -> Snapshot:
        session = self._session
        session.ignore_shadow = self._asking.ignore_shadow
        try:
            cluster = session.cluster()
            cib = session.run(cluster.cib())
            board = session.board_with_membership()
            if board.partial:
                return Snapshot(Configuration(cib), board.cluster_name, live=cluster.live, problem=_RESTRICTED_VIEW)
            return Snapshot(
                Configuration(cib),
                board.cluster_name,
                board.dc,
                board.have_quorum,
                cluster.live,
                len(board.nodes),
                sum(n.healthy for n in board.nodes),
                len(problems_of(board)),
                notices=len(notices_of(board)),
                unseen=abbreviate_names(board.unseen),
            )
        except HashellError as error:
            return Snapshot(self._read_saved_configuration(), problem=error.diagnostics[0].text())
        finally:
            session.end_line()

    def _read_saved_configuration(self) -> Configuration | None:
        """Return the last saved configuration of a stopped cluster, or None."""
        try:
            return Configuration(self._session.connection.read_cib())
        except HashellError:
            return None

    def values(self, name: str, word: str) -> list[Candidate]:
        return self._values.values(name, word)

    def info(self, standard: str, provider: str, agent: str) -> AgentInfo | None:
        return self._session.workspace.agents.info(standard, provider, agent)

    def close(self) -> None:
        self._session.close()


class Prompt:
    """The interactive shell's line editor, with completion, highlighting, history and a status toolbar."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._pending = 0  # number of changed objects in the working copy
        self.knowledge = CompletionCache(lambda: PromptReader(session), self._working, self._redraw)
        self.painter = PromptLexer(session, self.knowledge)
        history = _open_history()
        self.completer = TableCompleter(session, self.knowledge)
        self._prompt: PromptSession[str] = PromptSession(
            history=history,
            completer=self.completer,
            complete_while_typing=True,
            lexer=self.painter,
            complete_style=CompleteStyle.COLUMN,
            key_bindings=_build_key_bindings(self.completer, history),
            multiline=True,
            input_processors=[TabsProcessor(char1=" ", char2=" ")],
            prompt_continuation=_continuation_prompt,
            bottom_toolbar=self._toolbar,
            reserve_space_for_menu=8,
            style=prompt_style(session.preferences.get("color.scheme")),
            include_default_pygments_style=False,
        )

    def _working(self) -> Configuration | None:
        space = self._session.working_copy
        return space.config if space is not None else None

    def _redraw(self, asked: bool) -> None:
        """Redraw the prompt and any open completion menu when the background thread has new cluster data."""
        app = self._prompt.app
        if app.loop is None or not app.is_running:
            return
        if asked:
            app.loop.call_soon_threadsafe(self._restart_completion)
        app.invalidate()

    def _restart_completion(self) -> None:
        buffer = self._prompt.app.current_buffer
        state = buffer.complete_state
        waits = state.current_completion is None if state is not None else buffer.text[-1:] in ("=", " ", "/")
        if waits and buffer.text.strip() and self.completer.history is None:
            buffer.cancel_completion()  # prompt_toolkit does not complete again while a menu is open
            buffer.start_completion(select_first=False)

    def _toolbar(self) -> StyleAndTextTuples:
        app = self._prompt.app
        fault = first_error_span(self.painter.look(app.current_buffer.text))
        return render_toolbar(
            self.knowledge.snapshot,
            self._pending,
            fault.message if fault else "",
            app.output.get_size().columns,
            searching=self.completer.history is not None,
            top=self._session.level is self._session.root or "status" in self._session.level.borrowed,
        )

    def read(self) -> list[LogicalLine]:
        """Read one input and return its logical lines; a paste may have several. Raises EOFError, KeyboardInterrupt."""
        self.completer.history = None
        space = self._session.working_copy
        self._pending = len(changed_statements(space.config, space.original)) if space and space.pending else 0
        self.knowledge.renew()
        return logical_lines(self._prompt.prompt([("class:prompt", self._session.prompt())]))


def run_rc(session: Session) -> None:
    """Run the user's rc file, reporting failed lines and continuing after them."""
    path = preferences_file().with_name("rc")
    if not path.is_file():
        return
    try:
        for line in logical_lines(read_text(path), str(path)):
            run_script_line(session, line)
    except OSError as error:
        session.tell(Warned(message=f"cannot read {path}: {error}", hint="correct the file"))


def run_interactive(session: Session) -> ExitCode:
    """Read and run lines until the user quits. Always returns OK, as crmsh does."""
    prompt = Prompt(session)
    run_rc(session)
    prompt.knowledge.start()
    try:
        while not session.left:
            try:
                lines = prompt.read()
            except KeyboardInterrupt:
                continue
            except EOFError:
                if run_reporting_errors(session, lambda: leave_all(session)) is ExitCode.OK and len(session.stack) == 1:
                    break
                continue
            _run(session, lines)
    finally:
        prompt.knowledge.stop()
    session.out("bye")
    return ExitCode.OK


def _run(session: Session, lines: list[LogicalLine]) -> None:
    session.has_failed_switch = False  # the user has seen the error, and the prompt names the CIB in use
    for count, line in enumerate(lines, 1):
        if session.left:
            return
        try:
            code = run_script_line(session, line)
        except KeyboardInterrupt:
            session.note("interrupted; actions already started may continue in the cluster")
            return
        if code is not ExitCode.OK and count < len(lines):
            pending = "; `diff` shows the pending changes" if session.pending else ""
            session.note(f"command {count} of {len(lines)} failed, so the rest of the paste was not run{pending}")
            return
