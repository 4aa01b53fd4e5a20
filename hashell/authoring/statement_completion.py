"""Completion inside statements: agents, parameters with their descriptions, operations, resources, nodes."""

from __future__ import annotations

from hashell.authoring.candidates import Candidate, Source
from hashell.grammar.agent_metadata import AgentInfo, Parameter, resolve_agent_name
from hashell.grammar.checks.objects import META_ATTRIBUTES
from hashell.model.diagnostics import HashellError
from hashell.model.options.cluster import PROPERTIES

_RESOURCE_KEYWORDS = (
    ("params", "parameters of the agent"),
    ("meta", "meta attributes"),
    ("op", "operations"),
    ("utilization", "node capacity that it needs"),
    ("operations", "a named list of operations"),
    ("description=", "free text"),
)
_CONTAINER_KEYWORDS = (("meta", "meta attributes"), ("params", "parameters"), ("description=", "free text"))
# Statement keywords, most common first.
_STATEMENTS = {
    "primitive": "a single resource: a service, address, file system or fence device",
    "group": "resources that run on one node and start in order",
    "clone": "a resource that runs on several nodes",
    "bundle": "containers",
    "location": "where a resource runs",
    "colocation": "keep resources together, or apart",
    "order": "the start order of resources",
    "property": "options of the cluster",
    "node": "a node and its attributes",
    "rsc_defaults": "defaults of all resources",
    "op_defaults": "defaults of all operations",
    "rsc_template": "shared settings for several primitives",
    "rsc_ticket": "run a resource only at the site that holds a ticket",
    "fencing_topology": "the order in which fencing devices are tried",
    "tag": "a name for several objects",
    "alert": "a program that is run on cluster events",
    "role": "a set of ACL permissions",
    "acl_target": "the roles of a user",
    "acl_group": "the roles of a group of users",
}
_KINDS = ("Mandatory:", "Optional:", "Serialize:")
_OP_WORDS = ("interval=", "timeout=", "role=", "on-fail=", "enabled=", "start-delay=", "record-pending=")


def complete_statement(source: Source, words: list[str], current: str) -> list[Candidate]:
    """Return completion candidates for the word being typed in a crm statement.

    `words` holds the preceding words, starting with the statement keyword.
    """
    keyword, given = words[0], words[1:]
    try:
        if "=" in current and (found := _complete_value(source, keyword, given, current.partition("=")[0])):
            return found
        if keyword in ("primitive", "resource", "rsc_template"):
            return _complete_primitive(source, given, current)
        if keyword in ("group", "clone"):
            return _complete_container(source, keyword, given)
        if keyword == "location":
            return _complete_location(source, given)
        if keyword in ("colocation", "collocation", "order", "rsc_ticket"):
            return _complete_constraint(source, keyword, given)
    except HashellError:
        return []
    if keyword in ("property", "rsc_defaults", "op_defaults"):
        return _complete_options(source, keyword)
    if keyword in ("node",) and not given:
        return source.values("nodes")
    if keyword == "monitor" and not given:
        return source.values("primitives")
    if keyword == "tag" and given:
        return source.values("ids")
    if keyword == "fencing_topology":
        targets = [Candidate(f"{c.text}:", "node") for c in source.values("nodes")]
        return targets + source.values("primitives")
    return []


_BOOLEANS = ("true", "false")
#: Values of operation and meta attributes.
_VALUES = {"on-fail": ("restart", "ignore", "block", "stop", "standby", "fence", "demote"),
           "role": ("Started", "Promoted", "Unpromoted", "Stopped"), "enabled": _BOOLEANS,
           "target-role": ("Started", "Stopped", "Promoted", "Unpromoted"), "is-managed": _BOOLEANS,
           "maintenance": _BOOLEANS, "interleave": _BOOLEANS, "promotable": _BOOLEANS, "globally-unique": _BOOLEANS,
           "ordered": _BOOLEANS, "notify": _BOOLEANS, "symmetrical": _BOOLEANS, "sequential": _BOOLEANS,
           "require-all": _BOOLEANS, "multiple-active": ("stop_start", "stop_only", "stop_unexpected", "block"),
           "fencing-lease": ("yes", "no"), "loss-policy": ("stop", "demote", "fence", "freeze"),
           "resource-discovery": ("always", "never", "exclusive"), "monitor-on-event": _BOOLEANS,
           "track-replicas": _BOOLEANS}  # fmt: skip


def _complete_value(source: Source, keyword: str, given: list[str], name: str) -> list[Candidate]:
    """Return `name=value` completions from an attribute's known values or from the agent's metadata."""
    words, about = _VALUES.get(name, ()), ""
    if keyword == "property" and name in PROPERTIES:
        option = PROPERTIES[name]
        words = _BOOLEANS if option.kind == "boolean" else option.choices
    if keyword in ("primitive", "rsc_template") and len(given) > 1 and _section(given[2:])[0] in ("", "params"):
        info = _agent(source, given[1])
        parameter = info.parameters.get(name) if info is not None else None
        if parameter is not None:
            about = parameter.short
            words = _BOOLEANS if parameter.kind == "boolean" else (parameter.default,) if parameter.default else ()
    return [Candidate(f"{name}={word}", about) for word in words]


def _agent(source: Source, spec: str) -> AgentInfo | None:
    agents = source.agents
    if not spec.startswith("@"):
        return agents.info(*resolve_agent_name(agents, spec))
    template = source.config.find(spec[1:])
    if template is None:
        return None
    return agents.info(*source.config.query.agent(template))


def _complete_agent(source: Source, current: str) -> list[Candidate]:
    """Return the agents' full names or, if none matches the typed word, the short names such as `IPaddr2`."""
    found = source.values("agents")
    if any(each.text.startswith(current) for each in found):
        return found
    names = dict.fromkeys(each.text.rpartition(":")[2] for each in found if each.text.startswith("ocf:"))
    return [Candidate(name, "agent") for name in names]


def _complete_primitive(source: Source, given: list[str], current: str) -> list[Candidate]:
    if not given:
        return []
    if len(given) == 1:
        return _complete_agent(source, current)
    section, after = _section(given[2:])
    keywords = [Candidate(name, about) for name, about in _RESOURCE_KEYWORDS if name != section or after]
    info = _agent(source, given[1])
    if section in ("params", ""):
        used = [w.split("=")[0] for w in given[2:]]
        found = [
            Candidate(f"{p.name}=", _describe_parameter(p))
            for p in (info.parameters.values() if info is not None else ())
            if p.name not in used
        ]
        return found + keywords
    if section == "meta":
        return [Candidate(f"{name}=", "meta attribute") for name in sorted(META_ATTRIBUTES)] + keywords
    if section == "op":
        return _complete_operation(info, after) + (keywords if after else [])
    return keywords


def _describe_parameter(parameter: Parameter) -> str:
    """Format a parameter's short description, type and default."""
    kind = parameter.kind + (f", default {parameter.default}" if parameter.default else "")
    return f"{'required: ' if parameter.required else ''}{parameter.short} ({kind})"


def _section(words: list[str]) -> tuple[str, list[str]]:
    """Return the last section keyword in `words`, such as params or op, and the words after it."""
    section = ""
    after: list[str] = []
    for word in words:
        if word in ("params", "meta", "op", "utilization", "operations"):
            section, after = word, []
        else:
            after.append(word)
    return section, after


def _complete_operation(info: AgentInfo | None, after: list[str]) -> list[Candidate]:
    actions = info.actions if info is not None else ()
    if not after:
        names = dict.fromkeys(a.name for a in actions if a.name not in ("meta-data", "validate-all"))
        return [Candidate(name, "operation") for name in names]
    advised = info.action(after[0]) if info is not None else None
    out = []
    if advised is not None and advised.timeout:
        out.append(Candidate(f"timeout={advised.timeout}", "advised"))
    if advised is not None and advised.interval and after[0] == "monitor":
        out.append(Candidate(f"interval={advised.interval}", "advised"))
    used = [w.split("=")[0] for w in after]
    return [
        c for c in out + [Candidate(w, "operation attribute") for w in _OP_WORDS] if c.text.split("=")[0] not in used
    ]


def _complete_container(source: Source, keyword: str, given: list[str]) -> list[Candidate]:
    if not given:
        return []
    if "meta" in given:
        return [Candidate(f"{name}=", "meta attribute") for name in sorted(META_ATTRIBUTES)]
    keywords = [Candidate(name, about) for name, about in _CONTAINER_KEYWORDS]
    config = source.config
    allowed = ("primitive",) if keyword == "group" else ("primitive", "group")
    free = [
        Candidate(e.get("id", ""), e.tag)
        for e in config.objects()
        if e.tag in allowed and config.container_of(e) is None and e.get("id") not in given
    ]
    if keyword == "clone" and len(given) > 1:
        return keywords
    return free + (keywords if len(given) > 1 else [])


def _complete_location(source: Source, given: list[str]) -> list[Candidate]:
    if not given:
        return []
    if len(given) == 1:
        return source.values("resources")
    if given[-1].endswith(":"):
        return source.values("nodes")
    if "rule" in given:
        return [Candidate(w) for w in ("#uname", "defined", "not_defined", "date", "and", "or", "eq", "ne", "lt", "gt")]
    return [
        Candidate("inf:", "must run there"),
        Candidate("100:", "prefers that node"),
        Candidate("-inf:", "must not run there"),
        Candidate("rule", "where a rule is true"),
        Candidate("role=Promoted", "only for this role"),
        Candidate("resource-discovery=never", "do not probe there"),
    ]


def _complete_constraint(source: Source, keyword: str, given: list[str]) -> list[Candidate]:
    if not given:
        return []
    if len(given) == 1:
        if keyword == "order":
            return [Candidate(k) for k in _KINDS] + source.values("resources")
        if keyword == "rsc_ticket":
            return []
        return [
            Candidate("inf:", "always together"),
            Candidate("-inf:", "never together"),
            Candidate("1000:", "together if possible"),
        ]
    return [c for c in source.values("resources") if c.text not in given]


def _complete_options(source: Source, keyword: str) -> list[Candidate]:
    if keyword == "property":
        return [Candidate(f"{c.text}=", c.about) for c in source.values("properties")]
    if keyword == "rsc_defaults":
        return [Candidate(f"{name}=", "meta attribute") for name in sorted(META_ATTRIBUTES)]
    return [Candidate(w, "operation attribute") for w in _OP_WORDS]


def statement_words() -> list[Candidate]:
    """Return the statement keywords as completion candidates."""
    return [Candidate(word, about) for word, about in _STATEMENTS.items()]
