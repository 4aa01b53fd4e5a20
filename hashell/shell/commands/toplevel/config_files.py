"""Handlers of `check` and `fmt`, which validate and format configuration files without a cluster."""

from __future__ import annotations

import difflib
import re
from collections.abc import Iterable
from contextlib import suppress
from itertools import takewhile
from pathlib import Path
from typing import TYPE_CHECKING

from hashell.authoring.input_files import read_source
from hashell.client.diagnostics import UnreadableFile
from hashell.grammar.configuration import Configuration
from hashell.grammar.edit.statements import Mode, apply_statements
from hashell.grammar.parse.parser import CrmParser
from hashell.model.cib.document import empty_cib
from hashell.model.diagnostics import Diagnostic, HashellError, Place, Severity
from hashell.model.exit_codes import ExitCode
from hashell.model.secrets import redact_configuration, redact_diff
from hashell.model.text.decoding import encode_text
from hashell.model.text.input_limits import MAX_ERRORS
from hashell.shell.command_options import Arguments
from hashell.shell.commands.configure.load_command import summarize_counts
from hashell.shell.script_files import is_script, parse_script
from hashell.shell.session import Session
from hashell.shell.statements import normalize_statement

if TYPE_CHECKING:
    from hashell.grammar.agent_metadata import AgentDirectory
    from hashell.grammar.editable_cib import Cib
    from hashell.operations.harm import Risk

_COMMIT = "configure commit"


def check(session: Session, words: Arguments) -> ExitCode:
    """Validate configurations and scripts. Errors fail the command; warnings do only with --strict."""
    from hashell.authoring.cluster_agents import ClusterAgents
    from hashell.grammar.checks.config_file import FileAdvice

    agents = ClusterAgents(session.connection)
    found: list[Diagnostic] = []
    for path in words:
        text, file = read_source(path), "(stdin)" if path == "-" else path
        if is_script(session.root, text):
            found += _check_script(session, text, file, agents)
        else:
            found += _check_configuration(session, text, file, agents)
    session.tell(*found)
    if found:
        session.note(summarize_counts(found))
    fatal = (Severity.ERROR, Severity.WARNING) if words.has("--strict") else (Severity.ERROR,)
    has_failed = any(one.severity in fatal and not isinstance(one, FileAdvice) for one in found)
    return ExitCode.DATAERR if has_failed else ExitCode.OK


def _check_configuration(session: Session, text: str, file: str, agents: AgentDirectory) -> list[Diagnostic]:
    """Return the problems of a configuration. A risk for which a commit would be refused is an error."""
    from hashell.grammar.checks.config_file import check_text
    from hashell.operations.configuration_risks import find_configuration_risks

    risks: list[Risk] = []

    def judge(before: Cib, after: Cib, agents: AgentDirectory | None) -> list[Diagnostic]:
        risks.extend(find_configuration_risks(before.root, after.root, agents))
        return [risk.as_diagnostic() for risk in risks]

    found = check_text(text, file, agents, judge=judge)
    for risk in session.list_unaccepted(risks):
        located = [each for each in found if each.text() == risk.message]
        place = next((each.place for each in located if each.place), Place(file=file))
        found = [*(each for each in found if each not in located), *_predict_refusals(session, [risk], place)]
    return found


def _check_script(session: Session, text: str, file: str, agents: AgentDirectory) -> list[Diagnostic]:
    """Return the problems of a script, and the risks of its statements up to the first other change."""
    from hashell.operations.configuration_risks import find_configuration_risks

    calls, found = parse_script(text, file, [session.root])
    plain = takewhile(lambda call: call.command.statement or call.command.read_only or call.name == _COMMIT, calls)
    config = Configuration(empty_cib(), agents)
    for call in (each for each in plain if each.command.statement):
        with suppress(HashellError):  # it has been reported, or it refers to an object of the cluster
            if words := normalize_statement(session.root, call.arguments, lambda _: True):
                apply_statements(config, [config.parser.parse_words(words)], Mode.UPDATE)
    named = ",".join(re.findall(r"^[^#\n]*?--accept-risk[= ](.*)", text, re.MULTILINE))
    risks = find_configuration_risks(empty_cib(), config.root, agents)
    unnamed = (risk for risk in risks if str(risk.hazard) not in named)
    return [*found, *_predict_refusals(session, unnamed, Place(file=file))]


def _predict_refusals(session: Session, risks: Iterable[Risk], place: Place) -> list[Diagnostic]:
    try:
        session.require_accepted(risks)
    except HashellError as error:
        return [each.copy_with(place=place) for each in error.diagnostics]
    return []


def fmt(session: Session, words: Arguments) -> ExitCode:
    """Reformat configuration files in place, or standard input to standard output for `-`."""
    from hashell.grammar.render.formatter import format_text
    from hashell.system.atomicfile import write_atomically

    parser = CrmParser()
    differs = False
    broken: list[Diagnostic] = []
    for path in words:
        text = read_source(path)
        errors = parser.parse_text(text, "(stdin)" if path == "-" else path).diagnostics
        broken += errors
        result = text if len(errors) > MAX_ERRORS else format_text(text, parser)
        if path == "-" and not words.options:
            session.out(result.rstrip("\n"))
            continue
        if result == text:
            continue
        differs = True
        if words.has("--diff"):
            lines = difflib.unified_diff(text.splitlines(), result.splitlines(), path, path, lineterm="")
            session.print_lines(redact_diff(lines, *((each, redact_configuration(each)) for each in (text, result))))
        elif words.has("--check"):
            session.out(f"{path} is not formatted")
        else:
            try:
                write_atomically(Path(path), encode_text(result))
            except OSError as error:
                raise HashellError(UnreadableFile(path=path, reason=error.strerror or str(error))) from None
            session.note(f"{path} formatted")
    session.tell(*broken)
    if broken:
        return ExitCode.DATAERR
    return ExitCode.ERROR if differs and words.has("--check") else ExitCode.OK
