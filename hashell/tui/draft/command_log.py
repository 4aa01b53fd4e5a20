"""The log of a session's changes as equivalent hashell commands. It is displayed, so secrets are redacted."""

from __future__ import annotations

import shlex
from collections.abc import Iterable, Iterator, Sequence

from hashell.grammar.syntax_tree import Statement
from hashell.lightclass import dataclass
from hashell.model.secrets import redact_configuration, redact_words
from hashell.model.values.dates import format_local_time

COMMIT = "configure commit"
DISCARD = "configure refresh force"
ROLLBACK = "configure rollback"
_NEXT = "\nhashell "


@dataclass(frozen=True)
class LoggedCommand:
    """A logged command, which ran from `when` to `ended` (epoch seconds), with an optional remark."""

    when: float
    command: str
    remark: str = ""
    ended: float = 0.0


def format_script(done: Iterable[LoggedCommand], undone: Iterable[float] = ()) -> Iterator[str]:
    """Yield a session's logged commands as the lines of a shell script, in time order.

    `undone` holds the times of the changes that were later rolled back. The commands that made those changes are
    commented out. Rollback commands are commented out too, because running them again could undo another user's change.
    """
    ordered = sorted(done, key=lambda each: each.when)
    gone = {_command_running_at(ordered, moment) for moment in undone}
    for number, one in enumerate(ordered):
        remarks = [one.remark] * bool(one.remark) + ["rolled back"] * (number in gone)
        first, *rest = one.command.splitlines()
        lines = [f"hashell {first}   # {', '.join([format_local_time(one.when), *remarks])}", *rest]
        is_told_only = number in gone or one.command.startswith(ROLLBACK)
        yield from (f"# {line}" for line in lines) if is_told_only else lines


def _command_running_at(ordered: Sequence[LoggedCommand], moment: float) -> int:
    """Return the index of the shell command in `ordered` that was running at the time `moment`, or -1.

    If several commands were running, the last one in the list is chosen.
    """
    return max((number for number, one in enumerate(ordered) if one.when <= moment <= one.ended), default=-1)


def join_commands(done: Iterable[LoggedCommand]) -> str:
    """Join the commands recorded for a draft configuration's edits into one shell script."""
    return _NEXT.join(one.command for one in done)


def group_by_commit(done: Iterable[LoggedCommand]) -> Iterator[LoggedCommand]:
    """Combine the logged editing commands into one log entry per commit, and yield those entries.

    Edits that have not been committed yet form a final entry.
    """
    drawn: list[LoggedCommand] = []
    for one in done:
        if one.command == COMMIT:
            yield LoggedCommand(one.when, _atomic_script(drawn, is_committed=True), ended=one.ended)
            drawn = []
        else:
            drawn.append(one)
    if any(one.command != DISCARD for one in drawn):
        yield LoggedCommand(drawn[-1].when, _atomic_script(drawn, is_committed=False))


def _atomic_script(drawn: Sequence[LoggedCommand], *, is_committed: bool) -> str:
    """Return a script of hashell commands that applies a draft's edits in a single commit.

    Multiple commands go through a shadow CIB, because each would otherwise commit separately.
    """
    commands = join_commands(drawn).split(_NEXT)  # a resumed draft's entry holds several commands
    last = max((number for number, command in enumerate(commands, 1) if command == DISCARD), default=0)
    commands = commands[last:]
    if len(commands) == 1 and is_committed:
        return commands[0]
    steps = ["cib new draft force", *(f"-c draft {command}" for command in commands)]
    steps += ["cib commit draft"] * is_committed
    return _NEXT.join([*(_chain_on_success(step) for step in steps[:-1]), steps[-1]])


def _chain_on_success(step: str) -> str:
    """Add `&&` to a shell command, so that the next command in the script runs only if this one succeeds.

    The operator goes on the first line, because the remaining lines may be a here-document.
    """
    first, *read = step.splitlines()
    return "\n".join([f"{first} &&", *read])


def command_for_statements(statements: Sequence[Statement], replaces: bool) -> str:
    """Format crm statements as an equivalent hashell command for the command log, with secrets redacted.

    One new object gives `configure …`; anything else gives `configure load update`.
    """
    texts = [
        shlex.join(redact_words([word.text for word in statement.words])) or redact_configuration(statement.source)
        for statement in statements
    ]
    if len(texts) == 1 and not replaces:
        return f"configure {texts[0]}"
    return "configure load update - <<'.'\n" + "\n".join(texts) + "\n."
