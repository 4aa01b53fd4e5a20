"""Applies a configuration change that was requested through the API.

It stops any resources that will be deleted, copies secrets to the nodes, commits the change, and waits for the cluster
to act on it. Each step starts from the cluster's current state and leaves a valid configuration. An interrupted change
can therefore be finished by repeating the request.
"""

from __future__ import annotations

from collections.abc import Collection
from contextlib import ExitStack
from dataclasses import replace
from functools import partial

from lxml import etree

from hashell.authoring.cluster_agents import ClusterAgents
from hashell.authoring.declarative_config.revisions import Revision
from hashell.authoring.declarative_config.text_editing import render_editable
from hashell.client.diagnostics import Conflict, failed
from hashell.client.sources import LiveSource
from hashell.deploy.secrets.cluster_secrets import ClusterSecrets
from hashell.grammar.configuration import Configuration
from hashell.grammar.editable_cib import Cib
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.operations.caller import Caller
from hashell.operations.commit import (
    Commit,
    protect_replicas,
    require_unchanged,
    stopped_for_deletion,
    warn_of_unfit_hosts,
)
from hashell.operations.deletions import build_stopping_cib
from hashell.operations.errors import with_exit_code
from hashell.operations.goals import Goal, State
from hashell.operations.plans import authorize, list_changes, replaces_secret, summarize_changes
from hashell.operations.proposal import Proposal, TextRequest, propose
from hashell.operations.results import DISRUPTIONS, Plan
from hashell.operations.wait import take_baseline, wait_for_goals

_ATTEMPTS = 10


def check_disruption_names(allow: Collection[str]) -> None:
    """Raise HashellError unless each name is a kind of disruption: restart, move, stop, demote or fence."""
    if unknown := sorted(set(allow) - DISRUPTIONS):
        error = failed(
            f"cannot allow '{unknown[0]}': unknown kind of disruption",
            f"expected {', '.join(sorted(DISRUPTIONS))}",
            reason="invalid-value",
        )
        raise with_exit_code(error, ExitCode.USAGE)


def converge(caller: Caller, request: TextRequest, allow: Collection[str], expect: str, wait: float | None) -> None:
    """Apply crm configuration text to the cluster: plan, authorize, commit and wait. Raises HashellError.

    A commit succeeds only on the configuration that it was planned for. After a concurrent change, the request is
    planned and authorized again.
    """
    check_disruption_names(allow)
    source, is_locked = caller.cluster().source, False
    baseline = take_baseline(caller) if wait != 0 else None
    begun: Plan | None = None  # the plan for which resources have been stopped
    read = etree.Element("cib")  # the CIB of the previous attempt
    with ExitStack() as stack:
        for _ in range(_ATTEMPTS):
            proposal = propose(caller, request, checks_hosts=False)
            if begun is not None:
                _require_remainder(begun, proposal.plan, is_exact=bool(expect))
                if expect:
                    _require_same_secrets(begun, read, proposal.before)
            read = proposal.before
            authorize(caller, proposal.plan, allow, "" if begun else expect, is_reviewed=request.force or bool(expect))
            caller.plan = begun or proposal.plan
            if proposal.secrets.changes and isinstance(source, LiveSource) and not is_locked:
                stack.enter_context(ClusterSecrets(caller.connection, source.settings, caller.tell).lock())
                is_locked = True
                continue  # the files were read without the lock
            try:
                if proposal.to_stop and not caller.is_file:
                    protect_replicas(caller, proposal.before, proposal.after)  # a refusal must stop nothing
                    request = _stop_resources(caller, request, proposal, wait or None)
                    begun = caller.plan
                    continue
                proposal.secrets.deliver(partial(_commit, caller, proposal.before, proposal.after))
                break
            except HashellError as error:
                if not isinstance(error.diagnostics[0], Conflict):
                    raise
        else:
            cause = failed(
                "other clients keep changing the configuration, so this change could not be committed",
                "try again",
                reason="concurrent-change",
            )
            raise with_exit_code(cause, ExitCode.OLD)
    caller.is_committed = True
    warn_of_unfit_hosts(caller, proposal.before, proposal.after)
    wait_for_goals(
        caller, baseline, wait, [Goal(name, State.CONFIGURED) for name in proposal.named if request.revision is None]
    )


def _commit(caller: Caller, before: etree._Element, after: etree._Element) -> None:
    if after is before:
        caller.connection.check_stored()
    else:
        # The proposal has kept the data records, and any concurrent change calls for a new one.
        Commit(caller, partial(_replace_unchanged, before, after), is_explicit=True, read=before).run(must_stop=True)


def _replace_unchanged(before: etree._Element, after: etree._Element, cib: Cib) -> None:
    require_unchanged(before, cib.root)
    cib.root = after


def _stop_resources(caller: Caller, request: TextRequest, proposal: Proposal, seconds: float | None) -> TextRequest:
    """Stop the resources that a configuration request will delete, and return the request to continue with.

    A request may be tied to one revision (a hash) of the configuration. Stopping resources changes the configuration,
    so the returned request is tied to the new revision.
    """
    with stopped_for_deletion(caller, proposal.to_stop, seconds, may_undo=False, read=proposal.before):
        stopping = build_stopping_cib(proposal.before, proposal.to_stop)
    if request.revision is None:
        return request
    text = render_editable(Configuration(stopping, ClusterAgents(caller.connection)))
    return replace(request, revision=str(Revision.of(text, stopping)))


def _require_same_secrets(approved: Plan, read: etree._Element, current: etree._Element) -> None:
    """Raise HashellError if a secret that the plan would replace has changed while resources were being stopped."""
    replaced = {change.id for change in approved.changes if replaces_secret(change)}
    changes = list_changes(Configuration(read), Configuration(current)) if replaced else []
    if any(change.secrets and change.id in replaced for change in changes):
        raise _build_plan_changed_error()


def _build_plan_changed_error() -> HashellError:
    return failed(
        "the plan changed while resources were being stopped for deletion",
        "those resources stay stopped; review the new plan and apply it",
        reason="plan-changed",
    )


def _require_remainder(approved: Plan, remaining: Plan, *, is_exact: bool) -> None:
    """Raise HashellError if a recomputed plan has configuration changes that the user did not approve.

    The plan is recomputed, as `remaining`, after resources have been stopped for deletion. With `is_exact`, unapproved
    disruptions such as resource restarts are refused too.
    """
    old, new = (
        {(step.disruption, step.resource) for step in plan.steps if step.disruption} for plan in (approved, remaining)
    )
    if not set(summarize_changes(remaining.changes)) <= set(summarize_changes(approved.changes)) or (
        is_exact and not new <= old
    ):
        raise _build_plan_changed_error()
