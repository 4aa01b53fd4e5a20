"""The text of confirmation prompts for key actions and typed commands (pure)."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from hashell.authoring.draft.draft import OF_DRAFT
from hashell.client.undo.change import Change
from hashell.model.dates import stamp
from hashell.model.meaning import Meaning
from hashell.tui.action import Action
from hashell.tui.keys import COMMANDS

# Key labels by action, for the placeholders in the prompts.
KEYS = {command.action: command.label for command in COMMANDS}

_ASKED: Mapping[str, tuple[str, str]] = {
    "move": (
        "Move {it} to {to}?",
        "The constraint that brings it there goes when it has arrived, unless {it} would return.",
    ),
    "ban": ("Ban {it} from {to}?", "A constraint keeps it away until it is removed with {clear} or {undo}."),
    "clear": ("Remove the move and ban constraints of {it}?", ""),
    "start": ("Start {it}?", "Its target-role becomes Started."),
    "stop": ("Stop {it}?", "It stays stopped until it is started with {start} or {undo}."),
    "promote": ("Promote {it}?", "Its target-role becomes Promoted."),
    "demote": ("Demote {it}?", "Its target-role becomes Unpromoted."),
    "cleanup": ("Forget the failures of {it}?", "The cluster tries again what failed."),
    "refresh": ("Forget the history of {it} and probe again?", "It is looked for on every node."),
    "fence": ("Fence {it}?", "It goes down as if its power failed. This cannot be taken back."),
    "standby on": ("Put {it} in standby?", "It takes nothing over until it is back online ({standby} or {undo})."),
    "standby off": ("Bring {it} back online?", ""),
    "ticket grant": (
        "Grant the ticket {it} to this site?",
        "Only where no ticket manager does it: nobody looks whether another site still has it.",
    ),
    "ticket revoke": ("Take the ticket {it} from this site?", "Standby before that stops in good order what needs it."),
    "ticket standby": ("Put the ticket {it} on standby?", "What needs it stops in good order; the ticket stays here."),
    "ticket activate": ("Use the ticket {it} again?", ""),
    "maintenance on": ("Leave {it} alone (maintenance)?", "Nothing is started, stopped or monitored there."),
    "maintenance off": (
        "Manage {it} again?",
        "The cluster looks after it again. What you stopped by hand counts as failed, unless you use {refresh} before.",
    ),
}


def question_of(action: Action, called: Mapping[str, str] = KEYS) -> tuple[str, str]:
    """Return an action's prompt and a one-line note on its effect. `called` maps actions to keys or typed commands."""
    known = _ASKED.get(f"{action.verb} {action.argument}") or _ASKED[action.verb]
    words = {**called, "it": action.subject or "the whole cluster", "to": action.argument}
    question, effect = (text.format(**words) for text in known)
    return question, effect


def effect_of(meant: Meaning) -> str:
    """Return the warning for a typed command, which must be no weaker than that of the equivalent key."""
    match meant.name, meant.arguments:
        case "site ticket", (verb, ticket) if f"ticket {verb}" in _ASKED:
            return question_of(Action("ticket", ticket, verb))[1]
    return meant.grave


def called(change: Change) -> str:
    """Return a label for a change: the command or key action, or for a committed draft a summary of its edits."""
    return change.words() if change.command == OF_DRAFT else change.command.removeprefix("monitor: ")


def known_of(change: Change, person: str) -> Iterator[str]:
    """Yield the facts to show before a rollback, including a warning if `person` did not make the change."""
    if stranger := change.stranger(person):
        yield f"This is not yours: {stranger} made it."
    what = "" if change.words() == called(change) else f": {change.words()}"
    yield f"Made on {stamp(change.when)}{what}."
    yield f"Back to: {change.words_back()}. What has moved may stay where it is."
    for failure in change.failed:
        yield f"With that it had failed: {failure}"
