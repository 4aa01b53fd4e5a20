"""The health check that compares each failover target with a node on which the service works."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping
from typing import Any

from hashell.client.host import Host
from hashell.health.context import Context
from hashell.health.prober import Prober
from hashell.health.results import Check, State, conclude
from hashell.health.services import Service, list_services
from hashell.model.diagnostics import printable
from hashell.model.secrets import redact_configuration
from hashell.status.dashboard.problem import abbreviate_names

_ID = "differences"
_MAX_PER_TARGET = 4
_SECRET = re.compile(r"(?i)pass|pw|secret|token|auth|cred|key|psk|community|[a-z0-9+=_]{28}")


def check_differences(context: Context) -> list[Check]:
    """Check that the accounts, agents, units and files of each service are alike on the nodes that may run it."""
    found = compare_hosts(context, context.hosts) if context.has_real_hosts and context.scope.peers else []
    is_refuted = any(check.excludes_node for check in context.results)  # a node is known to lack something
    return [check for check in found if not (is_refuted and check.state is State.OK)]


def compare_hosts(
    context: Context, hosts: Mapping[str, Host], resources: Collection[str] = (), seconds: float = 60
) -> list[Check]:
    """Compare the hosts for all services or, with differing lines quoted, for `resources`."""
    services = [s for s in list_services(context, hosts) if len(s.nodes) > 1 and (s.id in resources or not resources)]
    prober = Prober(_ID, hosts, seconds)
    named = prober.ask({n: {s.id: ["list_needs", s.nodes[n]] for s in services if n in s.nodes} for n in hosts})
    tasks: dict[str, dict[str, Any]] = {node: {} for node in hosts}
    for service in services:
        # Every node describes what any node names, so that an absent item is known to be missing.
        needs = sorted({(kind, name) for answers in named.values() for kind, name in answers.get(service.id, ())})
        for node in (each for each in hosts if service.id in named[each]):
            tasks[node][service.id] = ["describe_needs", needs]
    described = prober.ask(tasks)
    found, examined = prober.gaps, []
    for service in services:
        facts = {node: dict(answers[service.id]) for node, answers in described.items() if service.id in answers}
        nodes = sorted(facts, key=lambda node: (node in service.failed, node not in service.active, node))
        for target in nodes[1:]:
            found += _compare(service, facts, nodes[0], target, may_quote=bool(resources))
            examined.append(service.id)
    return conclude(_ID, found, "no difference between the hosts is known to prevent a failover", examined)


def _compare(service: Service, facts: Mapping[str, Any], model: str, target: str, *, may_quote: bool) -> list[Check]:
    """Return the most telling differences of `target` from `model`. Ordinary ones need a failure on the target."""
    problems = []
    unusual: list[str] = []
    ordinary: list[str] = []
    reported: dict[str, str] = {}
    for name, good in facts[model].items():
        other = facts[target][name]
        if good == other:
            continue
        is_owner = name.startswith("user ") and good and other and name.replace("user", "owner", 1) in facts[model]
        if is_owner and model in service.active and good.uid != other.uid:
            problems.append(f"{name} has uid {other.uid}, but owns shared data with uid {good.uid}")
            continue
        for text, is_ordinary in _describe(name, good, other, service, may_quote=may_quote):
            reported[name] = reported.get(name, "") + text
            if text.removeprefix(name) not in reported.get(name.rpartition("/")[0], ""):  # else its directory says it
                (ordinary if is_ordinary else unusual).append(text)
    prefix = f"{service.id} on {target}, compared with {model}: "
    advice = "give the account the same ids on all nodes, and correct the owner of its local files"
    found = [Check(_ID, State.PROBLEM, prefix + text, advice, target, service.id) for text in problems]
    notes = unusual + ordinary if target in service.failed else unusual
    if notes:
        message = printable(prefix + abbreviate_names(notes, _MAX_PER_TARGET, "; "))
        found.append(Check(_ID, State.NOTE, message, "", target, service.id))
    return found


def _describe(name: str, good: Any, other: Any, service: Service, *, may_quote: bool) -> Iterator[tuple[str, bool]]:
    """Yield each way in which an item differs from its model `good`, and whether sound nodes often differ so."""
    is_local = name.startswith(("/var/", "/run/", "/tmp/", "user ", "group ", "unit "))
    is_state = not hasattr(good or other, "checksum") and getattr(good or other, "mode", "d")[0] != "d"
    if not (good and other) and not is_state:  # logs, sockets and PID files exist only where the service has run
        yield f"{name} {'is missing' if good else 'exists only there'}", is_local or service.is_cloned
    for aspect, expected in vars(good).items() if good and other else ():
        if aspect != "lines" and (value := getattr(other, aspect, expected)) != expected:
            if aspect != "checksum":
                yield f"{name} has {aspect} {value or 'unset'} instead of {expected or 'unset'}", is_local
            elif good.lines is None or other.lines is None:
                yield f"{name} has different content", "x" not in good.mode
    own, model = getattr(other, "lines", None), getattr(good, "lines", None if good else [])
    if own is None or model is None or own == model or not (good or may_quote):
        return
    identity = re.compile("|".join([*(re.escape(node) for node in service.nodes), r"\d+(\.\d+){3}"]))
    changes = []
    for verb, lines, rest in (("has", own, model), ("lacks", model, own)):
        known = {identity.sub("", line) for line in rest}
        changes += [f"{verb} {_quote(line)}" for line in lines if identity.sub("", line) not in known][:2]
    personal = [f"has {_quote(line)}" for line in own if line not in model][:2]
    quoted = ", ".join(changes or personal) if may_quote else ""
    yield f"{name} {quoted or 'has different content'}", service.is_cloned or not changes


def _quote(line: str) -> str:
    return "a line that may be secret" if _SECRET.search(line) else f'"{redact_configuration(line)[:100]}"'
