"""Handlers of `status`, `verify` and `why`."""

from __future__ import annotations

import argparse
from collections.abc import Mapping
from typing import TYPE_CHECKING, NoReturn

from hashell.client.sources import find_source
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError, Severity
from hashell.model.exit_codes import ExitCode
from hashell.shell.diagnostics import WrongArguments
from hashell.shell.session import Session

if TYPE_CHECKING:
    from hashell.status.listing.display import Display

# The crm_mon option for each keyword of `status` (docs/reference/crm-language.md 8). The options work directly too.
_OPTIONS: Mapping[str, str] = {
    "bynode": "-n", "inactive": "-r", "ops": "-o", "timing": "-t", "failcounts": "-f", "verbose": "", "quiet": "",
    "simple": "",
    "tickets": "-c", "noheaders": "-D", "detail": "-R", "brief": "-b", "full": "-ncrft",
}  # fmt: skip
_FORMS = ("xml", "json", "html")


def status(session: Session, words: list[str]) -> None:
    """Print the cluster status in crm_mon's format, followed by any problems."""
    from hashell.status.crm_mon.facts import gather, last_known_facts
    from hashell.status.crm_mon.report import full_report

    form, options = session.options.form, []
    for word in words:
        if word in _FORMS:
            form = word
        elif word in _OPTIONS or word.startswith("-"):
            options.append(_OPTIONS.get(word, word))
        else:
            raise _unknown_option(f"'{word}' is not an option")
    display = replace(_display([option for option in options if option] or ["-r"], form), lost=form != "xml")
    request = " ".join(["hashell", "status", *words])
    show = session.output.print_report if form == "text" else session.out
    try:
        facts = session.connection.result_of(gather(session.cluster(), display, request))
    except HashellError as error:
        from hashell.status.history.last_known_state import last_known

        known = last_known(find_source(session.environ()), error)
        if known is not None:
            show(full_report(last_known_facts(known, display, request), form, session.adapt_hint))
        raise
    if form == "text" and session.is_file:
        from hashell.operations.shadows import warn_of_missing_status

        warn_of_missing_status(session)
    if form == "text" and facts.beside.membership.absent:  # programs that poll the status must not wait for SSH
        from hashell.status.membership.peer_diagnosis import inspect_absent_nodes

        membership = inspect_absent_nodes(session.cluster().source, facts.beside.membership)
        facts.beside = replace(facts.beside, membership=membership)
    show(full_report(facts, form, session.adapt_hint))
    if session.terminal and not session.is_file and facts.cib.get("have-quorum") == "0":
        from hashell.deploy.corosync.removed_nodes import detect_local_removal

        removed = detect_local_removal(session.environ())
        session.tell(*([removed] if removed is not None else []))


def _display(options: list[str], form: str) -> Display:
    from hashell.status.crm_mon.options import display_of

    return display_of(build_parser().parse_args(options), form)


def build_parser() -> argparse.ArgumentParser:
    """Return the parser for the options that `status` shares with `monitor --once` and crm_mon."""
    from hashell.status.crm_mon.options import add_options

    parser = _Options(add_help=False, prog="status")
    add_options(parser.add_argument)
    return parser


class _Options(argparse.ArgumentParser):
    def error(self, message: str) -> NoReturn:
        raise _unknown_option(message)


def _unknown_option(problem: str) -> HashellError:
    usage = f"status [{'|'.join((*_OPTIONS, *_FORMS))}]"
    return HashellError(WrongArguments(command="status", problem=problem, usage=usage))


def verify(session: Session, words: list[str]) -> ExitCode:
    """Check the cluster's configuration and, with `scores`, print the placement scores."""
    refused, found = session.workspace.findings(everything=True)
    session.tell(*refused, *found)
    session.drop_workspace()
    if words == ["scores"]:
        from hashell.status.simulation.plan import score_lines

        for line in score_lines(session.run(session.cluster().cib())):
            session.out(line)
    bad = [d for d in (*refused, *found) if d.severity is Severity.ERROR]
    return ExitCode.CONFIG if bad else ExitCode.OK


def why(session: Session, words: list[str]) -> None:
    """Explain a resource's placement from the scheduler's recorded reasons, or explain a node's state."""
    from hashell.operations.explanations import explain_state
    from hashell.status.why import render_explanation

    form = session.options.form
    explanation = explain_state(session, words, thorough=form == "text")
    if form != "text":
        session.out("\n".join(render_explanation(explanation, form)))
        return
    commands: list[str] = []

    def record(command: str) -> str:
        commands.append(command)
        return command

    for line in explanation.lines(record):
        session.output.print_report(line, commands)
