"""Handlers of `status`, `verify` and `why`."""

from __future__ import annotations

import argparse
from collections.abc import Mapping
from typing import TYPE_CHECKING, NoReturn

from hashell.client.diagnostics import Warned, failed
from hashell.client.source import LiveSource, find_source
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError, Severity
from hashell.model.exit_codes import ExitCode
from hashell.model.waits import Wait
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
    try:
        facts = session.connection.result_of(gather(session.cluster(), display, request))
    except HashellError as error:
        from hashell.status.history.lastknown import last_known

        known = last_known(find_source(session.environ()), error)
        if known is not None:
            session.out(full_report(last_known_facts(known, display, request), form, session.adapt_hint))
        raise
    if form == "text" and facts.beside.membership.absent:  # programs that poll the status must not wait for SSH
        from hashell.status.ring.peers import inspect_absent_nodes

        membership = inspect_absent_nodes(session.cluster().source, facts.beside.membership)
        facts.beside = replace(facts.beside, membership=membership)
    session.out(full_report(facts, form, session.adapt_hint))
    if session.terminal and not session.is_file and facts.cib.get("have-quorum") == "0":
        from hashell.deploy.ring.removed_node import detect_local_removal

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
        from hashell.status.simulation.plans import score_lines

        for line in score_lines(session.run(session.cluster().cib())):
            session.out(line)
    bad = [d for d in (*refused, *found) if d.severity is Severity.ERROR]
    return ExitCode.CONFIG if bad else ExitCode.OK


def _warn_of_absences(session: Session, names: list[str]) -> set[str]:
    """Print why nodes cannot join, and whether wait_for_all applies. Return the nodes that run but cannot join."""
    from hashell.status.ring.advice import CANNOT_JOIN
    from hashell.status.ring.peers import inspect_absent_nodes
    from hashell.status.ring.services import read_excluded_nodes, read_membership

    source = session.cluster().source
    membership = session.run(read_membership(source))
    excluded = session.run(read_excluded_nodes(source))
    hint = "starting it will not help: `corosync status` shows the link"
    session.tell(*(Warned(message=CANNOT_JOIN.format(name), hint=hint) for name in excluded))
    if session.options.form == "text" or any(each.node in names for each in membership.absent):
        membership = inspect_absent_nodes(source, membership)
    session.tell(*(Warned(message=each.explain()) for each in membership.absent if each.cause and each.node in names))
    if membership.waits_for_all:
        session.tell(Warned(message=membership.describe_wait(), hint="see `help Quorum`"))
    return {*excluded, *(each.node for each in membership.absent if each.is_running)}


def _warn_of_host_faults(session: Session, names: list[str]) -> None:
    """Print the faults of hosts that concern a node or resource but have not made any of its operations fail."""
    source = session.cluster().source
    if session.options.form == "text" and isinstance(source, LiveSource) and not source.settings.embedded:
        from hashell.health.latent_faults import find_latent_faults

        faults = find_latent_faults(session.connection, names[0].partition("@")[0])
        session.tell(*(Warned(message=fault.text) for fault in faults))


def why(session: Session, words: list[str]) -> None:
    """Explain a resource's placement from the scheduler's recorded reasons, or explain a node's state."""
    from hashell.shell.lease import read_lease_state
    from hashell.status.board.acl_filter import is_partial
    from hashell.status.board.fencing_problems import STARTING
    from hashell.status.fencingreasons import ask_fencing_history
    from hashell.status.history.replay import replay_of
    from hashell.status.ring.services import voters_of
    from hashell.status.why import explain, render_explanation
    from hashell.status.why.controller_waits import add_waits
    from hashell.status.why.excluded_nodes import mark_excluded_nodes
    from hashell.status.why.node_explanation import explain_node, explain_voter, is_node

    names, form = words, session.options.form
    cib = session.run(session.cluster().cib())
    if not session.is_file and not is_partial(cib) and cib.find("status/node_state[@in_ccm]") is None:
        raise failed(STARTING, "try again when `status` shows a DC", reason="cluster-starting")
    excluded = () if session.is_file else _warn_of_absences(session, names)
    _warn_of_host_faults(session, names)
    waits = () if session.is_file else _read_waits(session)
    if len(names) == 1 and is_node(cib, names[0]):
        records = None if session.is_file else replay_of(session.cluster().source).records
        explanation = explain_node(cib, names[0], session.board().fencing, records=records)
        explanation = mark_excluded_nodes(explanation, excluded)
        session.out("\n".join(render_explanation(add_waits(explanation, cib, waits), form)))
        return
    if len(names) == 1 and not cib.xpath("configuration/resources//*[@id=$name]", name=names[0]):
        voters = session.run(voters_of(session.cluster().source))
        if names[0] in voters:
            explanation = mark_excluded_nodes(explain_voter(names[0], here=voters[names[0]]), excluded)
            session.out("\n".join(render_explanation(explanation, form)))
            return
    fencing = () if session.is_file else session.run(ask_fencing_history(session.cluster()))
    lease = read_lease_state(session)
    for line in explain(cib, *names, form=form, lease=lease, fencing=fencing, waits=waits, excluded=excluded):
        session.out(line)


def _read_waits(session: Session) -> tuple[Wait, ...]:
    from hashell.client.waits import read_waits

    return session.run(read_waits(session.cluster().source))
