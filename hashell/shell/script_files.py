"""Distinguishes scripts from plain configurations, and checks a script without running it."""

from __future__ import annotations

from collections.abc import Sequence
from enum import Enum, auto
from typing import Any

from hashell.grammar.diagnostics import UnknownStatement, diagnose_error_limit
from hashell.grammar.parse.parser import CrmParser
from hashell.grammar.syntax_tree import KEYWORDS
from hashell.grammar.tokenizer import iter_lines, quote_word
from hashell.lightclass import dataclass
from hashell.model.diagnostics import Diagnostic, HashellError, Place, Severity
from hashell.model.text.input_limits import MAX_ERRORS
from hashell.model.text.spelling import closest_match
from hashell.shell.command_table import Command, Level, load_handler
from hashell.shell.dispatch import HELP, change_level, is_navigation, match_child, run_line
from hashell.shell.session import Options, Session
from hashell.shell.statements import normalize_statement


class Kind(Enum):
    """What a file in the crm language contains."""

    CONFIGURATION = auto()  #: statements, and no command
    CONFIGURE_SCRIPT = auto()  #: statements, then commands of the configure level such as `commit`
    SCRIPT = auto()  #: commands that begin at the top level
    UNKNOWN = auto()


_SCRIPTS = (Kind.SCRIPT, Kind.CONFIGURE_SCRIPT)


def classify_text(root: Level, text: str) -> Kind:
    """Return the kind of a file, judging by the first words of its lines.

    `node` and `monitor` are both statements and top-level commands, so they do not make a file a configuration,
    except in the form `node ID: NAME`.
    """
    configure, node = root.level("configure"), root.level("node")
    assert configure is not None and node is not None
    kind, unknown = Kind.UNKNOWN, 0
    has_bad_start = False  # such as a misspelt `configure`, which must not be made up for
    has_node_command = False  # abbreviated or misspelt, so it might also be the name of a node
    for line in iter_lines(text):
        first, second, *_ = *line.text.lower().split(maxsplit=2), ""
        if first == "resource" or (first == "node" and (not second or node.command(second))):
            return Kind.SCRIPT
        if first == "node" and (_is_command(node, second) or closest_match(second, node.children())):
            has_node_command = True
        if first in ("node", "monitor") and not second.endswith(":"):
            continue
        if first in (*KEYWORDS, "xml"):
            if kind is Kind.UNKNOWN:
                kind, has_bad_start = Kind.CONFIGURATION, unknown > 0
        elif kind is not Kind.UNKNOWN and (configure.command(first) or is_navigation(first)):
            kind = Kind.SCRIPT if has_bad_start else Kind.CONFIGURE_SCRIPT
        # After a statement, `op` is more likely to follow a forgotten backslash than to abbreviate `options`.
        elif first in root.children() or (kind is Kind.UNKNOWN and _is_command(root, first)):
            return Kind.SCRIPT
        elif (unknown := unknown + 1) > MAX_ERRORS:
            break
    return Kind.SCRIPT if kind is Kind.UNKNOWN and has_node_command else kind


def _is_command(level: Level, word: str) -> bool:
    try:
        return word in ("crm", "hashell", *HELP) or is_navigation(word) or match_child(level, word) is not None
    except HashellError:
        return False


def is_script(root: Level, text: str) -> bool:
    """Return whether a file contains commands, and is not also valid as a configuration, like `node server`."""
    return classify_text(root, text) in _SCRIPTS and not CrmParser().parse_text(text).ok


def refuse_script(root: Level, text: str, file: str) -> None:
    """Raise HashellError with one error that names `-f`, if a file that should be a configuration is a script."""
    if classify_text(root, text) not in _SCRIPTS:
        return
    path = "-" if file in ("stdin", "(stdin)") else quote_word(file)
    for error in CrmParser().parse_text(text, file).diagnostics:
        if isinstance(error, UnknownStatement):
            raise HashellError(error.copy_with(script=path))


@dataclass(frozen=True)
class Call:
    """A command of a script, with its parsed arguments."""

    level: str
    command: Command
    arguments: list[Any]
    place: Place | None

    @property
    def name(self) -> str:
        return f"{self.level} {self.command.name}".strip()

    @property
    def may_prepare_hosts(self) -> bool:
        is_wizard = self.name in ("script run", "script verify")
        return is_wizard and any(word.startswith("prepare=") for word in self.arguments)


class _CheckSession(Session):
    """A session that looks up and parses commands as usual, but collects the errors and calls no handler."""

    def __init__(self) -> None:
        # The script may raise the skill level itself.
        super().__init__(Options(temporary={"core.wait": "no", "core.skill_level": "expert"}))
        self.found: list[Diagnostic] = []
        self.calls: list[Call] = []
        self._parser = CrmParser()

    def tell(self, *diagnostics: Diagnostic) -> None:
        self.found += [self.locate(each) for each in diagnostics if each.severity is not Severity.NOTE]

    def invoke(self, command: Command, arguments: list[Any]) -> None:
        self.calls.append(Call(self.path(), command, arguments, self.place))
        if self.calls[-1].may_prepare_hosts:
            load_handler("script.wizards:check_request")(arguments)
        if command.statement:
            may_define_node = len(arguments) < 3 or arguments[2].text in ("attributes", "utilization")
            if words := normalize_statement(self.root, arguments, lambda _: may_define_node):
                self.tell(*self._parser.parse_words(words).warnings)


def parse_script(text: str, file: str, levels: Sequence[Level]) -> tuple[list[Call], list[Diagnostic]]:
    """Return the valid commands of a script, and its unknown commands, wrong arguments and syntax errors.

    The script begins in the given levels. Nothing is run.
    """
    session = _CheckSession()
    session.stack[:] = levels
    if len(levels) == 1 and classify_text(session.root, text) is Kind.CONFIGURE_SCRIPT:
        change_level(session, "configure")

    def check_lines() -> None:
        failures = 0
        for line in iter_lines(text, file):
            session.place = line.place(0)
            if failures >= MAX_ERRORS:
                session.tell(diagnose_error_limit(session.place))
                return
            failures += bool(run_line(session, line))
            if session.left:
                return

    try:
        session.output.capture(check_lines)  # discards the output of `help`
    finally:
        session.close()
    return session.calls, session.found
