"""Forms for primitives and resource templates, generated from agent metadata."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from copy import deepcopy

from lxml import etree
from lxml.etree import _Element as Element

from hashell.authoring.forms.bindings import Operation, Pair, own_sets
from hashell.authoring.forms.element_form import ElementForm, Slot, description_slot, free_id, id_slot
from hashell.authoring.forms.field import Choice, Field
from hashell.authoring.forms.option_fields import FLAGS, option_field, option_slots, pairs_slot, resource_options
from hashell.grammar.agent_metadata import AgentDirectory, AgentInfo, Parameter, resolve_agent_name
from hashell.grammar.checks.addresses import find_virtual_ips, get_listen_parameter
from hashell.grammar.checks.settings import kind_of
from hashell.grammar.configuration import Configuration
from hashell.grammar.editable_cib import object_error, object_id
from hashell.grammar.syntax_tree import keyword_of
from hashell.lightclass import replace
from hashell.model.agent_metadata import Action
from hashell.model.operation.timeouts import find_timeout
from hashell.model.options.fencing import FENCE_OPTIONS
from hashell.model.options.resources import GUEST_OPTIONS, OPERATION_OPTIONS
from hashell.model.query import Agent, CibQuery
from hashell.model.secrets import HIDDEN, is_secret, redact_configuration
from hashell.model.values.durations import parse_interval
from hashell.model.workloads import PROFILES, profile_of

# Fence agent parameters that the fencer supplies itself.
_FENCER_PARAMETERS = ("action", "port", "plug", "method", "nodename")
_FENCE_FIRST = ("pcmk_host_list", "pcmk_host_map")
# Agents whose resources can be guest nodes.
_GUEST_AGENTS = ("Xen", "lxc", *(name for name, profile in PROFILES.items() if profile.guest_parameter))
_NEEDS = "node capacity that it needs: cpu=2 memory=4096"
_SHOWN = 6  # parameters shown initially if none is required or common
_NAMES = ("start", "stop", "monitor", "promote", "demote")
_FORMER_ROLES = {"Master": "Promoted", "Slave": "Unpromoted"}
_OPTIONS = {option.name: option for option in OPERATION_OPTIONS}
_EVERY_MS = 10_000
_TIMEOUT = "20s"
_FENCE_EVERY = "60s"


def resource_form(
    config: Configuration, agents: AgentDirectory, element: Element, rules_hint: str = "key v shows all values"
) -> ElementForm:
    """Return the form for an existing primitive or template. `rules_hint` says where to see values set by rules."""
    agent = config.query.agent(element)
    info = agents.info(*agent) or AgentInfo(partial=True)
    slots = [id_slot(), *_slots(config, element, agent, info)]
    title = object_id(element)
    about = _about(agent, info) + _conditional_parameters_note(config, element, rules_hint)
    return ElementForm(config, element, keyword_of(element), slots, title=title, about=about)


def _conditional_parameters_note(config: Configuration, element: Element, hint: str) -> str:
    """Return a note for a resource's edit form that names the parameters set by CIB rules, or '' if none are.

    The form itself does not show values that depend on rules.
    """
    names = config.query.parameters(element).conditional_names()
    return f"; rules also set {', '.join(names)}: {hint}" if names else ""


def _about(agent: Agent, info: AgentInfo) -> str:
    return f"{info.short} ({agent.spec})" if info.short else agent.spec


def new_resource_form(
    config: Configuration, agents: AgentDirectory, what: str, keyword: str = "primitive"
) -> ElementForm:
    """Return the editor form for creating a resource.

    `what` names the resource agent, or a resource template as @NAME. Raises HashellError if that agent or template does
    not exist.
    """
    element = etree.Element("template" if keyword == "rsc_template" else "primitive", id="")
    if what.startswith("@"):
        element.set("template", object_id(config.get(what[1:])))
    else:
        standard, provider, kind = resolve_agent_name(agents, what)
        element.attrib.update({"class": standard, **({"provider": provider} if provider else {}), "type": kind})
    agent = config.query.agent(element)
    info = agents.info(*agent)
    if info is None:
        near = agents.near(agent.klass, agent.type)
        raise object_error(f"there is no agent {what}", f"did you mean '{near}'?" if near else "")
    if not element.get("template"):
        operations = etree.SubElement(element, "operations")
        for advised in advised_operations(info, fence=agent.is_fencing):
            etree.SubElement(operations, "op", advised)
    _propose_address(config, element)
    name = agent.type.removeprefix("fence_").lower()
    slots = [id_slot(free_id(config, name)), *_slots(config, element, agent, info)]
    return ElementForm(config, element, keyword, slots, title=f"new: {agent.type}", about=_about(agent, info))


def _propose_address(config: Configuration, element: Element) -> None:
    """Default a new server resource's listen address to the cluster's virtual IP.

    This happens only if there is exactly one virtual IP and no other server uses it.
    """
    query = config.query
    parameter, addresses = get_listen_parameter(query.agent(element).type), list(find_virtual_ips(config).values())
    if not parameter or parameter in query.parameters(element):
        return
    taken = {value for each in query.primitives() for value in query.parameters(each).possible(parameter)}
    if len(addresses) == 1 and addresses[0] not in taken:
        attributes = etree.SubElement(element, "instance_attributes")
        etree.SubElement(attributes, "nvpair", name=parameter, value=addresses[0])


def _slots(config: Configuration, element: Element, agent: Agent, info: AgentInfo) -> list[Slot]:
    guest = agent.type in _GUEST_AGENTS or "remote-node" in config.query.meta(element)
    fence = agent.is_fencing
    return [
        *_parameters(config, element, agent, info, tuple(Choice(name, "node") for name in config.node_names())),
        *operation_slots(config.query, element, info, fence=fence),
        *option_slots(resource_options(config), "meta", "meta_attributes"),
        *(option_slots(GUEST_OPTIONS, "remote", "meta_attributes") if guest else ()),
        description_slot(),
        *(() if fence else (pairs_slot("needs", _NEEDS, "utilization", "utilization"),)),
    ]


# -- parameters --------------------------------------------------------------------------------------------------


def _parameters(
    config: Configuration, element: Element, agent: Agent, info: AgentInfo, nodes: tuple[Choice, ...]
) -> Iterator[Slot]:
    tag, fence = "instance_attributes", agent.is_fencing
    prefixes = profile_of(agent).open_prefixes
    given = _own_values(element, tag)
    inherited = _find_inherited(config.query, element)
    former = {p.former for p in info.parameters.values() if p.former}
    known = [p for p in info.parameters.values() if p.name not in former or p.name in given]
    first = {p.name for p in known if p.required or p.common}
    if not first and not fence:
        first = {p.name for p in known[:_SHOWN]}
    first |= given.keys()
    named = []
    for parameter in sorted(known, key=lambda p: (not p.required, not p.common)):
        exempt = fence and parameter.name in _FENCER_PARAMETERS
        field = _field(parameter, inherited.get(parameter.name, ""), parameter.name in first and not exempt, exempt)
        named += [parameter.name, parameter.former]
        named_before = (parameter.former,) if parameter.former else ()
        yield Slot(_mask_if_secret(field, given), Pair(tag, parameter.name, named_before))
    for option in FENCE_OPTIONS if fence else ():
        if option.name not in named:
            named.append(option.name)
            field = option_field(option, "params", first=option.name in _FENCE_FIRST)
            if option.name == "pcmk_host_list":
                field = replace(field, kind="nodes", choices=nodes)
            yield Slot(field, Pair(tag, option.name))
    for name in given:
        if name not in named:
            is_valid = info.partial or name.startswith(prefixes)
            about = "a parameter of its agent" if is_valid else "not known to its agent"
            yield Slot(_mask_if_secret(Field(name, about), given), Pair(tag, name))
    if info.partial or prefixes:
        forms = " ".join(f"{prefix}…=value" for prefix in prefixes) or "name=value …"
        yield pairs_slot("others", f"parameters of its agent: {forms}", "params", tag, [*named, *given], first=True)


def _find_inherited(query: CibQuery, element: Element) -> dict[str, str]:
    """Return the parameter values that a resource inherits from templates, id references and parents."""
    parameters = query.parameters(element)
    return {
        name: setting.value
        for name in parameters
        for setting in reversed(parameters.settings(name))
        if not setting.conditional and element not in setting.source.iterancestors()
    }


def _mask_if_secret(field: Field, given: Mapping[str, str]) -> Field:
    """Turn a text field into a masked one if it holds a secret parameter or a URL with a password."""
    value = given.get(field.name, "")
    is_one = field.kind == "string" and (is_secret(field.name) or redact_configuration(value) != value)
    return replace(field, kind="secret") if is_one else field


def _own_values(element: Element, tag: str) -> dict[str, str]:
    """Return the unconditional nvpair values set directly on an object."""
    pairs = [p for one in reversed(own_sets(element, tag)) for p in one.findall("nvpair")]
    return {p.get("name", ""): p.get("value", "") for p in pairs if p.get("name") and p.get("value") is not None}


def _field(parameter: Parameter, inherited: str, first: bool, exempt: bool) -> Field:
    kind = "secret" if parameter.means == "secret" or is_secret(parameter.name) else kind_of(parameter) or "string"
    choices = tuple(map(Choice, parameter.choices))
    if parameter.kind == "select" and choices:
        kind = "choice"
    elif parameter.kind == "boolean":
        choices = FLAGS
    return Field(
        parameter.name,
        parameter.short,
        text=parameter.text,
        kind=kind,
        required=parameter.required and not inherited and not exempt,
        default=(HIDDEN if inherited and kind == "secret" else redact_configuration(inherited)) or parameter.default,
        choices=choices,
        first=first,
    )


def advised_operations(info: AgentInfo, *, fence: bool = False) -> list[dict[str, str]]:
    """Return the default operations for a new resource, each as a dictionary of `op` attributes.

    They are based on the agent's metadata and are listed in lifecycle order. Monitors get distinct intervals, as the
    cluster requires. Set `fence` for a fence device, which gets only an infrequent monitor.
    """
    actions = [a for name in (("monitor",) if fence else _NAMES) for a in info.actions if a.name == name]
    if not any(action.name == "monitor" for action in actions):
        actions.append(Action(name="monitor"))
    if info.promotable and len([a for a in actions if a.name == "monitor"]) == 1:
        actions = [a for one in actions for a in _by_role(one)]
    found: list[dict[str, str]] = []
    seen: list[tuple[str, str]] = []
    for action in actions:
        role = _FORMER_ROLES.get(action.role, action.role)
        if (action.name, role) in seen:
            continue  # the same monitor at another depth
        seen.append((action.name, role))
        often = _interval(action.interval, found) if not fence else _FENCE_EVERY
        interval = often if action.name == "monitor" else "0s"
        op = {"name": action.name, "interval": interval, "timeout": _span(action.timeout, _TIMEOUT), "role": role}
        found.append({name: value for name, value in op.items() if value})
    return found


def _by_role(action: Action) -> list[Action]:
    if action.name != "monitor":
        return [action]
    return [replace(action, role=role) for role in ("Promoted", "Unpromoted")]


def _interval(advised: str, others: list[dict[str, str]]) -> str:
    wanted = parse_interval(_span(advised, "0s")) or _EVERY_MS
    taken = [parse_interval(op["interval"]) for op in others]
    while wanted in taken:
        wanted += 1000
    return f"{wanted // 1000}s"


def _span(text: str, otherwise: str) -> str:
    return f"{text}s" if text.isdecimal() else text or otherwise


def operation_slots(query: CibQuery, element: Element, info: AgentInfo, *, fence: bool = False) -> Iterator[Slot]:
    """Yield form fields for a resource's configured operations, and for others that its agent recommends."""
    held = element.findall("operations/op")
    names = [op.get("name", "") for op in held]
    for op, name in zip(held, names):
        which = f" {op.get('role') or op.get('interval', '')}" if names.count(name) > 1 else ""
        role = {"role": op.get("role", "")} if op.get("role") else {}
        timeout = _describe_timeout(query, element, info, name, op)
        yield from _slots_of_operation(f"op {name}{which}", name, role, timeout, op.get("id", ""))
    if element.find("operations[@id-ref]") is not None or element.get("template"):
        return
    for advised in advised_operations(info, fence=fence):
        name = advised.pop("name")
        if name not in names:
            timeout = _describe_timeout(query, element, info, name, advised)
            del advised["timeout"]  # filling in another field must not change the timeout that is shown
            yield from _slots_of_operation(f"op {name} {advised.get('role', '')}".rstrip(), name, advised, timeout)


def _describe_timeout(
    query: CibQuery, element: Element, info: AgentInfo, name: str, op: Element | dict[str, str]
) -> Field:
    """Return an operation's timeout field, whose default is the timeout that applies while the field is empty."""
    interval = parse_interval(op.get("interval")) or 0
    cleared = deepcopy(element)
    for own in cleared.iterfind("operations/op"):
        if own.get("id") == op.get("id"):
            own.attrib.pop("timeout", "")
    timeout = find_timeout(query, cleared, name, interval)
    about = f"if empty, {timeout} applies ({timeout.source or 'meta attribute'})"
    action = info.action(name, op.get("role", ""))
    if action is not None and action.timeout:
        about += f"; the agent advises {_span(action.timeout, '')}"
    field = option_field(_OPTIONS["timeout"], "")
    return replace(field, default=str(timeout), about=about, text=f"{field.about}; {about}")


def _slots_of_operation(
    section: str, name: str, advised: dict[str, str], timeout: Field, ident: str = ""
) -> Iterator[Slot]:
    for attribute in ("interval", "timeout", "on-fail") if name == "monitor" else ("timeout", "on-fail"):
        field = option_field(_OPTIONS[attribute], section)
        essential = attribute == "interval"
        if essential:
            text = f"{field.about}; without it, failures are not detected"
            if "interval" in advised:
                text += f"; the agent advises {advised['interval']}"
            field = replace(field, text=text)
        if attribute == "timeout":
            field = replace(timeout, section=section)
        yield Slot(field, Operation(name, attribute, ident, tuple(advised.items()), essential))
