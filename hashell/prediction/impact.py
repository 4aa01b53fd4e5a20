"""Short descriptions of a change's effects on resources, for confirmation prompts."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from typing import TYPE_CHECKING

from hashell.client.fencing.gaps import fencing_gap_warnings
from hashell.model.cib.merge import are_elements_equal
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import is_true
from hashell.prediction.cleanup import members, plan_after_cleanup
from hashell.prediction.fault_tolerance import SELF_FENCING
from hashell.prediction.lost_services import find_affected_services
from hashell.prediction.outages import describe_disconnect_risk, fences_without_quorum
from hashell.prediction.plan import Plan, plan_of, reclassify_failovers

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.stack.pengine import ResourceChange

# Maximum number of names per sentence, and of sentences.
_NAMES, _SENTENCES = 4, 8
# Singular and plural wording for each kind of change.
_TEXTS = {
    "Stop": ("stops{at}", "stop{at}"),
    "Start": ("starts{to}", "start{to}"),
    "Move": ("moves{to}", "move{to}"),
    "Migrate": ("live-migrates{to}", "live-migrate{to}"),
    "Restart": ("restarts", "restart"),
    "Recover": ("restarts{to}", "restart{to}"),
    "Reload": ("reloads its parameters", "reload their parameters"),
    "Promote": ("is promoted{to}", "are promoted{to}"),
    "Demote": ("is demoted{at}", "are demoted{at}"),
    "Re-promote": ("is briefly demoted{at}", "are briefly demoted{at}"),
}


def effects(
    present: _Element,
    wanted: _Element,
    subject: str = "",
    asked: Collection[str] = (),
    silent: Collection[int] = (),
    whole: bool = False,
) -> list[str]:
    """Describe the side effects of changing the CIB from `present` to `wanted`, as short sentences.

    Actions that the cluster would take anyway are omitted, as are the actions that the user asked for. `subject` is the
    resource that the user acted on, and `asked` lists the kinds of action requested for it.

    `silent` holds the ids of lost nodes whose fencing leases have expired. Long lists are shortened unless `whole` is
    true. Raises HashellError if the scheduler rejects the CIB.
    """
    is_edited = not are_elements_equal(present.find("configuration"), wanted.find("configuration"))
    plan = plan_after_cleanup if is_edited else plan_of  # only configuration changes clear failures
    after = plan(wanted, silent)
    changes, fenced = after.possible, after.fencing
    if changes or fenced:
        before = plan(present, silent)
        known = {_key(change) for change in before.possible}
        changes = reclassify_failovers([change for change in changes if _key(change) not in known], present)
        fenced = {node: why for node, why in fenced.items() if node not in before.fencing}
    own = members(wanted, subject) if subject else set()
    theirs = {change.kind for change in changes if base_name(change.id) in own}
    quorum_lost = is_true(present.get("have-quorum")) and not is_true(wanted.get("have-quorum"))
    said = ["quorum is lost"] if quorum_lost else []
    if quorum_lost and fences_without_quorum(present):
        said.append(SELF_FENCING)
    said += [warning.message for warning in fencing_gap_warnings(present, wanted)]
    said += filter(None, [describe_disconnect_risk(present, wanted)])
    said += [f"{node} is fenced: {why}" for node, why in fenced.items()]
    said += _client_visible_effects(present, wanted, Plan((), tuple(changes)))
    for names, kind, place, mine in _group_changes(changes, own):
        if mine and kind in asked:
            continue
        text = _TEXTS[kind][len(names) > 1].format(**place)
        said.append(f"{format_name_list(names, whole)} {text}{', too' if not mine and kind in theirs else ''}")
    more = len(said) - _SENTENCES
    return said if more <= 1 or whole else [*said[:_SENTENCES], f"and {more} more changes"]


def describe_no_effects(present: _Element) -> list[str]:
    """Return the preview message for a harmless change: "no service stops or moves".

    If the CIB `present` shows no quorum, "in this partition" is appended.
    """
    return ["no service stops or moves" + " in this partition" * (present.get("have-quorum") == "0")]


def _client_visible_effects(present: _Element, wanted: _Element, plan: Plan) -> Iterator[str]:
    """Yield the effects that clients notice: outages and interruptions of services with an IP address."""
    sides = find_affected_services(present, wanted, plan.stopped, plan.disturbed)
    for services, what in zip(sides, ("no longer served", "briefly interrupted")):
        if known := [service for service in services if "(" in service]:
            yield f"{format_name_list(known)} {'is' if len(known) == 1 else 'are'} {what}"


def _group_changes(
    changes: list[ResourceChange], own: set[str]
) -> Iterator[tuple[list[str], str, dict[str, str], bool]]:
    """Group predicted resource changes by action and node, so that each group fits in one sentence.

    The resources that the user acted on (`own`) come first; apart from that, stops precede starts.
    """
    order = list(_TEXTS)
    groups: dict[tuple[bool, str, str, str], list[str]] = {}
    for change in changes:
        copied = ":" in change.id  # a clone instance is identified by its node
        at = f" on {change.origin}" if copied and change.origin else ""
        to = f" {'to' if change.kind in ('Move', 'Migrate') else 'on'} {change.target}" if change.target else ""
        text = _TEXTS[change.kind][0]
        key = (base_name(change.id) in own, change.kind, at if "{at}" in text else "", to if "{to}" in text else "")
        groups.setdefault(key, []).append(base_name(change.id))
    for mine, kind, at, to in sorted(groups, key=lambda key: (not key[0], key[1] == "Start", order.index(key[1]))):
        yield list(dict.fromkeys(groups[mine, kind, at, to])), kind, {"at": at, "to": to}, mine


def format_name_list(names: list[str], whole: bool = False) -> str:
    """Join names as in `ip, www and db`, truncating a long list unless `whole` is set."""
    shown = names if whole or len(names) <= _NAMES + 1 else [*names[:_NAMES], f"{len(names) - _NAMES} more"]
    return " and ".join(filter(None, (", ".join(shown[:-1]), shown[-1])))


def _key(change: ResourceChange) -> tuple[str, ...]:
    return change.kind, change.id, change.origin, change.target
