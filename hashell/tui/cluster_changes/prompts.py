"""The wording of the monitor's prompts that ask the user to confirm a cluster change. No I/O."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from hashell.client.undo.change import Change
from hashell.model.command_traits import CommandTraits
from hashell.model.values.dates import format_local_time
from hashell.operations.actions import Action
from hashell.tui.draft.draft import DRAFT_COMMIT_COMMAND
from hashell.tui.key_bindings import COMMANDS

# Key labels by action, for the placeholders in the prompts.
KEYS = {command.action: command.label for command in COMMANDS}

_PROMPTS: Mapping[str, tuple[str, str]] = {
    "move": ("Move {it} to {to}?", "The move constraint will be removed afterwards, unless {it} would move back."),
    "ban": ("Ban {it} from {to}?", "A constraint keeps it away until it is removed with {clear} or {undo}."),
    "clear": ("Remove the move and ban constraints of {it}?", ""),
    "start": ("Start {it}?", "Its target-role becomes Started."),
    "stop": ("Stop {it}?", "It stays stopped until it is started with {start} or {undo}."),
    "restart": ("Restart {it}?", "It stops together with all that depends on it, and then starts again."),
    "promote": ("Promote {it}?", "Its target-role becomes Promoted."),
    "demote": ("Demote {it}?", "Its target-role becomes Unpromoted."),
    "cleanup": ("Clear the failures of {it}?", "The cluster retries the failed operations."),
    "refresh": ("Clear the history of {it} and probe again?", "It is probed on every node."),
    "fence": ("Fence {it}?", "It goes down as if its power failed. This cannot be undone."),
    "standby": ("Put {it} in standby?", "It runs no resources until it is back online ({standby} or {undo})."),
    "online": ("Bring {it} back online?", ""),
    "ticket grant": (
        "Grant the ticket {it} to this site?",
        "Use only without a ticket manager. There is no check whether another site still holds it.",
    ),
    "ticket revoke": (
        "Revoke the ticket {it} from this site?",
        "To stop its resources gracefully, put it on standby first.",
    ),
    "ticket standby": ("Put the ticket {it} on standby?", "Its resources stop gracefully; this site keeps the ticket."),
    "ticket activate": ("Activate the ticket {it}?", ""),
    **dict.fromkeys(
        ("maintenance-on", "node-maintenance"),
        ("Put {it} in maintenance mode?", "Nothing is started, stopped or monitored there."),
    ),
    **dict.fromkeys(
        ("maintenance-off", "node-ready"),
        (
            "End maintenance mode for {it}?",
            "Monitoring resumes. Resources you stopped by hand count as failed, unless you use {refresh} first.",
        ),
    ),
}


def prompt_for(action: Action, called: Mapping[str, str] = KEYS) -> tuple[str, str]:
    """Return the confirmation question for a cluster action, and a one-line note on its effect.

    `called` maps action names to the keys or commands that run them, so that the note can explain how to undo the
    action.
    """
    known = _PROMPTS.get(f"{action.verb} {action.argument}") or _PROMPTS[action.verb]
    words = {**called, "it": action.subject or "the whole cluster", "to": action.argument}
    question, effect = (text.format(**words) for text in known)
    return question, effect


def command_warning(meant: CommandTraits) -> str:
    """Return the warning to show before a typed hashell command runs.

    It must be at least as strong as the warning for the equivalent keyboard shortcut.
    """
    match meant.name, meant.arguments:
        case "site ticket", (verb, ticket) if f"ticket {verb}" in _PROMPTS:
            return prompt_for(Action("ticket", ticket, verb))[1]
    return meant.grave


def change_label(change: Change) -> str:
    """Describe an undo history entry by the command that made it or, for an editor commit, by its edits."""
    return change.words() if change.command == DRAFT_COMMIT_COMMAND else change.command.removeprefix("monitor: ")


def describe_rollback(change: Change, person: str) -> Iterator[str]:
    """Yield the lines of a rollback's confirmation prompt, with a warning if another user made the change."""
    if stranger := change.other_author(person):
        yield f"This change was made by {stranger}, not by you."
    what = "" if change.words() == change_label(change) else f": {change.words()}"
    yield f"Made on {format_local_time(change.when)}{what}."
    yield f"Back to: {change.describe_reversal()}. Moved resources may stay where they are."
    for failure in change.failed:
        yield f"Failed under that configuration: {failure}"
