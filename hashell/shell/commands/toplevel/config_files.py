"""Handlers of `check` and `fmt`, which validate and format configuration files without a cluster."""

from __future__ import annotations

import difflib
from pathlib import Path

from hashell.authoring.input_files import read_source
from hashell.client.diagnostics import UnreadableFile
from hashell.model.diagnostics import Diagnostic, HashellError, Severity
from hashell.model.exit_codes import ExitCode
from hashell.model.secrets import redact_configuration, redact_diff
from hashell.model.text.decoding import encode_text
from hashell.model.text.input_limits import MAX_ERRORS
from hashell.shell.command_options import Arguments
from hashell.shell.commands.configure.load_command import summarize_counts
from hashell.shell.script_files import check_script, is_script
from hashell.shell.session import Session


def check(session: Session, words: Arguments) -> ExitCode:
    """Validate configurations and scripts. Errors fail the command; warnings do only with --strict."""
    from hashell.authoring.cluster_agents import ClusterAgents
    from hashell.authoring.hazard_checks import find_hazards
    from hashell.grammar.checks.config_file import FileAdvice, check_text

    agents = ClusterAgents(session.connection)
    found: list[Diagnostic] = []
    for path in words:
        text, file = read_source(path), "(stdin)" if path == "-" else path
        if is_script(session.root, text):
            found += check_script(text, file, [session.root])
        else:
            found += check_text(text, file, agents, judge=find_hazards)
    session.tell(*found)
    if found:
        session.note(summarize_counts(found))
    fatal = (Severity.ERROR, Severity.WARNING) if words.has("--strict") else (Severity.ERROR,)
    has_failed = any(one.severity in fatal and not isinstance(one, FileAdvice) for one in found)
    return ExitCode.DATAERR if has_failed else ExitCode.OK


def fmt(session: Session, words: Arguments) -> ExitCode:
    """Reformat configuration files in place, or standard input to standard output for `-`."""
    from hashell.atomicfile import write_atomically
    from hashell.grammar.parse.parser import CrmParser
    from hashell.grammar.render.formatter import format_text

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
            for line in redact_diff(lines, *((each, redact_configuration(each)) for each in (text, result))):
                session.out(line)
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
