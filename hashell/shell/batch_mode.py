"""Batch mode: run commands from a file, standard input or the arguments. A script stops at its first error."""

from __future__ import annotations

import re
from collections import deque
from collections.abc import Iterable, Iterator
from functools import partial
from itertools import groupby, islice
from typing import TYPE_CHECKING

from hashell.authoring.input_files import read_source
from hashell.client.diagnostics import Note
from hashell.grammar.diagnostics import diagnose_error_limit
from hashell.grammar.tokenizer import LogicalLine, iter_lines, logical_lines, split_words, words_as_line
from hashell.model.diagnostics import HashellError, Severity
from hashell.model.exit_codes import ExitCode
from hashell.model.text.input_limits import MAX_ERRORS
from hashell.shell.command_results import Work, report_change, run_and_wait
from hashell.shell.command_table import Command, Level, load_handler
from hashell.shell.dispatch import HELP, change_level, leave_all, match_child, return_to, run_line, run_reporting_errors
from hashell.shell.session import Session

if TYPE_CHECKING:
    from hashell.grammar.configuration import Configuration

_MAX_LISTED = 20
_UNDO = re.compile(r"\bun?d?o?\b", re.IGNORECASE)  # with its abbreviations
_SWITCH_WORDS = frozenset({"cib", "new", "use", "import"})
_KEYWORDS = frozenset(
    {"primitive", "rsc_template", "monitor", "group", "clone", "ms", "location", "colocation", "order", "tag"}
)


def run_file(session: Session, path: str, text: str | None = None) -> ExitCode:
    """Run a script, or load a plain configuration, from a file (`-` is standard input). Return the exit code.

    `text` is the file's content, if the caller has read it.
    """
    from hashell.shell.script_files import Kind, classify_text

    try:
        text = read_source(path, urls=False) if text is None else text
    except HashellError as error:
        session.tell(*error.diagnostics)
        return ExitCode.INVALID_PARAM
    file = "stdin" if path == "-" else path
    kind = classify_text(session.root, text) if len(session.stack) == 1 else Kind.SCRIPT
    if kind is Kind.CONFIGURATION:
        work = partial(run_and_wait, session, partial(_load_configuration, session, text, file))
        return run_reporting_errors(session, lambda: report_change(session, "configure load", work))
    if kind is Kind.CONFIGURE_SCRIPT and (code := run_line(session, words_as_line(["configure"]))):
        return code
    if "prepare=" in text and not session.options.dry_run:
        check_hosts = load_handler("cluster.site_scripts:check_hosts")
        if code := run_reporting_errors(session, partial(check_hosts, session, text, file)):
            return code
    return ScriptRun(session, text, file).run()


def _load_configuration(session: Session, text: str, file: str) -> ExitCode:
    """Load and commit statements as `configure load update` does."""
    session.connection.purpose = "configure load update"
    change_level(session, "configure")
    try:
        load_handler("configure.load_command:load_text")(session, text, file, "update")
    finally:
        return_to(session, [session.root])
    return ExitCode.OK


class ScriptRun:
    """One run of a script, with a record of the lines that failed and the changes that were committed."""

    def __init__(self, session: Session, text: str, file: str) -> None:
        self._session, self._text, self._file = session, text, file
        self._levels = list(session.stack)
        self._code = ExitCode.OK
        self._failures: list[str] = []
        self._commits: list[str] = []
        self._host_changes: list[str] = []
        self._has_more = True  # lines were left unrun

    def run(self) -> ExitCode:
        """Run the commands, commit pending changes unless one stops the script, and return the first failure's code."""
        session = self._session
        try:
            if self._run_lines():
                self._record("the end of the script", partial(finish, session))
                # If the only event is an error in the last line, a summary would just repeat it.
                only_last = session.place is not None and self._failures == [f"line {session.place.line}"]
                if self._failures and (self._commits or self._host_changes or not only_last):
                    self._summarize()
            elif self._has_more or self._commits or self._host_changes or session.pending:
                discarded = ", and the pending changes were not committed" if session.pending else ""
                self._summarize(f"the script was aborted{discarded}")
        except KeyboardInterrupt:
            where = f"line {session.place.line}" if session.place else "the start"
            self._summarize(f"interrupted at {where}, which may have had a partial effect")
            raise
        finally:
            session.place = None
        return self._code

    def _run_lines(self) -> bool:
        """Run the script's lines, and return False if it has to be aborted."""
        session, unrecognized, is_checked = self._session, 0, False
        for line in apply_definitions(session, iter_lines(self._text, self._file)):
            session.place = line.place(0)
            if session.checks_scripts_first and not is_checked:  # the script itself may have set the preference
                is_checked = True
                if not self._check():
                    return False
            if unrecognized >= MAX_ERRORS:
                session.tell(diagnose_error_limit(session.place))
                return False
            if not self._record(f"line {session.place.line}", partial(run_script_line, session, line)):
                if session.stops_at_errors:
                    self._has_more = max(line.sources) <= self._text.rstrip().count("\n")
                    return False
                # Only unknown commands count towards the limit: a script may delete many objects that are already gone.
                unrecognized += not _names_command(session, line)
            if session.left:
                break
        return True

    def _check(self) -> bool:
        """Print the errors that show without running the script, and return whether there are none."""
        from hashell.shell.script_files import parse_script

        _, found = parse_script(self._text, self._file, self._levels)
        if errors := [each for each in found if each.severity is Severity.ERROR]:
            self._session.tell(*errors)
            self._code = self._code or ExitCode.DATAERR
        return not errors

    def _record(self, where: str, work: Work) -> bool:
        """Run one step of the script, record its failure or its changes, and return whether it succeeded."""
        session = self._session
        count, space = session.connection.change_count, session.working_copy
        versions = (space.original, space.config) if space is not None else None
        host_count = session.host_change_count
        try:
            code = work()
        finally:  # Ctrl-C most often comes while -w waits, which is after the commit
            host_changes = session.host_change_count - host_count
            if session.connection.change_count > count + host_changes:
                if session.pending:  # a command of another level has made the change
                    versions = None
                else:
                    session.definitions.clear()  # later errors in these objects come from later lines
                names = _list_changed_ids(*versions) if versions and len(self._commits) < _MAX_LISTED else []
                shadow = session.environ().get("CIB_shadow")
                target = f", with the shadow CIB {shadow} in use" if shadow else ""
                self._commits.append(f"{where} ({_join(names) or session.command}{target})")
            elif host_changes:
                self._host_changes.append(where)
        if code is not ExitCode.OK:
            self._failures.append(where)
            self._code = self._code or code
        return code is ExitCode.OK

    def _summarize(self, ending: str = "") -> None:
        if self._session.output.has_json_errors:
            return  # each error has its place, and each result has `changed`
        failures = f"failed at {_join(self._failures)}" if self._failures else ""
        verb = "would be" if self._session.options.dry_run else "were"
        commits = f"changes {verb} committed at {_join(self._commits)}" if self._commits else "no change was committed"
        subject = f"dry run of {self._file} on a copy" if self._session.options.dry_run else self._file
        hosts = f"only hosts {verb} changed at {_join(self._host_changes)}" if self._host_changes else ""
        summary = "; ".join(filter(None, (failures, ending, commits, hosts)))
        self._session.output.tell(Note(message=f"{subject}: {summary}"), stderr=True)


def _list_changed_ids(before: Configuration, after: Configuration) -> list[str]:
    """Return the ids of the objects that were added, changed or deleted."""
    from hashell.grammar.editable_cib import object_id
    from hashell.grammar.selectors import find_changed_objects

    changed = [*find_changed_objects(after, before), *find_changed_objects(before, after)]
    return list(dict.fromkeys(map(object_id, changed)))


def _join(items: list[str]) -> str:
    more = f" and {len(items) - _MAX_LISTED} more" if len(items) > _MAX_LISTED else ""
    return ", ".join(items[:_MAX_LISTED]) + more


def run_script_line(session: Session, line: LogicalLine) -> ExitCode:
    """Run one line of a script or paste. If it fails to switch the CIB, refuse changes until a switch succeeds.

    Any lines that still run, as with --keep-going, were meant for another CIB than the one that is in use.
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
    return line.text.split(maxsplit=1)[0] in _KEYWORDS and not line.is_cut_off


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
                for statement in create_in_order(space.config, statements):
                    session.record_definition(statement)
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
