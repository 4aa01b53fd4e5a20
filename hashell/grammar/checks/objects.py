"""The semantic check before a commit: agents and their parameters, references, fencing.

See docs/protocols/crm-language.md 6.

Errors can be overridden with `commit force`, except fatal ones; warnings never hold a commit up.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import cache

from lxml import etree
from lxml.etree import _Element as Element

from hashell.grammar.agent_metadata import AgentInfo, Parameter, is_fencer_parameter, package_of
from hashell.grammar.checks.addresses import (
    check_netmasks,
    check_node_address_conflicts,
    check_required_addresses,
    check_server_reachability,
    check_subnets,
)
from hashell.grammar.checks.builtin_attributes import find_rule_errors
from hashell.grammar.checks.clones import check_interleave
from hashell.grammar.checks.constraints import check_contradictions, check_ineffective_orders
from hashell.grammar.checks.fencing import (
    check_device_addresses,
    check_fencing_available,
    check_target_spelling,
    check_topology,
    check_watchdog_fencing,
)
from hashell.grammar.checks.ignored_settings import is_misnamed
from hashell.grammar.checks.node_lists import check_node_lists
from hashell.grammar.checks.order_cycles import find_order_cycles
from hashell.grammar.checks.remote_nodes import check_remote_conflicts
from hashell.grammar.checks.settings import META, OPERATION, find_invalid_parameters
from hashell.grammar.checks.storage_order import check_storage_order
from hashell.grammar.checks.timeouts import check_timeouts
from hashell.grammar.configuration import Configuration
from hashell.grammar.diagnostics import (
    AbsentAgent,
    CheckError,
    CheckWarning,
    ImpossibleValue,
    UnknownNode,
    UnusableValue,
)
from hashell.grammar.editable_cib import Cib, object_id
from hashell.grammar.syntax_tree import REFERENCES, attributes, iter_own_elements, keyword_of
from hashell.model.cib.feature_set import is_feature_set_at_least
from hashell.model.diagnostics import Diagnostic
from hashell.model.options.cluster import NEWER_NAMES, PROPERTIES
from hashell.model.query import Agent
from hashell.model.quorum.survivor_record import Mode
from hashell.model.secrets import HIDDEN, is_redacted_value
from hashell.model.text.node_names import suggest_node
from hashell.model.text.spelling import closest_match
from hashell.model.values import regular_expressions
from hashell.model.values.durations import interval_ms, parse_interval
from hashell.model.values.misreadings import check_interval
from hashell.model.values.scalars import boolean
from hashell.model.workloads import profile_of
from hashell.system.distribution import format_install

META_ATTRIBUTES = frozenset(META)
_GROUP_META = META_ATTRIBUTES - {"clone-max", "clone-min", "clone-node-max", "interleave", "notify", "promotable"}
_EXEMPT = ("action", "port", "plug", "method")
#: Set by the cluster itself.
_INTERNAL_PROPERTIES = frozenset({"cluster-infrastructure", "dc-version", "last-lrm-refresh"})
#: Seconds of `dropout-tolerance` above which a commit warns.
_LONGEST_USUAL_TOLERANCE = 300
#: Pacemaker 2.1.5 has an older feature set.
_ESCAPING_FIXED_SINCE = "3.17.0"
_BEHIND = re.compile(r'[^\x00-\x7f].*?([&<"])', re.DOTALL)
_CONTROL = re.compile(r"[\t\n\r]")


def check(config: Configuration, elements: list[Element]) -> list[Diagnostic]:
    """Validate the given configuration objects and the cluster as a whole; return the errors and warnings."""
    return [*check_objects(config, elements), *_check_unique_parameters(config), *check_fencing_available(config)]


def check_objects(config: Configuration, elements: list[Element]) -> list[Diagnostic]:
    """Validate only the given configuration objects, and return the errors and warnings."""
    found: list[Diagnostic] = []
    list_nodes = cache(config.node_names)
    for element in elements:
        keyword = keyword_of(element)
        if keyword in ("primitive", "rsc_template"):
            found += _check_resource(config, element)
        elif keyword in ("group", "clone", "ms", "bundle"):
            found += _check_meta_attributes(config, element)
        elif keyword in ("location", "colocation", "order", "rsc_ticket"):
            found += _check_constraint(config, element, list_nodes)
        elif keyword in ("property", "rsc_defaults", "op_defaults"):
            found += _check_options(element, keyword)
        elif keyword == "fencing_topology":
            found += check_topology(config, element)
        elif keyword == "tag":
            found += _check_tag(config, element)
    for element in elements:
        found += check_redacted_values(config, element)
        found += check_value_types(config, element)
        found += check_old_pacemaker_values(config, element)
    found += check_watchdog_fencing(config, elements)
    found += [*check_device_addresses(config, elements), *check_target_spelling(config, elements)]
    found += check_timeouts(config.query, config.agents, elements)
    found += _check_monitors(config, elements)
    found += check_node_lists(config, elements)
    found += check_remote_conflicts(config, elements)
    found += check_required_addresses(config, elements)
    found += [
        *check_subnets(config, elements),
        *check_node_address_conflicts(config, elements),
        *check_netmasks(config, elements),
    ]
    found += check_server_reachability(config, elements)
    found += check_storage_order(config, elements)
    found += check_interleave(config, elements)
    found += check_start_alone(config, elements)
    found += check_contradictions(config, elements)
    found += find_order_cycles(config, elements)
    found += check_ineffective_orders(config, elements)
    return found


def check_value_types(config: Configuration, element: Element) -> Iterator[Diagnostic]:
    """Yield a diagnostic for each parameter of an object that its agent cannot parse, and each typo in its rules."""
    faults = []
    if element.tag in ("primitive", "template"):
        agent = config.query.agent(element)
        info = config.agents.info(*agent) if agent.type else None
        faults = list(find_invalid_parameters(element, info.parameters if info is not None else {}))
    for fault in faults:
        kind = UnusableValue if fault.sure else ImpossibleValue if fault.impossible else CheckWarning
        yield kind(owner=object_id(element), message=fault.text(), hint=fault.hint)
    for strange in (
        find_rule_errors(element, _list_node_attributes(config)) if element.find(".//expression") is not None else ()
    ):
        yield UnusableValue(owner=object_id(element), message=f"invalid rule: {strange.text}", hint=strange.hint)


def find_impossible_values(config: Configuration, element: Element) -> list[ImpossibleValue]:
    """Return a warning for each parameter of a resource whose value no agent can use."""
    found = [*check_value_types(config, element), *check_netmasks(config, [element])]
    return [each for each in found if isinstance(each, ImpossibleValue)]


def check_redacted_values(config: Configuration, element: Element) -> Iterator[Diagnostic]:
    """Yield an error for each value of a configuration object that is a placeholder copied from redacted output."""
    for inner in iter_own_elements(element):
        for attribute, value in attributes(inner):
            if HIDDEN not in value:
                continue
            name = inner.get("name", inner.tag) if attribute == "value" else attribute
            if is_redacted_value(value) and (value != HIDDEN or attribute != "description"):
                yield _error(
                    element,
                    f"{name} {'is' if value == HIDDEN else 'contains'} {HIDDEN}, the placeholder for a redacted secret",
                    f"enter the real value of {name}",
                )


def _list_node_attributes(config: Configuration) -> set[str]:
    """Return the names of all permanent and transient node attributes."""
    pairs = config.root.iterfind("status/node_state/transient_attributes//nvpair")
    return {pair.get("name", "") for pair in (*config.section("nodes").iter("nvpair"), *pairs)}


def _error(element: Element, message: str, hint: str = "", fatal: bool = False) -> CheckError:
    return CheckError(owner=object_id(element), message=message, hint=hint, fatal=fatal)


def _warning(element: Element, message: str, hint: str = "") -> CheckWarning:
    return CheckWarning(owner=object_id(element), message=message, hint=hint)


def _check_resource(config: Configuration, element: Element) -> Iterator[Diagnostic]:
    if element.get("template") and config.query.template(element) is None:
        yield _error(element, f"{element.get('template')}: no such resource template", "define the rsc_template")
        return
    agent = config.query.agent(element)
    info = config.agents.info(*agent)
    if info is not None and info.fault:
        yield _error(element, info.fault, f"{info.remedy}; `configure commit force` overrides this check")
        return
    if not agent.is_remote:  # implemented by the controller
        yield from _check_agent_installed(config, element, agent, info)
    if info is not None:
        yield from _check_parameters(config, element, agent, info)
        yield from _check_operations(element, agent, info)
    yield from _check_operation_attributes(element, info)
    yield from _check_intervals(element)
    if element.find("operations//expression") is not None:
        yield _error(
            element,
            "node attribute rules in operation parameters are deprecated",
            "use only date expressions in this rule",
        )
    yield from _check_meta_attributes(config, element)


def _check_agent_installed(
    config: Configuration, element: Element, agent: Agent, info: AgentInfo | None
) -> Iterator[Diagnostic]:
    """Yield a diagnostic if the resource's agent is missing on this host or on all nodes."""
    here = info is not None and not info.recorded
    holders = None if here else config.agents.holders(*agent)
    near = config.agents.near(agent.klass, agent.type) if info is None else ""
    meant = f"did you mean '{near}'?" if near else ""
    if not here and not config.query.is_enabled("symmetric-cluster"):
        yield _warning(element, f"{agent.spec} is not installed here; in an asymmetric cluster it need not be")
    elif holders:
        yield _warning(
            element, f"{agent.spec} is not installed here, but on {', '.join(holders)}", "it will run only there"
        )
    elif holders is not None:
        package = package_of(*agent[:2])
        install = format_install(package) if package else "install it"
        yield AbsentAgent(
            owner=object_id(element),
            message=f"{agent.spec} is not installed on any node",
            hint=meant or f"{install} on every node; `configure commit force` overrides this check",
        )
    elif info is None:
        yield _error(
            element,
            f"{agent.spec}: no such resource agent is installed here",
            meant or "`ra list ocf` shows the agents; `configure commit force` overrides this check",
        )
    elif not here:
        yield _warning(element, f"{agent.spec} is not installed here; checked against recorded metadata")


def _check_parameters(config: Configuration, element: Element, agent: Agent, info: AgentInfo) -> Iterator[Diagnostic]:
    for parameter in _missing_parameters(config, element, agent, info) if element.tag == "primitive" else ():
        about = f" ({parameter.short})" if parameter.short else ""
        yield _error(
            element, f'required parameter "{parameter.name}"{about} not defined', f"add params {parameter.name}=…"
        )
    for name in config.query.own_names(element, "instance_attributes"):
        if not name or name in info.parameters or name.startswith(profile_of(agent).open_prefixes):
            continue
        if agent.is_fencing and is_fencer_parameter(name):
            continue
        # Fence agent parameters vary between releases, so recorded metadata must not block a commit.
        yield (_warning if info.recorded and agent.is_fencing else _error)(
            element,
            f'parameter "{name}" is not known',
            _suggest_name(name, info.parameters) or f"`ra info {agent.spec}` lists the parameters",
        )


def _missing_parameters(config: Configuration, element: Element, agent: Agent, info: AgentInfo) -> list[Parameter]:
    """Return the required parameters that the resource neither sets nor inherits."""
    exempt = _EXEMPT if agent.is_fencing else ()
    required = [p for p in info.parameters.values() if p.required and p.name not in exempt]
    given = set(config.query.parameters(element) if required else ())
    return [p for p in required if not given & {p.name, p.former}]


def _check_operations(element: Element, agent: Agent, info: AgentInfo) -> Iterator[Diagnostic]:
    for op in element.findall("operations/op"):
        name = op.get("name", "")
        advised = info.action(name, op.get("role", ""))
        if advised is None:
            if agent.is_fencing and name in ("start", "stop", "monitor"):
                continue
            names = list(dict.fromkeys(a.name for a in info.actions))
            yield _error(
                element,
                f"action '{name}' is not in the metadata of the resource agent",
                _suggest_name(name, names) or f"supported actions: {', '.join(names)}",
                fatal=True,
            )


def _check_operation_attributes(element: Element, info: AgentInfo | None) -> Iterator[Diagnostic]:
    """Warn about operation settings that are neither operation attributes nor agent parameters."""
    known = {*(info.parameters if info is not None else ()), "trace_ra", "trace_dir"}
    for op in element.findall("operations/op"):
        for pair in op.findall("instance_attributes/nvpair"):
            name = pair.get("name", "")
            if name and name not in known and not name.startswith(("OCF_", "CRM_meta_")) and not is_misnamed(pair):
                yield _warning(
                    element,
                    f"unknown attribute '{name}' of its {op.get('name')} operation",
                    _suggest_name(name, OPERATION) or "it will be passed to the agent as a parameter",
                )


def _check_monitors(config: Configuration, elements: list[Element]) -> Iterator[Diagnostic]:
    """Warn about primitives, other than fence devices, that have no recurring monitor."""
    names = []
    for element in elements:
        watched = any(
            op.get("name") == "monitor" and parse_interval(op.get("interval")) != 0
            for op in config.query.operations(element)
        )
        if element.tag == "primitive" and not watched and not config.query.is_fence_device(element):
            names.append(object_id(element))
    if names:
        subject = f"{names[0]} has" if len(names) == 1 else f"{', '.join(names)} have"
        yield CheckWarning(
            message=f"{subject} no monitor operation, so failures will not be detected",
            hint=f"`configure monitor {names[0]} 10s` adds one",
        )


def _check_intervals(element: Element) -> Iterator[Diagnostic]:
    for op in element.findall("operations/op[@name='monitor'][@interval]"):
        if (interval := op.get("interval", "")) and parse_interval(interval) == 0 and not check_interval(interval):
            yield _warning(element, "interval in monitor should be larger than 0", "it is run only once otherwise")


def _check_meta_attributes(config: Configuration, element: Element) -> Iterator[Diagnostic]:
    known = _GROUP_META if element.tag == "group" else META_ATTRIBUTES
    for pair in element.findall("meta_attributes/nvpair"):
        name = pair.get("name")
        if name in ("collocated", "ordered") and element.tag == "group" and boolean(pair.get("value")) is False:
            yield _error(
                element, f"{name}=false on a group is deprecated", "use constraints with a resource set instead"
            )
        elif name and name not in known and not is_misnamed(pair):
            yield _warning(
                element, f"unknown attribute '{name}'", _suggest_name(name, known) or "the cluster ignores it"
            )
        elif name in known and name in ("master-max", "master-node-max"):
            new = name.replace("master", "promoted")
            yield _error(element, f"the meta attribute {name} is deprecated", f"write {new}")


def _suggest_name(name: str, known: Iterable[str]) -> str:
    """Return a "did you mean" hint if the name resembles a known one, else ''."""
    near = closest_match(name, sorted(known), 0.75)
    return f"did you mean '{near}'?" if near else ""


def _list_constrained_resources(config: Configuration, element: Element) -> list[str]:
    names = [element.get(a, "") for a in REFERENCES if element.get(a)]
    return names + config.query.set_members(element)


def _check_tag(config: Configuration, element: Element) -> Iterator[Diagnostic]:
    for name in (ref.get("id", "") for ref in element.iterfind("obj_ref")):
        if config.find(name) is None and not config.configuration.xpath(".//*[@id=$id][not(self::obj_ref)]", id=name):
            yield _error(element, f"{name} does not exist", "remove it from the tag")


def _check_constraint(
    config: Configuration, element: Element, list_nodes: Callable[[], list[str]]
) -> Iterator[Diagnostic]:
    for name in _list_constrained_resources(config, element):
        target = config.find(name)
        if target is None:
            yield _error(element, f"resource {name} does not exist")
            continue
        if target.tag == "tag":
            members = [(ref.get("id", ""), config.find(ref.get("id", ""))) for ref in target.iterfind("obj_ref")]
            for member, found in members:
                if found is not None:
                    yield from _check_inner_reference(element, member, config.top_of(found))
        holder = config.container_of(target)
        if holder is None:
            continue
        if element.tag == "rsc_colocation" and holder.tag == "group":
            yield _warning(
                element,
                f"resource {name} is grouped, constraints should apply to the group",
                f"use {holder.get('id')} instead",
            )
        elif holder.tag in ("clone", "master", "bundle"):
            yield _warning(
                element, f"resource {name} ambiguous, apply constraints to container", f"use {holder.get('id')} instead"
            )
        yield from _check_inner_reference(element, name, config.top_of(target))
    pattern = element.get("rsc-pattern")
    if pattern is not None:
        try:
            regular_expressions.compile_posix(pattern.removeprefix("!"))
        except regular_expressions.PatternError as error:
            yield _error(element, f"'{pattern}' is not a valid regular expression ({error})")
    yield from check_constraint_nodes(config, element, list_nodes)
    if not config.has_legacy_roles:
        yield from _check_legacy_roles(element)


def check_constraint_nodes(
    config: Configuration, element: Element, list_nodes: Callable[[], list[str]] | None = None
) -> Iterator[UnknownNode]:
    """Warn about each node in a constraint that is neither a cluster node nor defined by a resource."""
    named = [element.get("node", "")] if element.get("node") else []
    compared = (
        e
        for rule in config.query.rules(element)
        for e in rule.iterchildren("expression")
        if e.get("attribute") == "#uname"
    )
    literal = (e for e in compared if e.get("value-source", "literal") == "literal")
    named += [e.get("value", "") for e in literal if e.get("operation") in ("eq", "ne")]
    if not named or set(named) <= set(config.member_names()):  # avoids scanning all resources for remote nodes
        return
    nodes = {name.lower() for name in (list_nodes or config.node_names)()}
    for node in named:
        if node.lower() not in nodes:
            message = f"referenced node {node} does not exist"
            yield UnknownNode(owner=object_id(element), message=message, hint=suggest_node(node, nodes))


def _check_inner_reference(element: Element, name: str, outermost: Element) -> Iterator[Diagnostic]:
    """Yield an error if a constraint refers to a resource inside a clone or bundle.

    The scheduler can resolve the inner resource's id only after that resource has run on some node. The error is
    reported even if the resource is running now, because the constraint would stop working after a cluster restart.
    """
    if outermost.tag in ("clone", "master", "bundle") and outermost.get("id") != name:
        yield _error(
            element,
            f"the cluster would ignore the constraint, because the scheduler cannot resolve {name} inside "
            f"{outermost.get('id')}",
            f"use {outermost.get('id')} instead",
        )


def _check_legacy_roles(element: Element) -> Iterator[Diagnostic]:
    for inner in element.iter(etree.Element):
        for name in ("role", "rsc-role", "with-rsc-role"):
            if inner.get(name) in ("Master", "Slave"):
                new = "Promoted" if inner.get(name) == "Master" else "Unpromoted"
                yield _error(element, f"the role {inner.get(name)} is deprecated", f"write {new}")


def _check_options(element: Element, keyword: str) -> Iterator[Diagnostic]:
    if keyword == "property" and element.get("id") != "cib-bootstrap-options":
        return
    if keyword == "op_defaults" and element.find(".//expression") is not None:
        yield _error(
            element, "node attribute rules in op_defaults are deprecated", "use only date expressions in this rule"
        )
    known = {
        "property": {*PROPERTIES, *NEWER_NAMES, *_INTERNAL_PROPERTIES},
        "rsc_defaults": META_ATTRIBUTES,
        "op_defaults": OPERATION,
    }[keyword]
    for pair in element.findall("nvpair"):
        name, value = pair.get("name") or "", pair.get("value")
        if name in known:
            if name == "dropout-tolerance" and value is not None:
                yield from _check_dropout_tolerance(element, value)
        elif name and not is_misnamed(pair):
            hint = _suggest_name(name, known) or "the cluster ignores it"
            if keyword == "property" and name in META_ATTRIBUTES:
                hint = f"it is a meta attribute; set it for all resources with `configure rsc_defaults {name}=VALUE`"
            yield _warning(element, f"unknown attribute '{name}'", hint)


def _check_dropout_tolerance(element: Element, value: str) -> Iterator[Diagnostic]:
    """Warn about a tolerance so long that it is probably a mistake, such as milliseconds without a unit."""
    seconds = interval_ms(value) // 1000
    if seconds > _LONGEST_USUAL_TOLERANCE:
        unit = f"a number without a unit means seconds; for milliseconds, write {value}ms"
        yield _warning(
            element,
            f"dropout-tolerance={value} can delay the fencing of a lost node and the recovery of its resources "
            f"by {seconds // 60} minutes",
            unit if value.isdigit() else "use a value just above the longest stall that you expect",
        )


def _check_unique_parameters(config: Configuration) -> Iterator[Diagnostic]:
    seen: dict[tuple[str, tuple[tuple[str, str], ...]], list[str]] = {}
    for element in config.query.primitives():
        agent = config.query.agent(element)
        if agent.is_remote or not agent.type:
            continue
        info, given = config.agents.info(*agent), config.query.parameters(element)
        for key in dict.fromkeys(_unique_values(info, given)) if info is not None else ():
            seen.setdefault((agent.spec, key), []).append(object_id(element))
    for (_, values), owners in seen.items():
        if len(owners) > 1:
            said = ", ".join(f"{name}={value}" for name, value in values)
            yield CheckWarning(
                message=f"{' and '.join(owners)} have {said}, which the agent requires to be unique",
                hint=f"`configure edit {owners[-1]}` opens one of them",
            )


def _unique_values(info: AgentInfo, given: Mapping[str, str]) -> Iterator[tuple[tuple[str, str], ...]]:
    """Yield the parameter values of a resource that no other resource with the same agent may share.

    Each item is a tuple of (name, value) pairs, because an agent can declare a combination of parameters as unique.
    """
    for name in given:
        parameter = info.parameters.get(name)
        if parameter is not None and parameter.unique:
            together = [
                p for p in info.parameters.values() if p is parameter or (p.group and p.group == parameter.group)
            ]
            yield tuple((p.name, given.get(p.name) or p.default) for p in together)


def check_start_alone(config: Cib, elements: list[Element]) -> Iterator[CheckError]:
    """Yield an error if either node may start alone although a resource keeps node-local data.

    The error belongs to the option or to the resource, whichever is among the objects being validated.
    """
    options = config.query.options()
    if options.get("start-alone", "").lower() != Mode.ANY_NODE:
        return
    from hashell.model.quorum.start_alone import list_replicated

    asked = {each.get("id", "") for each in elements}
    for primitive in list_replicated(config.query):
        sources = (options.source("start-alone"), primitive)
        owners = (each for source in sources if source is not None for each in (source, *source.iterancestors()))
        if owner := next((each.get("id") for each in owners if each.get("id") in asked), None):
            yield CheckError(
                owner=owner,
                message=f"start-alone=any-node could start {primitive.get('id')} on the node with the older replica",
                hint="use `configure property start-alone=last-survivor`",
            )


def check_old_pacemaker_values(config: Configuration, element: etree._Element) -> Iterator[Diagnostic]:
    """Yield an error for each value in the object that Pacemaker 2.1.5 cannot serialize.

    That release does not escape ampersands, `<` and double quotes after a non-ASCII character, which produces
    unparsable XML, and it alters tabs and line breaks. Its CIB then falls out of sync.
    """
    feature_set = config.root.get("crm_feature_set") or ""
    if not feature_set or is_feature_set_at_least(feature_set, _ESCAPING_FIXED_SINCE):
        return
    for part in element.iter(etree.Element):
        for name, value in attributes(part):
            behind = _BEHIND.search(value)
            if behind or _CONTROL.search(value):
                what = f"{behind[1]} after a non-ASCII character" if behind else "a tab or a line break"
                yield CheckError(
                    owner=object_id(element),
                    message=f"{part.get('name') or name} has {what}, which Pacemaker 2.1.5 nodes cannot read",
                    hint="remove that character, or end compatibility with those nodes: `hashell cluster "
                    "migrate --finish`",
                )
