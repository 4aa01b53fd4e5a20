"""Batch mode: run commands from a file, standard input or the arguments. One failed line fails the batch."""

from __future__ import annotations

import re
from collections import deque
from collections.abc import Iterable, Iterator
from itertools import groupby, islice

from hashell.authoring.input_files import read_source
from hashell.grammar.diagnostics import diagnose_error_limit
from hashell.grammar.tokenizer import LogicalLine, iter_lines, logical_lines, split_words, words_as_line
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.text.input_limits import MAX_ERRORS
from hashell.shell.command_table import Command, Level
from hashell.shell.dispatch import HELP, leave_all, match_child, run_line, run_reporting_errors
from hashell.shell.session import Session

_UNDO = re.compile(r"\bun?d?o?\b", re.IGNORECASE)  # with its abbreviations
_SWITCH_WORDS = frozenset({"cib", "new", "use", "import"})
_KEYWORDS = frozenset(
    {"primitive", "rsc_template", "monitor", "group", "clone", "ms", "location", "colocation", "order", "tag"}
)


def read_script(path: str) -> Iterator[LogicalLine]:
    """Return the logical lines of a script file (`-` is standard input). Raises HashellError (UnreadableFile)."""
    return iter_lines(read_source(path, urls=False), "stdin" if path == "-" else path)


def run_script(session: Session, lines: Iterable[LogicalLine]) -> ExitCode:
    """Run a script's commands, commit pending changes, and return the exit code of the first failure."""
    failed = ExitCode.OK
    unrecognized = 0
    for line in apply_definitions(session, lines):
        if unrecognized >= MAX_ERRORS:
            session.tell(diagnose_error_limit(line.place(0)))
            if session.pending:
                session.note("the script was aborted, so the pending changes were not committed")
            return failed
        code = run_script_line(session, line)
        # Only unknown commands count towards the limit: a script may delete many objects that are already gone.
        if code is not ExitCode.OK and not _names_command(session, line):
            unrecognized += 1
        if failed is ExitCode.OK and code is not ExitCode.OK:
            failed = code
        if session.left:
            break
    code = finish(session)
    return failed if failed is not ExitCode.OK else code


def run_script_line(session: Session, line: LogicalLine) -> ExitCode:
    """Run one line of a script or paste. If it fails to switch the CIB, refuse changes until a switch succeeds.

    The following lines were meant for another CIB than the one that is still in use.
    """
    level = session.level
    code = run_line(session, line)
    if code is not ExitCode.OK and _may_switch_cib(level, line):
        session.has_failed_switch = True
    return code


def _may_switch_cib(level: Level, line: LogicalLine) -> bool:
    """Return whether a line may be meant to switch the CIB, even if it is mistyped or given at the wrong level."""
    words = [word.strip("'\"") for word in line.text.lower().split() if word not in ("crm", "hashell")]
    for index, word in enumerate(words):
        if word in HELP:
            break
        try:
            child = match_child(level, word)
        except HashellError:
            child = None
        if isinstance(child, Command):
            return child.switches_cib
        if child is None:
            return level.name == "cib" or not _SWITCH_WORDS.isdisjoint(words[index : index + 2])
        level = child
    return False


def _names_command(session: Session, line: LogicalLine) -> bool:
    word, level = line.text.split(maxsplit=1)[0].lower(), session.level
    names = ("crm", "hashell", *level.children())
    return bool(level.command(word) or level.level(word)) or (len(word) > 1 and any(n.startswith(word) for n in names))


def run_arguments(session: Session, words: list[str]) -> tuple[ExitCode, bool]:
    """Run the shell command given on the command line.

    Return its exit code, and whether it only entered a command level such as `configure`.
    """
    parse_quotes = words[0] == "cfg" or "configure".startswith(words[0])
    line = words_as_line(words, parse_quotes=parse_quotes)
    if session.preferences.on("core.add_quotes"):
        session.has_raw_quotes = not parse_quotes
    else:
        line = next(iter(logical_lines(" ".join(words))), line)
    code = run_line(session, line)
    at_level = code is ExitCode.OK and len(session.stack) > 1 and not session.left
    return code, at_level


def finish(session: Session) -> ExitCode:
    """Return to the shell's top level at the end of a batch, which commits pending changes."""
    return run_reporting_errors(session, lambda: leave_all(session))


# Applies a script's consecutive configuration statements, such as `primitive`, in bulk.
#
# Normally each statement copies the whole CIB, so that it can fail or be undone on its own. Without bulk processing, a
# script's run time would therefore grow quadratically with its length.


def apply_definitions(session: Session, lines: Iterable[LogicalLine]) -> Iterator[LogicalLine]:
    """Apply a script's consecutive configuration statements in bulk, and yield the remaining lines.

    The caller must run each yielded line, including invalid statements, before requesting the next.
    """
    lines = iter(lines)
    for line in lines:  # a file without definitions may be no script at all, so it is not read ahead
        yield line
        if _is_definition(line) and not (session.options.echo or session.options.debug):
            break
    rest = list(lines)
    may_undo = any(_UNDO.search(line.text) for line in rest if not _is_definition(line))
    for is_definition, run in groupby(rest, _is_definition):
        if not is_definition or session.level.name != "configure":
            yield from run
            continue
        pending = deque(run)
        while pending:
            yield pending.popleft()  # reads the CIB, or reports the error that ended the last bulk
            for _ in range(_apply_valid_prefix(session, pending, may_undo=may_undo)):
                pending.popleft()


def _is_definition(line: LogicalLine) -> bool:
    return line.text.split(maxsplit=1)[0] in _KEYWORDS


def _apply_valid_prefix(session: Session, lines: deque[LogicalLine], *, may_undo: bool) -> int:
    """Apply the configuration lines before the first invalid one as a single change, and return their number.

    `may_undo` means that the script may contain an `undo` command. The last UNDO_DEPTH lines are then left for the
    caller to run one by one, so that each can be undone separately.
    """
    from hashell.authoring.workspace import UNDO_DEPTH
    from hashell.grammar.checks.order_cycles import list_order_cycles
    from hashell.grammar.edit.statements import create_in_order
    from hashell.grammar.editable_cib import Cib

    space = session.working_copy
    count = len(lines) - (UNDO_DEPTH if may_undo else 0)
    while space is not None and count > 0 and not session.has_failed_switch:
        statements = (space.parser.parse_words(split_words(line)) for line in islice(lines, count))
        applied = 0
        try:
            with space.change() as before:
                for _ in create_in_order(space.config, statements):
                    applied += 1
                # The commit checks which statement closed an ordering cycle, so bisect until that one runs alone.
                cycles = list_order_cycles(Cib(space.config.root))
                if cycles and cycles != list_order_cycles(Cib(before)):
                    applied //= 2
                    raise HashellError(*cycles)
        except HashellError as error:
            if applied < count:  # otherwise the change stands, and only printing its notes failed
                count = applied
                continue
            session.tell(*error.diagnostics)
        return count
    return 0
