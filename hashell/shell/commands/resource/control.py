"""Handlers that control and inspect resources. The actions themselves are declared in `operations/actions.py`."""

from __future__ import annotations

from functools import partial

from lxml.etree import _Element

from hashell.authoring.cluster_agents import ClusterAgents
from hashell.client.diagnostics import Warned, failed
from hashell.grammar.diagnostics import ImpossibleValue
from hashell.grammar.edit import agent_tracing, meta_attributes, nvpairs
from hashell.grammar.editable_cib import Cib
from hashell.grammar.syntax_tree import RESOURCES
from hashell.model.cib.hidden_parts import Hidden, level_of_value, require_visible
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.secrets import redact_value
from hashell.model.values.durations import interval_ms
from hashell.operations.actions import Action, require_known
from hashell.operations.goals import Goal, State
from hashell.shell.commands.actions import apply_edit, run_actions
from hashell.shell.diagnostics import usage_error
from hashell.shell.session import Session


def manage(session: Session, words: list[str]) -> None:
    """Run `resource manage`: set `is-managed=true` on a resource, and take the resource out of maintenance."""
    if meta_attributes.in_maintenance(run_actions(session, Action("manage", words[0])).before):
        session.tell(
            Warned(message="the whole cluster is in maintenance, so nothing is managed", hint="end it: maintenance off")
        )


def maintenance(session: Session, words: list[str]) -> None:
    value = {"true": "on", "false": "off"}.get(word := (words[1] if len(words) > 1 else "on").lower(), word)
    if value not in ("on", "off"):
        raise usage_error("resource", "maintenance RESOURCE [on|off]", f"'{value}' is neither on nor off")
    run_actions(session, Action(f"maintenance-{value}", words[0]))
    ends = f"is in maintenance; `resource maintenance {words[0]} off` ends it"
    session.report_result(f"{words[0]} {ends}" if value == "on" else f"{words[0]} is no longer in maintenance")


def trace(session: Session, words: list[str]) -> None:
    folders = [word for word in words[1:] if "/" in word]
    others = [word for word in words[1:] if word not in folders]
    if surplus := [*folders[1:], *others[2:]]:
        raise usage_error("resource", "trace RESOURCE [OPERATION] [INTERVAL] [FOLDER]", f"unexpected '{surplus[0]}'")
    folder = "".join(folders[:1])
    operation, interval = (*others, "", "")[:2]
    if interval and operation[:1].isdigit():  # crmsh takes them in any order
        operation, interval = interval, operation
    apply_edit(session, lambda cib: agent_tracing.trace(cib, words[0], operation, interval, folder))
    if operation in ("start", "stop"):
        session.note(
            f"the next {operation} will be traced; to trigger a {operation} now, run `resource restart {words[0]}`"
        )


def untrace(session: Session, words: list[str]) -> None:
    operation, interval = (*words[1:], "", "")[:2]
    apply_edit(session, lambda cib: agent_tracing.untrace(cib, words[0], operation, interval))


# -- cleanup and refresh -----------------------------------------------------------------------------------------


def _clean(session: Session, verb: str, words: list[str]) -> tuple[str, str]:
    """Run a cleanup or refresh with the arguments `[RESOURCE] [NODE] [force]`, and return those two names."""
    names = [word for word in words if word != "force"]
    if not session.is_file:  # a CIB file reports unsupported operations itself
        require_known(session.cib(), names)
    if names[2:]:
        raise usage_error("resource", f"{verb} [RESOURCE] [NODE] [force]", f"unexpected '{names[2]}'")
    resource, node = (*names, "", "")[:2]
    run_actions(session, Action(verb, resource, node))
    return resource or "all resources", node


def cleanup(session: Session, words: list[str]) -> None:
    count = session.connection.change_count
    resource, node = _clean(session, "cleanup", words)
    subject = f"{resource}{f' on {node}' if node else ''}"
    if session.connection.change_count > count:
        session.report_result(f"cleaned up {subject}")
    else:
        refresh = " ".join(["resource refresh", *(word for word in words if word != "force")])
        session.report_result(f"nothing to clean up for {subject}; `{refresh}` probes again even without a failure")


def refresh(session: Session, words: list[str]) -> None:
    resource, _ = _clean(session, "refresh", words)
    session.report_result(f"refreshed {resource}" if session.options.wait else f"probing {resource} again")


# -- status and history ------------------------------------------------------------------------------------------


def status(session: Session, words: list[str]) -> None:
    """Print all resources with their states, or the locations of the named ones."""
    if words:
        locate(session, words)
        return
    from hashell.overview.crm_mon.report import list_of_resources

    session.output.print_report(list_of_resources(cib := session.cib().root))
    require_visible(cib, "the state of some resources")


def locate(session: Session, words: list[str]) -> None:
    """Print where the named resources run, by default all resources."""
    cib = session.cib()
    board = session.board()
    resources: list[dict[str, object]] = []
    session.output.fields["resources"] = resources
    for name in words or [e.get("id", "") for e in cib.section("resources") if e.tag in RESOURCES]:
        found = board.places(name)
        if not found:
            cib.resource(name)
        if not found or any(view.id == name and view.kind != "primitive" for view in board.resources):
            require_visible(cib.root, f"the state of {name}")
        is_lost = any(view.id == name and view.lost for view in board.resources)
        primaries = [node for node, promoted in found.items() if promoted]
        resources.append({"id": name, "nodes": list(found), "promoted": primaries, "lost": is_lost})
        if is_lost:
            session.out(f"resource {name} was on: {' '.join(found)}, which is lost; it may still be running there")
            continue
        if not found:
            session.out(f"resource {name} is NOT running")
        for node, promoted in found.items():
            session.out(f"resource {name} is running on: {node}{' Promoted' if promoted else ''}")


def constraints(session: Session, words: list[str]) -> None:
    from hashell.grammar.selectors import find_related_objects

    space = session.workspace
    space.config.get(words[0])
    require_visible(space.present(), f"the list of constraints on {words[0]}", Hidden.SETTINGS)
    found = [e for e in find_related_objects(space.config, words[0]) if e.tag.startswith("rsc_")]
    session.out(space.config.show(found) if found else f"no constraints on {words[0]}")


def operations(session: Session, words: list[str]) -> None:
    from hashell.history.operation_formatting import operation_lines

    cib = session.cib()
    require_known(cib, words)
    require_visible(cib.root, "the operation history")
    session.print_lines(operation_lines(cib.root, *words[:2]))


def failcount(session: Session, words: list[str]) -> None:
    """Show, delete or set a resource's fail count on a node."""
    from hashell.history.operation_formatting import failcount_of, failcounts

    name, verb, node = words[0], words[1], words[2]
    usage = "failcount RESOURCE show NODE | delete NODE [OPERATION [INTERVAL]] | set NODE VALUE [OPERATION [INTERVAL]]"
    cib = session.cib()
    element = cib.resource(name)
    cib.node(node)
    require_visible(cib.root, f"the fail count of {name}")
    if verb == "show" and len(words) == 3:
        session.out(f"scope=status  name=fail-count-{name} value={failcount_of(cib.root, name, node)}")
    elif verb == "delete":
        _delete_failcount(session, cib, name, node, words[3:])
    elif verb == "set" and len(words) > 3:
        if words[3] != "INFINITY" and not words[3].isdigit():
            raise failed(
                f"'{words[3]}' is not a number of failures", "expected a number or INFINITY", reason="invalid-value"
            )
        operation = words[4] if len(words) > 4 else "monitor"
        configured = next(
            (op.get("interval") for op in cib.query.operations(element) if op.get("name") == operation), None
        )
        interval = parse_interval_argument(words[5]) if len(words) > 5 else interval_ms(configured)
        counted = f"fail-count-{name}#{operation}_{interval}"
        if words[3:] != ["0"]:
            session.run(session.cluster().set_attribute(node, counted, words[3]))
            return
        for other in failcounts(cib.root, name, node):  # 0 without an operation clears all its fail counts
            session.run(session.cluster().set_attribute(node, other, None))
    else:
        raise usage_error("resource", usage, f"invalid arguments '{' '.join(words[1:])}'")


def parse_interval_argument(word: str) -> int:
    """Return the milliseconds that an operation's interval in a command means. Raises HashellError."""
    from hashell.model.values.misreadings import exact_milliseconds

    if (interval := exact_milliseconds(word)) is None:
        raise failed(f"'{word}' is not an interval", "expected a duration such as 10s", reason="invalid-value")
    return interval


def _delete_failcount(session: Session, cib: Cib, name: str, node: str, words: list[str]) -> None:
    """Clear all failures of a resource on a node, or only the counts selected by `[OPERATION [INTERVAL]]`."""
    from hashell.history.operation_formatting import failcounts

    if words and (words[0].isdigit() or words[0] == "INFINITY"):
        words = words[1:]  # the VALUE of `set` is tolerated here
    if not words:
        session.run(session.cluster().cleanup(name, node))
        return
    wanted = parse_interval_argument(words[1]) if words[1:] else None
    for member in [each.get("id", "") for each in cib.resource(name).iter("primitive")]:
        for counted in failcounts(cib.root, member, node):
            operation, _, interval = counted.partition("#")[2].rpartition("_")
            if operation == words[0] and (wanted is None or str(wanted) == interval):
                session.run(session.cluster().cleanup(member, node, operation, f"{interval}ms"))


def scores(session: Session, words: list[str]) -> None:
    from hashell.prediction.plan import score_lines

    cib = session.cib().root
    require_visible(cib, "the placement", Hidden.SETTINGS)
    session.print_lines(score_lines(cib))


# -- attributes --------------------------------------------------------------------------------------------------


def _attribute(session: Session, tag: str, label: str, words: list[str]) -> None:
    name, verb, attribute = words[0], words[1], words[2]
    if verb == "set" and len(words) == 4:
        from hashell.grammar.checks.exact_values import list_misread_values

        def work(cib: Cib) -> None:
            nvpairs.set_parameter(cib, name, attribute, words[3], tag=tag)

        check = partial(_check_parameter, session, name) if tag == "instance_attributes" else None
        # A resource that fits on no node stops, which the user may not expect.
        cib = apply_edit(session, work, outage=tag == "utilization", check=check)
        session.tell(*list_misread_values(cib.root, [cib.resource(name)]))
        if tag != "utilization":
            session.goals.append(Goal(name, State.CONFIGURED))
        pair = nvpairs.find_pair(cib.resource(name), tag, attribute)
        holder = pair.getparent() if pair is not None else None
        if pair is not None and holder is not None:
            value = redact_value(attribute, pair.get("value", ""), session.obscure_patterns())
            session.output.print_report(
                f"Set '{name}' option: id={pair.get('id')} set={holder.get('id')} name={attribute} value={value}"
            )
    elif verb == "show" and len(words) == 3:
        cib = Cib(session.connection.read_cib())
        pair = cib.query.attributes(cib.resource(name), tag).source(attribute)
        if pair is None:
            require_visible(cib.root, f"{label} '{attribute}' of {name}", level_of_value(attribute))
            session.note(f"{label} '{attribute}' of {name} is not set")
            return
        session.output.print_value(session.output.redact_on_terminal(attribute, pair.get("value", "")))
    elif verb == "delete" and len(words) == 3:
        apply_edit(session, lambda c: nvpairs.delete_parameter(c, name, attribute, tag=tag))
        session.out(f"Deleted '{name}' option: name={attribute}")
    else:
        raise usage_error("resource", f"{label} RESOURCE set NAME VALUE | show NAME | delete NAME", given=len(words))


def _check_parameter(session: Session, name: str, before: _Element, after: _Element) -> None:
    """Report an impossible value or an unknown node that an edit gives a resource, as a commit would.

    Raises HashellError for an impossible value, unless the user insists on it at a terminal or with -F.
    """
    from hashell.grammar.checks.node_lists import check_node_lists
    from hashell.grammar.checks.objects import find_impossible_values
    from hashell.grammar.configuration import Configuration

    def check(root: _Element) -> list[Diagnostic]:
        config = Configuration(root, ClusterAgents(session.connection))
        element = config.resource(name)
        return [*find_impossible_values(config, element), *check_node_lists(config, [element])]

    found = check(after)
    old = check(before) if found else []
    for each in (each for each in found if each not in old):
        if not isinstance(each, ImpossibleValue) or session.options.force:
            session.tell(each)
        elif not (session.is_typed and session.insist(f"{each.text()}. Set it anyway")):
            raise HashellError(each.as_error())


def meta(session: Session, words: list[str]) -> None:
    from hashell.grammar.edit.legacy_syntax import RENAMED_META, resolve_meta_name

    resource, verb, typed, *value = words
    name = resolve_meta_name(Cib(session.connection.read_cib()), resource, typed) if typed in RENAMED_META else typed
    if name != typed and verb != "show":
        session.note(f"{resource}: the deprecated meta attribute {typed} is converted to {name}")
    _attribute(session, "meta_attributes", "meta", [resource, verb, name, *value])


def param(session: Session, words: list[str]) -> None:
    owner = words[0]
    if "." in words[2]:  # only a server's settings have a prefix, and the search costs a copy of the CIB
        owner = nvpairs.find_setting_owner(Cib(session.connection.read_cib()), owner, words[2])
    _attribute(session, "instance_attributes", "param", [owner, *words[1:]])


def utilization(session: Session, words: list[str]) -> None:
    _attribute(session, "utilization", "utilization", words)
