"""Finds and raises timeouts that are below the agent's advice, or that a recorded start or stop nearly used up."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from math import ceil
from typing import NamedTuple

from lxml import etree
from lxml.etree import _Element as Element

from hashell.grammar.agent_metadata import AgentDirectory, AgentInfo
from hashell.grammar.diagnostics import CheckWarning
from hashell.grammar.edit.operations import own_operations
from hashell.grammar.editable_cib import Cib, object_error
from hashell.grammar.syntax_tree import attributes
from hashell.model.operation.timeouts import Timeout, find_timeout
from hashell.model.query import CibQuery
from hashell.model.values.durations import interval_ms, milliseconds
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import boolean, integer_of, is_true

#: The share of its timeout that an operation may use without a warning.
_USUAL_SHARE = 0.75


class ShortTimeouts(CheckWarning):
    """A resource has timeouts that may expire although nothing is wrong."""

    is_explicit: bool = False  #: one of its own operations sets a timeout below the advice
    settings: str = ""  #: sufficient timeouts, in the crm language


class Shortfall(NamedTuple):
    """An operation whose timeout is too short. Times are in milliseconds."""

    name: str
    op: Element | None  #: None if the operation is not configured
    timeout: Timeout
    advised: int
    took: int  #: the slowest recorded run, or 0 if that was well within the timeout

    @property
    def wanted(self) -> str:
        """A sufficient timeout: the advice, or twice the slowest run."""
        return f"{ceil(max(self.advised, 2 * self.took) / 1000)}s"

    def __str__(self) -> str:
        facts = [self.timeout.source] if self.timeout.source else []
        if self.advised > self.timeout.ms:
            facts.append(f"advised {self.advised / 1000:g}s")
        if self.took:
            facts.append(f"has taken {self.took / 1000:.1f}s")
        return f"{self.name} {self.timeout} ({', '.join(facts)})"


def check_timeouts(query: CibQuery, agents: AgentDirectory, elements: Iterable[Element]) -> Iterator[ShortTimeouts]:
    """Yield one warning for each of the primitives and templates whose timeouts are too short."""
    for resource, shortfalls in _find_shortfalls(query, agents, elements):
        name = resource.get("id", "")
        message = f"timeout too short for {', '.join(dict.fromkeys(map(str, shortfalls)))}"
        on_fail = query.operation_meta(resource, "stop").get("on-fail", "fence")
        fences = on_fail == "fence" and query.is_enabled("stonith-enabled")
        if fences and any(each.name == "stop" for each in shortfalls):
            message += "; a stop that times out gets the node fenced"
        yield ShortTimeouts(
            owner=name,
            message=message,
            hint=f"`configure default-timeouts --raise {name}` corrects this",
            settings=" ".join(dict.fromkeys(f"op {each.name} timeout={each.wanted}" for each in shortfalls)),
            is_explicit=any(not each.timeout.source and each.advised > each.timeout.ms for each in shortfalls),
        )


def raise_timeouts(cib: Cib, names: list[str], agents: AgentDirectory) -> None:
    """Raise the timeouts of resources that validation finds too short, and leave their other timeouts alone.

    An operation of a template or a shared list is changed there.
    """
    resources = [each for name in names for each in cib.get(name).iter("primitive", "template")]
    if not resources:
        raise object_error(f"default-timeouts: {names[0]} has no operations", "specify a resource")
    for resource, shortfalls in _find_shortfalls(cib.query, agents, resources):
        for shortfall in shortfalls:
            op = shortfall.op
            if op is None:
                # A list of its own would hide a list that the resource or its template refers to.
                shared = [each.getparent() for each in cib.query.operations(resource)]
                operations = shared[0] if shared and shared[0] is not None else own_operations(resource)
                id = cib.ids().new(f"{resource.get('id')}-{shortfall.name}-0")
                op = etree.SubElement(operations, "op", name=shortfall.name, interval="0", id=id)
            op.set("timeout", shortfall.wanted)


def _find_shortfalls(
    query: CibQuery, agents: AgentDirectory, elements: Iterable[Element]
) -> Iterator[tuple[Element, list[Shortfall]]]:
    """Yield each of the primitives and templates whose timeouts are too short, with the operations concerned."""
    slowest = _read_slowest_runs(query.root)
    for resource in elements:
        if resource.tag not in ("primitive", "template") or not (agent := query.agent(resource)).type:
            continue
        info = agents.info(*agent) or AgentInfo(partial=True)
        found = []
        for name, op in _list_operations(query, resource):
            given = {} if op is None else dict(attributes(op))
            timeout = find_timeout(query, resource, name, interval_ms(given.get("interval")))
            if timeout.source and (resource.tag == "template" or agent.is_fencing):
                continue  # a template's users can set their own, and the fencer has separate timeouts
            if timeout.source and agent.is_remote and name == "stop":
                continue  # the controller only closes the connection
            action = info.action(name, given.get("role", ""))
            advised = milliseconds(action.timeout if action else None) or 0
            took = slowest.get((resource.get("id", ""), name), 0)
            if took <= _USUAL_SHARE * timeout.ms:
                took = 0
            if took or advised > timeout.ms:
                found.append(Shortfall(name, op, timeout, advised, took))
        if found:
            yield resource, found


def _list_operations(query: CibQuery, resource: Element) -> Iterator[tuple[str, Element | None]]:
    """Yield a resource's configured operations, then those that the cluster runs without their being configured."""
    for op in query.operations(resource):
        if op.get("name") != "monitor" or boolean(op.get("enabled")) is not False:
            yield op.get("name", ""), op
    implied = ["start", "stop"]
    if any(map(query.is_promotable, resource.iterancestors("clone", "master"))):
        implied += ["promote", "demote"]
    if is_true(query.meta(resource).get("allow-migrate")):
        implied += ["migrate_to", "migrate_from"]
    yield from ((name, None) for name in implied if query.find_operation(resource, name) is None)


def _read_slowest_runs(cib: Element) -> dict[tuple[str, str], int]:
    """Return the milliseconds of the slowest successful start and stop in the status, by (primitive, operation)."""
    slowest: dict[tuple[str, str], int] = {}
    for history in cib.iterfind("status/node_state/lrm/lrm_resources/lrm_resource"):
        for entry in history:
            if entry.get("operation") in ("start", "stop") and entry.get("rc-code") == "0":
                key = base_name(history.get("id", "")), entry.get("operation", "")
                slowest[key] = max(slowest.get(key, 0), integer_of(entry, "exec-time"))
    return slowest
