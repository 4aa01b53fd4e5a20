"""Handlers of the `maintenance` commands, which switch maintenance mode and run agent actions manually."""

from __future__ import annotations

import shlex

from lxml import etree

from hashell.client.diagnostics import failed
from hashell.client.host import all_hosts
from hashell.grammar.edit.meta_attributes import in_maintenance
from hashell.model.exit_codes import ExitCode
from hashell.operations.actions import Action
from hashell.shell.commands.actions import run_actions
from hashell.shell.session import Session
from hashell.stack.launcher import python_command


def on(session: Session, words: list[str]) -> None:
    run_actions(session, Action("maintenance-on", "".join(words)))
    session.report_result(
        f"{''.join(words) or 'the cluster'} is in maintenance; `{' '.join(['maintenance off', *words])}` ends it"
    )


def off(session: Session, words: list[str]) -> None:
    run_actions(session, Action("maintenance-off", "".join(words)))
    session.report_result(f"{''.join(words) or 'the cluster'} is no longer in maintenance")


def _in_maintenance(session: Session, element: etree._Element) -> bool:
    if in_maintenance(session.workspace.config):
        return True
    return session.workspace.config.query.meta(element).flag("maintenance")


def action(session: Session, words: list[str]) -> ExitCode:
    """Run an agent action on this host with the resource's configured parameters, bypassing the cluster."""
    from hashell.shell.agent_calls import build_local_job, run_local_job

    name, what = words[0], words[1]
    if words[2:] == ["ssh"]:
        return _run_on_active_nodes(session, name, what)
    session.warn_of_ignored(words[2:])
    element = session.workspace.config.get(name)
    if element.tag != "primitive":
        raise failed(
            f"{name} is not a primitive", "agent actions can be run only for primitives", reason="not-a-primitive"
        )
    if not session.options.force and what not in ("monitor", "validate-all") and not _in_maintenance(session, element):
        raise failed(
            "not in maintenance mode",
            f"the cluster still manages {name} and could react to a manual {what}; "
            f"first run `maintenance on {name}`, or force the action with -F",
            reason="maintenance-required",
        )
    job = build_local_job(element, what, 60.0)
    result = run_local_job(session, session.workspace.agents.registry, job)
    session.connection.count_change()
    for text in (result.output.strip(), result.reason):
        if text:
            session.out(text)
    session.out(f"{name} {what}: rc={int(result.rc)}")
    return ExitCode.OK if int(result.rc) == 0 else ExitCode(int(result.rc)) if int(result.rc) < 10 else ExitCode.ERROR


def _run_on_active_nodes(session: Session, name: str, what: str) -> ExitCode:
    """Run an agent action on every node where the resource is active."""
    from hashell.shell.commands.cluster.all_nodes import run
    from hashell.shell.commands.resource.control import active_nodes

    nodes = active_nodes(session, name)
    if not nodes:
        raise failed(
            f"{name} is not running",
            f"to run the action on this host: maintenance action {name} {what}",
            reason="resource-not-running",
        )
    force = "-F " if session.options.force else ""
    # Other hosts may have hashell at another path; embedded nodes share this installation.
    embedded = all_hosts(session.environ())[0].settings.embedded
    program = shlex.join(python_command("hashell.cli")) if embedded else "hashell"
    return run(session, [f"{program} {force}maintenance action {shlex.quote(name)} {shlex.quote(what)}", *nodes])
