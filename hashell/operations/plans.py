"""Builds the API's preview of a configuration change, and checks that the caller accepts its risks.

The preview, called a plan, lists the changed objects and the cluster actions that are predicted to follow.
"""

from __future__ import annotations

import json
from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace

from lxml.etree import _Element as Element

from hashell.authoring.declarative_config.comparison import index_objects
from hashell.authoring.declarative_config.reconciliation import Leftovers
from hashell.authoring.declarative_config.revisions import format_version
from hashell.authoring.declarative_config.runtime_values import list_volatile_pairs
from hashell.authoring.declarative_config.secret_masking import build_masked_copy, list_changed_secrets
from hashell.authoring.declarative_config.text_editing import compute_revision
from hashell.client.diagnostics import Warned, failed
from hashell.grammar.configuration import Configuration
from hashell.grammar.syntax_tree import keyword_of
from hashell.model.cib.merge import are_elements_equal
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.hazards import Hazard
from hashell.model.secrets import HIDDEN, mask_attribute
from hashell.operations.context import Context
from hashell.operations.conversion import convert_diagnostics
from hashell.operations.errors import Refused
from hashell.operations.harm import Harm, Risk
from hashell.operations.results import Change, Kept, Message, Plan, Step

_REVIEW = "review-required"


class ReviewRequired(Warned):
    """A warning about a risky change, which the caller must accept by passing the id of the reviewed plan."""

    def stable_reason(self) -> str:
        return _REVIEW


def _convert_risk(risk: Risk) -> Message:
    """Return the warning for a risk of a plan. A second start that the action exists to permit requires a review."""
    if risk.harm is Harm.DUPLICATE and risk.hazard is None:
        risk = risk._replace(warning=ReviewRequired(message=risk.message, hint=risk.advice))
    (message,) = convert_diagnostics([risk.as_diagnostic()])
    return replace(message, risk=str(risk.hazard or ""))


def list_changes(before: Configuration, after: Configuration) -> list[Change]:
    """Return the objects that differ between two configurations, as crm statements with secrets masked.

    A group or clone does not count as changed just because a member did.
    """
    old, new = index_objects(before), index_objects(after)
    keys = [
        key
        for key in new | old
        if key not in old
        or key not in new
        or not are_elements_equal(before.normalised(old[key]), after.normalised(new[key]))
    ]
    if not keys:
        return []
    # Showing promotion scores would change the plan id whenever an agent updates one.
    volatile = [
        {(pair.get("id"), pair.get("value")) for pair in list_volatile_pairs(each.root)} for each in (before, after)
    ]
    texts = []
    for config in (before, after):
        masked = build_masked_copy(config, {ident for ident, _ in volatile[0] & volatile[1]})
        objects, style = index_objects(masked), masked.style(reveal=True)
        texts.append([masked.text_of(objects[key], style) if key in objects else "" for key in keys])
    elements = old | new
    return [
        Change(
            key.name,
            keyword_of(elements[key]),
            "create" if key not in old else "update" if key in new else "delete",
            old_text,
            new_text,
            list_changed_secrets(new[key], old[key]) if key in old and key in new else (),
        )
        for key, old_text, new_text in zip(keys, *texts)
    ]


def summarize_changes(changes: Iterable[Change]) -> list[tuple[str, ...]]:
    """Return configuration changes as sorted tuples, for comparing two plans.

    The old text of a deleted object is omitted, because stopping a resource before its deletion alters that text.
    """
    return sorted(
        (each.kind, each.id, each.action, "" if each.action == "delete" else each.before, each.after, *each.secrets)
        for each in changes
    )


def replaces_secret(change: Change) -> bool:
    """Return whether a change overwrites or removes a secret of an object that it keeps."""
    if change.action != "update":
        return False
    return change.kind == "secret" or bool(change.secrets) or change.before.count(HIDDEN) > change.after.count(HIDDEN)


def build_plan(
    cib: Element,
    changes: Sequence[Change],
    steps: Sequence[Step],
    diagnostics: Sequence[Diagnostic],
    risks: Iterable[Risk] = (),
    leftovers: Leftovers | None = None,
) -> Plan:
    """Build the API's `Plan` result from configuration changes, predicted cluster actions and diagnostics.

    Its id is a hash of the changes, disruptions and risks. It must not depend on the value of a secret, or a reader
    could test guesses. A plan that replaces a secret is tied to the version of `cib`, the current CIB, instead.
    """
    leftovers = leftovers or Leftovers()
    disruptive = sorted((s.disruption, s.action, s.resource, s.origin, s.node) for s in steps if s.disruption)
    warnings = {message.text: message for message in map(_convert_risk, risks)}
    messages = (*warnings.values(), *(each for each in convert_diagnostics(diagnostics) if each.text not in warnings))
    reviewed = [each.text for each in messages if each.risk or each.reason == _REVIEW]
    version = [format_version(cib)] if any(map(replaces_secret, changes)) else []
    return Plan(
        id=compute_revision(json.dumps([summarize_changes(changes), disruptive, reviewed, *version])),
        changed=bool(changes),
        changes=tuple(changes),
        steps=tuple(steps),
        disruptions=tuple(dict.fromkeys(step[0] for step in disruptive)),
        kept=tuple(
            Kept(name, "", "") if pair is None else Kept(name, pair.get("name", ""), mask_attribute(pair))
            for name, pair in leftovers.kept
        ),
        extra=tuple(leftovers.extra),
        diagnostics=messages,
        risks=tuple(sorted({each.risk for each in messages} - {""})),
    )


def authorize(context: Context, plan: Plan, allow: Collection[str], expect: str, *, is_reviewed: bool = False) -> None:
    """Raise Refused unless the API caller has approved `plan`, the predicted effects of a change.

    `expect` is the id of the plan that the caller reviewed; if given, it must match. `allow` must list each kind of
    disruption that the plan causes. Its hazards must be accepted by name, and its other warnings that require a review
    need `expect` or `is_reviewed`.

    A plan that changes nothing always passes, so that a request can be repeated after its reply was lost.
    """
    if not plan.changed:
        return
    if expect and expect != plan.id:
        raise Refused(
            failed(
                f"the plan has changed since it was reviewed: its id is now {plan.id}, not {expect}",
                "review the new plan",
                reason="plan-changed",
            ),
            plan,
        )
    named = (each for each in plan.diagnostics if each.risk)
    try:
        context.confirm_risks(Risk(Harm.DATA_LOSS, each.text, each.remedy, hazard=Hazard(each.risk)) for each in named)
    except HashellError as error:
        raise Refused(error, plan) from None
    if steps := [step for step in plan.steps if step.disruption and step.disruption not in allow]:
        effects = ", ".join(dict.fromkeys(f"{step.disruption} {step.resource or step.node}" for step in steps))
        hint = f"to permit that: --allow {','.join(plan.disruptions)}"
        raise Refused(failed(f"the change would {effects}", hint, reason="disruption-not-allowed"), plan)
    risks = [each.text for each in plan.diagnostics if each.reason == _REVIEW]
    if risks and not expect and not is_reviewed:
        raise Refused(
            failed("; ".join(risks), f"to accept the risk: --expect {plan.id}", reason="review-required"), plan
        )
