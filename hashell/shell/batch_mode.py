"""Batch mode: run commands from a file, standard input or the arguments. One failed line fails the batch."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from hashell.authoring.input_files import read_source
from hashell.grammar.diagnostics import diagnose_error_limit
from hashell.grammar.tokenizer import LogicalLine, iter_lines, logical_lines, words_as_line
from hashell.model.exit_codes import ExitCode
from hashell.model.text.input_limits import MAX_ERRORS
from hashell.shell.command_dispatch import leave_all, run_line, run_reporting_errors
from hashell.shell.config_statement_batching import apply_definitions
from hashell.shell.session import Session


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
        code = run_line(session, line)
        # Only unknown commands count towards the limit: a script may delete many objects that are already gone.
        if code is not ExitCode.OK and not _names_command(session, line):
            unrecognized += 1
        if failed is ExitCode.OK and code is not ExitCode.OK:
            failed = code
        if session.left:
            break
    code = finish(session)
    return failed if failed is not ExitCode.OK else code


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
