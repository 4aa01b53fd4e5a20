"""Handlers of `status`, `verify` and `why`."""

from __future__ import annotations

import argparse
from itertools import pairwise
from typing import TYPE_CHECKING, Any, NoReturn

from hashell.client.sources import find_source
from hashell.lightclass import replace
from hashell.model.cib.hidden_parts import Hidden, require_visible
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.shell.command_definitions.status import STATUS_FORMS, STATUS_KEYWORDS
from hashell.shell.command_options import is_option
from hashell.shell.diagnostics import usage_error
from hashell.shell.session import Session

if TYPE_CHECKING:
    from hashell.why.explanation import Explanation

#: The options whose value may look like a keyword.
_FILTERS = ("-I", "--include", "-U", "--exclude", "--node", "--resource")


def status(session: Session, words: list[str]) -> None:
    """Print the cluster status in crm_mon's format, followed by any problems."""
    from hashell.overview.crm_mon.facts import gather, last_known_facts
    from hashell.overview.crm_mon.filters import filtered_report, select_sections
    from hashell.overview.crm_mon.options import display_of
    from hashell.overview.crm_mon.report import full_report

    given, form = _parse(session, words)
    display = replace(display_of(given, form), lost=form != "xml")
    if given.sections:
        display = select_sections(display, given.sections)
    request = " ".join(["hashell", "status", *words])
    show = session.output.print_report if form == "text" else session.out
    try:
        facts = session.connection.result_of(gather(session.cluster(), display, request))
    except HashellError as error:
        from hashell.history.last_known_state import last_known

        known = last_known(find_source(session.environ()), error)
        if known is not None:
            show(full_report(last_known_facts(known, display, request), form, session.adapt_hint))
        raise
    if form == "text" and session.is_file:
        from hashell.operations.shadows import warn_of_missing_status

        warn_of_missing_status(session)
    if given.sections or given.node or given.resource or given.as_xml:  # a part of the CIB would show false problems
        show(filtered_report(facts, given, form).rstrip("\n"))
        require_visible(facts.cib, "the cluster's status")
        return
    if form == "text" and facts.beside.membership.absent:  # programs that poll the status must not wait for SSH
        from hashell.status.membership.peer_diagnosis import inspect_absent_nodes

        membership = inspect_absent_nodes(session.cluster().source, facts.beside.membership)
        facts.beside = replace(facts.beside, membership=membership)
    show(full_report(facts, form, session.adapt_hint))
    require_visible(facts.cib, "the cluster's status")
    if session.terminal and not session.is_file and facts.cib.get("have-quorum") == "0":
        from hashell.deploy.corosync.removed_nodes import detect_local_removal

        removed = detect_local_removal(session.environ())
        session.tell(*([removed] if removed is not None else []))


def _parse(session: Session, words: list[str]) -> tuple[argparse.Namespace, str]:
    """Return crm_mon's options and the output format. As crm_mon does, ignore a word that is not an option."""
    form, options = session.options.form, []
    for previous, word in pairwise(["", *words]):
        if previous in _FILTERS:
            options.append(word)
        elif word in STATUS_FORMS:
            form = word
        elif option := STATUS_KEYWORDS.get(word, word):
            options.append(option)
    given, ignored = build_parser().parse_known_args(options)
    if unknown := [word for word in ignored if is_option(word)]:
        raise _unknown_option(f"'{unknown[0]}' is not an option")
    if ignored:
        from hashell.shell.pcs_equivalents import find_equivalent

        equivalent = find_equivalent(["status", *words])
        session.warn_of_ignored(
            ignored, f"did you mean `{equivalent}`?" if equivalent else "to filter, use --node or --resource"
        )
    given.inactive |= options == ignored
    if given.sections and form == "json":
        raise _unknown_option("--include and --exclude are not supported for json")
    return given, "xml" if given.as_xml else form


def build_parser() -> argparse.ArgumentParser:
    """Return the parser for the options that `status` shares with `monitor --once` and crm_mon."""
    from hashell.overview.crm_mon.filters import add_filter_options
    from hashell.overview.crm_mon.options import add_options

    parser = _Options(add_help=False, prog="status")
    add_options(parser.add_argument)
    add_filter_options(parser.add_value)
    parser.add_argument("-X", "--as-xml", action="store_true", help="print XML in the legacy format of Pacemaker 1")
    without_effect = ("-1", "--one-shot", "-j", "--pending", "-V", "--verbose", "-Q", "--quiet")
    parser.add_argument(*without_effect, action="store_true", help=argparse.SUPPRESS)
    return parser


class _Options(argparse.ArgumentParser):
    def add_value(self, *names: str, text: str, **more: Any) -> None:
        self.add_argument(*names, help=text, **more)

    def error(self, message: str) -> NoReturn:
        raise _unknown_option(message)


def _unknown_option(problem: str) -> HashellError:
    usage = f"status [{'|'.join((*STATUS_KEYWORDS, *STATUS_FORMS))}]"
    return usage_error("", usage, problem)


def verify(session: Session, words: list[str]) -> ExitCode:
    """Check the cluster's configuration and, with `scores`, print the placement scores."""
    from hashell.shell.commands.configure import working_copy

    code = working_copy.verify(session, [])
    session.drop_workspace()
    if words:
        from hashell.shell.commands.resource.control import scores

        scores(session, [])
    return code


def why(session: Session, words: list[str]) -> None:
    """Explain a resource's placement from the scheduler's recorded reasons, or explain a node's state."""
    from hashell.operations.explanations import explain_state
    from hashell.why import render_explanation

    form = session.options.form
    explanation = explain_state(session, words, thorough=form == "text")
    if form != "text":
        session.out("\n".join(render_explanation(explanation, form)))
    else:
        _print_explanation(session, explanation)
    if not session.is_file:
        require_visible(session.cib().root, f"the reason for the state of {words[0]}", Hidden.SETTINGS)


def _print_explanation(session: Session, explanation: Explanation) -> None:
    commands: list[str] = []

    def record(command: str) -> str:
        commands.append(command)
        return command

    for line in explanation.lines(record):
        session.output.print_report(line, commands)
