"""Computes and validates the CIB that would result from applying crm configuration text.

It also predicts the resulting cluster actions. The cluster itself is not changed, and the text is never executed as
commands.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from copy import deepcopy
from dataclasses import dataclass
from pathlib import Path

from lxml import etree
from lxml.etree import _Element as Element

from hashell.authoring.declarative_config.comparison import Key, identify
from hashell.authoring.declarative_config.reconciliation import Leftovers, reconcile
from hashell.authoring.declarative_config.revisions import Revision
from hashell.authoring.declarative_config.runtime_values import find_lost_constraints
from hashell.authoring.declarative_config.text_editing import apply_edited, render_editable
from hashell.authoring.record_keeping import check_adoptions
from hashell.authoring.validation import downgrade_to_warning
from hashell.authoring.workspace import Workspace
from hashell.client.diagnostics import Warned, failed
from hashell.grammar.edit.constraint_references import list_references
from hashell.grammar.edit.normalization import statement_error
from hashell.grammar.editable_cib import Cib
from hashell.grammar.parse.parser import CrmParser, ParseResult
from hashell.grammar.syntax_tree import PROPERTY_LIKE, Statement, attributes, substitute
from hashell.model.diagnostics import HashellError, Severity
from hashell.model.exit_codes import ExitCode
from hashell.model.secrets import is_secret, mask_attribute
from hashell.model.text.input_limits import MAX_TEXT_BYTES, InputTooLarge, check_statements
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import is_true
from hashell.operations.actions import Edit, edit_copy
from hashell.operations.caller import Caller, deny
from hashell.operations.commit import list_risks, warn_of_unfit_hosts
from hashell.operations.deletions import (
    build_stopping_cib,
    list_stops_before_deletion,
    predict_stopped,
    refuse_empty_input,
)
from hashell.operations.errors import with_exit_code
from hashell.operations.harm import Harm
from hashell.operations.plans import ReviewRequired, build_plan, list_changes
from hashell.operations.results import Plan, Step
from hashell.operations.secrets import SecretSync, read_secret_directory
from hashell.operations.steps import join_transitions, predict_steps
from hashell.status.dashboard.board import Board
from hashell.status.dashboard.board_builder import build_board


@dataclass(frozen=True)
class TextRequest:
    """A request to apply configuration text, given as a mapping from file name to content.

    If `revision` is set, the text is an edited copy of the whole configuration at that revision. An `edit` takes the
    place of the text.
    """

    files: Mapping[str, str]
    revision: str | None = None
    prune: bool = False
    secrets: Path | None = None
    force: bool = False
    edit: Edit | None = None


@dataclass(frozen=True)
class Proposal:
    """A planned configuration change, with the old and new CIB, secrets to deliver and resources to stop."""

    plan: Plan
    before: Element
    after: Element
    secrets: SecretSync
    named: list[str]  #: the ids that the text defines
    to_stop: list[str]  #: running resources that must stop before `after` deletes them


def propose(caller: Caller, request: TextRequest, *, checks_hosts: bool = True) -> Proposal:
    """Compute the CIB that applying crm configuration text would produce, without changing the cluster.

    The result also lists the changed objects and the predicted resource actions. With `checks_hosts`, the plan warns
    of nodes that are not ready for the added resources. Raises HashellError.
    """
    workspace = Workspace(caller.connection, caller)
    before, is_local = workspace.config.root, caller.connection.is_local
    if caller.is_restricted():
        raise deny(
            "cannot compute a plan: ACLs hide part of the cluster",
            "the user needs read access to /cib, without deny rules",
        )
    if request.secrets is not None and is_local:
        raise deny("this connection cannot copy secrets", "run `hashell apply --secrets` on a node")
    statements, leftovers = _build_target(workspace, request)
    leftovers.add_records(workspace.kept_records)
    after, named = workspace.config.root, [each.id for each in statements if not each.is_node]
    if is_local:
        refuse_secret_values(statements if caller.read_only else ())
        refuse_secret_aliases(before, after)
    if workspace.pending:
        _validate(caller, workspace, statements, force=request.force)
    values = {} if request.secrets is None else read_secret_directory(request.secrets, after, named)
    secrets = SecretSync(caller, before, after, values)
    changes = list_changes(workspace.original, workspace.config)
    steps, to_stop = _predict(caller, before, after, {each.id for each in changes}) if changes else ([], [])
    risks = caller.find_quorum_risks()
    if not (risks or caller.is_file) and not (
        is_true(before.get("have-quorum")) and before.find("status/node_state[@join='member']") is not None
    ):
        caller.tell(ReviewRequired(message="this partition has no quorum or no DC, so its view may be out of date"))
    if changes:  # the steps show the stops
        risks += [risk for risk in list_risks(caller, before, after) if risk.harm is not Harm.STOP or risk.warning]
    if checks_hosts:
        warn_of_unfit_hosts(caller, before, after)
    plan = build_plan(before, [*changes, *secrets.changes], steps, caller.take_messages(), risks, leftovers)
    return Proposal(plan, before, after if changes else before, secrets, named, to_stop)


def _build_target(workspace: Workspace, request: TextRequest) -> tuple[list[Statement], Leftovers]:
    if request.edit is not None:
        with workspace.change():
            workspace.config.root = edit_copy(workspace.config.root, request.edit)
        return [], Leftovers()
    original = "" if request.revision is None else render_editable(workspace.config)
    if request.revision is not None and not Revision.of(original, workspace.config.root).matches(request.revision):
        error = failed(
            "the configuration has changed since it was read",
            "read it again and repeat the edit",
            reason="concurrent-change",
        )
        raise with_exit_code(error, ExitCode.OLD)
    try:
        statements = parse_files(request.files, deletes=request.prune)
        with workspace.change(is_explicit=request.revision is not None):
            if request.revision is None:
                workspace.loaded.update(each.id for each in statements)
                leftovers = reconcile(
                    workspace.config, statements, prune=request.prune, keeps_values=workspace.keeps_values
                )
                return statements, leftovers
            apply_edited(workspace.config, original, statements)
            return statements, Leftovers()
    except HashellError as error:
        raise with_exit_code(error, ExitCode.DATAERR) from None


def _validate(caller: Caller, workspace: Workspace, statements: Sequence[Statement], *, force: bool) -> None:
    """Validate a proposed configuration, reporting each problem with the position of its statement.

    Raises HashellError if there are errors.
    """
    refused, found = workspace.faults()
    places = {each.id: each.place for each in statements if each.id}
    refused, found = (
        [each.copy_with(place=each.place or places.get(getattr(each, "owner", ""))) for each in kind]
        for kind in (refused, found)
    )
    found = [*refused, *(map(downgrade_to_warning, found) if force else found)]
    if any(each.severity is Severity.ERROR for each in found):
        raise HashellError(
            *sorted(found, key=lambda each: each.severity is not Severity.ERROR), exit_code=ExitCode.DATAERR
        )
    caller.tell(*found)


def _predict(caller: Caller, before: Element, after: Element, changed: set[str]) -> tuple[list[Step], list[str]]:
    """Predict the cluster actions that a configuration change causes, and warn about its risks.

    Return the actions, and the ids of the running resources that the change deletes.
    """
    board = build_board(before)
    if to_stop := list_stops_before_deletion(board, before, after):
        stopping = build_stopping_cib(before, to_stop)
        stopped = predict_stopped(stopping, to_stop)
        final = deepcopy(stopped)
        substitute(Cib(final).configuration, deepcopy(Cib(after).configuration))
        steps = join_transitions(predict_steps(caller, before, stopping), predict_steps(caller, stopped, final))
    else:
        steps = predict_steps(caller, before, after)
    caller.tell(*check_adoptions(before, after))
    for constraint, members in find_lost_constraints(before, after):
        caller.tell(
            ReviewRequired(message=f"{constraint} would be deleted, and no longer restrict {' '.join(members)}")
        )
    if unmanaged := _select_unmanaged(board, changed, (before, after)):
        caller.tell(
            Warned(
                message="because of this change, "
                f"these unmanaged resources may restart or move once they are managed: {' '.join(unmanaged)}"
            )
        )
    return steps, to_stop


def _select_unmanaged(board: Board, changed: set[str], cibs: Sequence[Element]) -> list[str]:
    """Return the running resources, unmanaged or in maintenance, whose definitions or constraints change."""
    constraints = (each for cib in cibs for each in cib.iterfind("configuration/constraints/*"))
    affected = changed.union(*(list_references(each) for each in constraints if each.get("id") in changed))
    unmanaged = (view for view in board.resources if not view.managed or view.maintenance or view.part_in_maintenance)
    return sorted(affected & {base_name(view.id) for view in unmanaged if view.nodes})


def parse_files(files: Mapping[str, str], *, deletes: bool) -> list[Statement]:
    """Parse crm configuration texts, keyed by file name, into statements.

    Set `deletes` if the caller will delete all objects that the texts do not define. An empty file is then an error,
    because it suggests that the tool that generated the file has failed. Raises HashellError with all syntax errors.
    """
    parser, result = CrmParser(), ParseResult()
    defined: dict[Key, Statement] = {}
    for name, text in files.items():
        try:
            if len(text) > MAX_TEXT_BYTES:
                raise InputTooLarge(f"{MAX_TEXT_BYTES:,} characters")
            check_statements(text)
        except InputTooLarge as error:
            raise failed(f"cannot read {name or 'the text'}: {error}", "split it", reason="invalid-file") from None
        if deletes and name and not text.strip():
            raise failed(f"{name} is empty", "omit the file, or put a comment in it", reason="empty-configuration")
        parsed = parser.parse_text(text.removeprefix("\ufeff").replace("\r\n", "\n"), name or "<text>")
        result.diagnostics += parsed.diagnostics
        result.statements += parsed.statements
        for statement in parsed.statements if parsed.ok else ():
            key = identify(statement)
            if (
                key.name
                and statement.keyword not in PROPERTY_LIKE
                and defined.setdefault(key, statement) is not statement
            ):
                message = f"{key.name} is already defined at {defined[key].place}"
                result.diagnostics += statement_error(
                    statement, message, "remove one of the two definitions"
                ).diagnostics
    refuse_empty_input(result.check())
    return result.statements


def refuse_secret_values(statements: Sequence[Statement]) -> None:
    """Raise HashellError if a read-only user's crm statements contain a secret in clear text.

    A preview of the resulting changes would reveal whether a guessed value equals the stored secret.
    """
    for statement in statements:
        for element in statement.element.iter(etree.Element):
            if any(mask_attribute(element, name) != value for name, value in attributes(element)):
                raise deny(
                    f"{statement.id or statement.keyword}: a read-only user cannot compare secrets", "use lrm://"
                )


def refuse_secret_aliases(before: Element, after: Element) -> None:
    """Raise HashellError if a change adds an id-ref that exposes a secret under a non-secret parameter name.

    Messages would show the value unmasked under that name.
    """
    secrets = {pair.get("id") for pair in after.iter("nvpair") if mask_attribute(pair) != pair.get("value", "")}
    old, new = (
        {(p.get("id-ref"), p.get("name", "")) for p in cib.iterfind(".//nvpair[@id-ref][@name]")}
        for cib in (before, after)
    )
    for reference, name in new - old:
        if reference in secrets and not is_secret(name):
            raise deny(f"{name} must not refer to the secret {reference}", "make this change in the shell")
