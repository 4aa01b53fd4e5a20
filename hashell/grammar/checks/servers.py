"""Finds the settings and clones with which an agent that keeps its own election cannot work."""

from __future__ import annotations

from collections.abc import Iterator

from lxml.etree import _Element as Element

from hashell.grammar.checks.misread_values import Flaw
from hashell.grammar.editable_cib import Cib
from hashell.model.secrets import PLACEHOLDER, redact_value
from hashell.model.values.durations import interval_ms
from hashell.model.values.scalars import integer
from hashell.model.workloads import profile_of

_MOST_INSTANCES = 5


def find_server_flaws(cib: Cib, part: Element) -> Iterator[Flaw]:
    """Yield the flaws of an XML element, if it is a primitive of such an agent."""
    if part.tag != "primitive" or not (profile := profile_of(cib.query.agent(part))).keeps_election:
        return
    parameters = cib.query.parameters(part)
    for name in (name for name in parameters if name.startswith(profile.open_prefixes)):
        for setting in (each for each in parameters.settings(name) if each.value != PLACEHOLDER):
            if found := profile.check_setting(name, setting.value):
                cause, hint = found
                yield Flaw(setting.source, f"{name} cannot be '{redact_value(name, setting.value)}': {cause}", hint)
    yield from _check_clone(cib, part)


def _check_clone(cib: Cib, primitive: Element) -> Iterator[Flaw]:
    query, top, name = cib.query, Cib.top_of(primitive), primitive.get("id", "")
    agent, clone = query.agent(primitive).spec, top.get("id", "")
    if top is primitive and query.is_stopped(primitive):
        return  # its clone may follow in another commit
    if top.tag not in ("clone", "master") or primitive.getparent() is not top:
        place = "by itself" if top is primitive else f"in a {next(primitive.iterancestors()).tag}"
        hint = f"give it a clone of its own in the same commit: clone NAME {name} meta promotable=true"
        yield Flaw(primitive, f"{agent} cannot run {place}", hint)
        return
    meta = query.meta(top)
    count = integer(meta.get("clone-max"), len(cib.member_names()))
    if not query.is_promotable(top):
        yield Flaw(top, f"a clone of {agent} must be promotable", "add meta promotable=true")
    elif any(integer(each) != 1 for key in ("promoted-max", "master-max") for each in meta.possible(key)):
        yield Flaw(top, f"{agent} has exactly one primary", "set promoted-max=1, or leave it out")
    elif meta.flag("globally-unique") or integer(meta.get("clone-node-max")) > 1:
        yield Flaw(top, f"{agent} runs one instance per node", "leave out globally-unique and clone-node-max")
    elif count > _MOST_INSTANCES:
        hint = f"set clone-max={_MOST_INSTANCES} or less on {clone}, and ban it from the other nodes"
        yield Flaw(top, f"{agent} supports at most {_MOST_INSTANCES} instances", hint)
    monitors = (op for op in query.operations(primitive) if op.get("name") == "monitor")
    watched = {op.get("role") in ("Promoted", "Master") for op in monitors if interval_ms(op.get("interval"))}
    if len(watched) < 2:
        hint = "add op monitor role=Promoted interval=5s op monitor role=Unpromoted interval=10s"
        yield Flaw(primitive, f"{agent} needs a monitor for each role, or a failure goes unnoticed", hint)
