"""Converts internal data to the results of the API, and masks secrets in its texts. Does no I/O."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING

from hashell.model.diagnostics import Diagnostic, Place, printable
from hashell.model.secrets import redact_configuration
from hashell.operations import results
from hashell.operations.harm import RiskNotAccepted
from hashell.status.dashboard.notices import notices_of
from hashell.status.dashboard.problem_detection import problems_of

if TYPE_CHECKING:
    from hashell.health.results import Report
    from hashell.model.events import Event
    from hashell.status.dashboard.board import Board
    from hashell.status.dashboard.problem import Problem
    from hashell.why.explanation import Cause, Explanation


def convert_diagnostics(diagnostics: Iterable[Diagnostic]) -> tuple[results.Message, ...]:
    """Convert internal diagnostics to API `Message` objects, masking secrets and dropping duplicates.

    The source lines that a diagnostic quotes are omitted.
    """
    messages = []
    for each in diagnostics:
        place = each.place or Place()
        text, remedy = (printable(redact_configuration(text)) for text in (each.text(), each.remedy()))
        kind = each.code, each.stable_reason(), str(each.severity)
        risk = each.risk if isinstance(each, RiskNotAccepted) else ""
        messages.append(results.Message(*kind, text, remedy, place.file, place.line, place.column, risk))
    return tuple(dict.fromkeys(messages))


def convert_board(board: Board) -> results.Status:
    """Convert the internal cluster status to the API's `Status` result."""
    return results.Status(
        name=board.cluster_name,
        dc=board.dc,
        quorum=board.have_quorum,
        maintenance=board.maintenance,
        partial=board.partial,
        version=".".join(map(str, board.version)),
        nodes=tuple(
            results.Node(n.name, n.state, n.kind, n.dc, n.standby, n.maintenance, tuple(board.on(n.name)))
            for n in board.nodes
        ),
        resources=tuple(_convert_resources(board)),
        problems=tuple(map(_convert_problem, problems_of(board))),
        notices=tuple(map(_convert_problem, notices_of(board))),
        replicas=tuple(results.Replica(**each) for each in board.describe_replicas()),
    )


def _convert_resources(board: Board) -> Iterator[results.Resource]:
    path = [""]
    for view in board.resources:
        path[view.depth + 1 :] = [view.key]
        yield results.Resource(
            key=view.key,
            id=view.id,
            parent=path[-2],
            depth=view.depth,
            kind=view.kind,
            agent=view.agent,
            role=view.role,
            state=view.state,
            nodes=view.nodes,
            target_role=view.target_role,
            managed=view.managed,
            failed=view.failed,
            problem=view.problem,
            flags=tuple(view.flags()),
        )


def _convert_problem(problem: Problem) -> results.Problem:
    severity = "note" if problem.notice else "error" if problem.severe else "warning"
    text, remedy = redact_configuration(problem.text), redact_configuration(problem.remedy)
    return results.Problem(severity, problem.kind, problem.subject, problem.node, text, remedy, problem.since)


def convert_event(event: Event) -> results.Event:
    """Convert an internal cluster event to the API's `Event` result, with secrets masked."""
    text = redact_configuration(event.text)
    return results.Event(
        event.id.value, event.when, event.kind, event.subject, event["node"], event["state"], text, event.bad
    )


def convert_report(report: Report) -> results.Health:
    """Convert an internal health check report to the API's `Health` result, with secrets masked."""
    checks = (check.as_dict() for check in report.checks)
    return results.Health(str(report.state), tuple(results.Check(**fields) for fields in checks))


def convert_explanation(explanation: Explanation, warnings: Iterable[Diagnostic] = ()) -> results.Explanation:
    """Convert the explanation of a resource's or node's state to an API result, with secrets masked.

    Any warnings are prepended to its text.
    """
    answers = tuple(
        results.Answer(
            each.question,
            redact_configuration(each.text),
            _convert_causes(each.causes),
            tuple(map(redact_configuration, each.output)),
            tuple(results.Quote(*quote) for quote in each.evidence),
        )
        for each in explanation.answers
    )
    warnings = tuple(warnings)
    lines = [*map(str, warnings), *explanation.lines()]
    return results.Explanation(
        explanation.resource,
        explanation.node,
        answers,
        tuple(map(redact_configuration, lines)),
        convert_diagnostics(warnings),
    )


def _convert_causes(causes: Iterable[Cause]) -> tuple[results.Cause, ...]:
    return tuple(
        results.Cause(
            str(each.kind),
            redact_configuration(each.text),
            each.id,
            each.node,
            redact_configuration(each.remedy),
            _convert_causes(each.because),
        )
        for each in causes
    )
