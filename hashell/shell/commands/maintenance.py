"""Handlers of the `maintenance` commands, which switch maintenance mode and run agent actions manually."""

from __future__ import annotations

import shlex

from lxml import etree

from hashell.authoring.record_keeping import describe_outdated_promotion
from hashell.client.diagnostics import failed
from hashell.client.host import all_hosts
from hashell.grammar.edit.meta_attributes import in_maintenance
from hashell.model.data_records import list_outdated
from hashell.model.exit_codes import ExitCode
from hashell.model.hazards import Hazard
from hashell.model.single_writers import find_multiplier
from hashell.model.values.scalars import integer
from hashell.operations.actions import Action
from hashell.operations.harm import Harm, Risk
from hashell.shell.commands.actions import run_actions
from hashell.shell.diagnostics import usage_error
from hashell.shell.session import Session
from hashell.system.launcher import python_command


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
    from hashell.shell.commands.node import find_local_node

    name, what = words[0], words[1]
    if words[2:] == ["ssh"]:
        return _run_on_active_nodes(session, name, what)
    if words[2:]:
        raise usage_error("maintenance", "action RESOURCE ACTION [ssh]", f"unexpected '{words[2]}'")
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
    _confirm_takeover(session, element, what, [find_local_node(session, session.cib().node_names())])
    job = build_local_job(element, what, 60.0)
    result = run_local_job(session, session.workspace.agents.registry, job)
    session.connection.count_change()
    for text in (result.output.strip(), result.reason):
        if text:
            session.out(text)
    session.out(f"{name} {what}: rc={int(result.rc)}")
    return ExitCode.OK if int(result.rc) == 0 else ExitCode(int(result.rc)) if int(result.rc) < 10 else ExitCode.ERROR


def _confirm_takeover(session: Session, primitive: etree._Element, what: str, nodes: list[str]) -> list[Hazard]:
    """Return the hazards of starting or promoting a resource on `nodes`. Raises HashellError unless accepted."""
    name, query = primitive.get("id", ""), session.workspace.config.query
    parent = find_multiplier(query, primitive)
    if what != "promote" and (what != "start" or parent is not None):
        return []
    holders = {node for node, is_promoted in session.board().places(name).items() if is_promoted or what == "start"}
    meta = {} if parent is None else query.meta(parent)
    limit = integer(meta.get("promoted-max") or meta.get("master-max"), 1)
    risks = []
    if not holders.issuperset(nodes) and len(holders.union(nodes)) > limit:
        places = " and ".join(sorted(node or "this host" for node in holders.union(nodes)))
        message = f"{name} could be {'promoted' if what == 'promote' else 'running'} on {places} at once"
        risks.append(Risk(Harm.DUPLICATE, message, "let the cluster move it", hazard=Hazard.DOUBLE_START))
    if what == "promote":
        cib = session.cib().root
        records = (each for each in list_outdated(cib) if each.resource == name and each.key.node in nodes)
        risks += [Risk.of_data_loss(describe_outdated_promotion(cib, each)) for each in records]
    session.confirm_risks(risks)
    return [risk.hazard for risk in risks if risk.hazard]


def _run_on_active_nodes(session: Session, name: str, what: str) -> ExitCode:
    """Run an agent action on every node where the resource is active."""
    from hashell.shell.commands.cluster.all_nodes import run

    nodes = list(session.board().places(name))
    if not nodes:
        raise failed(
            f"{name} is not running",
            f"to run the action on this host: maintenance action {name} {what}",
            reason="resource-not-running",
        )
    accepted = _confirm_takeover(session, session.workspace.config.get(name), what, nodes)
    options = "-F " if session.options.force else ""
    options += "".join(f"--accept-risk={hazard} " for hazard in accepted)
    # Other hosts may have hashell at another path; embedded nodes share this installation.
    embedded = all_hosts(session.environ())[0].settings.embedded
    program = shlex.join(python_command("hashell.cli")) if embedded else "hashell"
    return run(session, [f"{program} {options}maintenance action {shlex.quote(name)} {shlex.quote(what)}", *nodes])
