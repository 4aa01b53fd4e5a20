"""Handlers of `resource move`, `ban` and `restart`.

On a live cluster, `move` waits for the resource and then removes its constraint, unless --keep or a lifetime was given
or the resource would move back. After an interrupt, the move continues and the constraint stays. A `ban` stays until
`clear` or until its lifetime expires. `restart` reverts its own change.
"""

from __future__ import annotations

from contextlib import suppress

from hashell.client.diagnostics import Warned, failed
from hashell.grammar.editable_cib import unknown_node_error
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.text.node_names import suggest_node, unknown_node_hint
from hashell.operations.actions import Action
from hashell.operations.wait import StillBusy
from hashell.shell.command_options import Arguments
from hashell.shell.commands.actions import run_actions
from hashell.shell.diagnostics import usage_error
from hashell.shell.session import Session


def parse_placement(session: Session, verb: str, words: Arguments) -> Action:
    """Parse the arguments of `move` and `ban`: RESOURCE, and optionally NODE, LIFETIME, force and --keep."""
    cib = session.cib()
    cib.resource(words[0])
    nodes, action = cib.node_names(), Action(verb, words[0], lifetime=words.get("--lifetime"), keep=words.has("--keep"))
    if words.has("--lifetime") and not action.lifetime:
        raise failed("--lifetime needs a duration", "PT10M is ten minutes", reason="missing-argument")
    for word in words[1:]:
        if word == "force":
            action = replace(action, force=True)
        elif word in nodes:
            action = replace(action, argument=word)
        elif word[:1] in "Pp" and any(c.isdigit() for c in word):
            action = replace(action, lifetime=word)
        else:
            hint = f"if you meant a lifetime, use a form like PT10M (ten minutes); {unknown_node_hint(word, nodes)}"
            raise unknown_node_error(word, suggest_node(word, nodes) or hint)
    return action


def move(session: Session, words: Arguments) -> None:
    action = parse_placement(session, "move", words)
    is_stopped = not session.is_file and not session.board().places(action.subject)
    run_actions(session, action)
    if is_stopped and not action.keep and not action.lifetime:
        session.note(f"{words[0]} is not running, so the constraint stays and controls where it starts")
    if is_stopped and action.argument:
        _warn_of_failures(session, action.subject, action.argument)


def _warn_of_failures(session: Session, name: str, node: str) -> None:
    """Warn if a recorded failure keeps a stopped resource from starting on the node."""
    from hashell.why.resources import explain_resource

    if not session.board().failures:
        return
    with suppress(HashellError):  # the move has been committed, so it must not fail here
        answers = explain_resource(session.cib().root, name, node).answers
        causes = (cause for answer in answers if answer.question == "not-there" for cause in answer.causes)
        if cause := next((each for each in causes if each.failed and each.remedy), None):
            hint = f"{cause.first or 'fix the cause'}, then run `{cause.remedy}`"
            session.tell(Warned(message=f"{name} cannot start on {node}: {cause.text}", hint=hint))


def ban(session: Session, words: Arguments) -> None:
    run_actions(session, parse_placement(session, "ban", words))


def restart(session: Session, words: Arguments) -> ExitCode | None:
    """Stop and start resources, and wait for both steps even without the option -w."""
    names, node = session.cib().expand_tags(words), words.get("--node")
    if words.has("--rolling"):
        if words.has("--node") or len(names) != 1:
            raise usage_error("resource", "restart RESOURCE --rolling", "--rolling takes one resource, and no --node")
        from hashell.operations.server_orders import restart_in_turn

        restart_in_turn(session, names[0])
        session.has_waited = True
        return ExitCode.OK
    if words.has("--node"):
        session.cib().node(node)  # an empty name must not select all instances
    begun = run_actions(session, *(Action("restart", name, node) for name in names)).restart if names else None
    if begun is None:
        return None
    try:
        begun.wait(None, session.goals if session.options.wait else None)
    except StillBusy as error:
        return error.warn(session)
    begun.report()
    session.has_waited = True
    return ExitCode.OK
