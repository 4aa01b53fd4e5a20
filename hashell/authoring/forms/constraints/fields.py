"""The input fields of the constraint editor, with their help texts and choices."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping

from hashell.authoring.forms.constraints.edits import KEYWORDS
from hashell.authoring.forms.field import Choice, Field
from hashell.authoring.forms.option_fields import resource_options
from hashell.grammar.configuration import Configuration
from hashell.grammar.constraint_text import descriptions
from hashell.grammar.constraint_text.fields import BY_RULE, INFINITY, NODES_WHERE
from hashell.grammar.constraint_text.pieces import Values, key
from hashell.grammar.constraint_text.rule_expressions import BUILT_IN, DATE, DATE_TESTS, TESTS, TYPES, describe_operator
from hashell.grammar.editable_cib import object_id
from hashell.grammar.syntax_tree import keyword_of
from hashell.lightclass import dataclass
from hashell.model.values.scores import add_scores, score, score_text

Pairs = Iterable[tuple[str, str]]

_TARGETS = ("primitive", "group", "clone", "master", "bundle", "template", "tag")
_RELATIONS = {
    "with": "runs with another resource, on the same node",
    "apart": "runs apart from another resource",
    "after": "starts after another resource",
    "prefers": "prefers a node, or nodes that match a rule",
    "avoids": "avoids a node, or nodes that match a rule",
    "never": "never runs on a node, or nodes matching a rule",
    "may": "may run on a node of an opt-in cluster (symmetric-cluster=false)",
    "needs": "needs the ticket of this site",
    "by-rule": "goes by the rule of another object",
}
_ROLES = {"": "in any role", "Promoted": "only when promoted", "Unpromoted": "only when not promoted"}
_STICKS = "resource-stickiness"
_CALENDAR = {
    "hours=9-16": "9:00 to 16:59",
    "hours=0-5": "0:00 to 5:59",
    "weekdays=1-5": "Monday to Friday",
    "weekdays=6-7": "Saturday and Sunday",
    "weekdays=1-5 hours=9-16": "Monday to Friday, 9:00 to 16:59",
}
_PERIODS = {
    "start=2026-01-01 end=2026-02-01": "between two dates",
    "start=2026-01-01 months=2": "for a duration from a start date",
}
_DATE_ABOUT = {
    "lt": "before a date",
    "gt": "after a date",
    "in": "between two dates",
    "spec": "at certain hours, on certain days",
}
_KINDS_OF_NODES = {"cluster": "a full member", "remote": "a remote node", "container": "a guest, or in a bundle"}
# The help text and the choices of each field that does not depend on the configuration.
_FIXED: Mapping[str, tuple[str, Mapping[str, str]]] = {
    "resource-discovery": ("where the resource is probed", descriptions.DISCOVERY),
    "join": ("how the conditions are combined", {"and": "all conditions hold", "or": "one of them is enough"}),
    "kind": ("when the order applies", descriptions.KINDS),
    "symmetrical": ("whether they stop in reverse order", descriptions.SYMMETRICAL),
    "loss-policy": ("what happens when the ticket is lost", descriptions.LOSS),
}


@dataclass(frozen=True)
class ResourceTargetsField(Field):
    """A field for the resources of a location constraint: names, bracketed sets or a /PATTERN/."""

    def problem(self, value: str) -> str:
        if value.startswith("/"):
            return ""
        return super().problem(" ".join(word.partition(":")[0] for word in value.split() if word not in "{}()[]"))


@dataclass(frozen=True)
class ScoreField(Field):
    """A field for a constraint score: a number, INFINITY, or a node attribute that holds the score."""

    def problem(self, value: str) -> str:
        number = value.removeprefix("+")
        if number.isdigit() or any(value == choice.value for choice in self.choices):
            return ""
        return f"cannot be '{value}': a number such as 100, or {INFINITY}" if value else super().problem(value)


def slot_field(config: Configuration, values: Values, slot: str) -> Field:
    """Build one input field of the constraint editor, with choices taken from the configuration."""
    part, _, name = slot.rpartition(".")
    if name in _FIXED:
        about, meanings = _FIXED[name]
        return Field(name, about, part, kind="choice", choices=tuple(Choice(*each) for each in meanings.items()))
    about, kind, choices = _MAKERS[name](config, values, part)
    make = {"resources": ResourceTargetsField if values["keyword"] == "location" else Field, "points": ScoreField}.get(
        name, Field
    )
    return make(
        name,
        about,
        section=part,
        kind=kind,
        required=name in _REQUIRED,
        choices=tuple(Choice(value, meaning) for value, meaning in choices),
    )


_REQUIRED = ("resources", "relation", "where", "ticket", "test", "points")


def _resources(config: Configuration, values: Values, part: str) -> tuple[str, str, Pairs]:
    found = [
        (object_id(e), (e.tag == "primitive" and config.query.agent(e).spec) or keyword_of(e))
        for e in config.objects()
        if e.tag in _TARGETS
    ]
    return "a resource, or several", "resources", found


def _relation(config: Configuration, values: Values, part: str) -> tuple[str, str, Pairs]:
    later = part != ""  # an additional location rule cannot change the constraint type
    offered = {code: about for code, about in _RELATIONS.items() if not later or KEYWORDS[code] == "location"}
    return "the type of constraint", "choice", offered.items()


def _score_slot(config: Configuration, values: Values, part: str) -> tuple[str, str, Pairs]:
    tied = values["keyword"] == "colocation"
    whole = "always" if tied else "above all other preferences"
    numbers = [(INFINITY, whole), ("1000", "a strong preference"), ("100", "a preference"), ("10", "a weak preference")]
    by_rule = values.get(key(part, "where")) == NODES_WHERE
    attributes = [(name, "take the score from this node attribute") for name in _attributes(config)]
    about = "the score"
    if not tied:
        sticks = _stickiness(config, values["resources"])
        about += f"; a running resource moves for more than {sticks}, its resource-stickiness"
    return about, "score", [*numbers, *(attributes if by_rule else [])]


def _stickiness(config: Configuration, name: str) -> str:
    """Return a resource's total stickiness, summed over its primitives."""
    usual = next(option.default for option in resource_options(config) if option.name == _STICKS)
    resource, total = config.find(name), 0
    members = list(resource.iter("primitive")) if resource is not None else []
    for primitive in members:
        total = add_scores(total, score(config.query.meta(primitive).unconditional(_STICKS) or usual))
    return score_text(total) if members else usual or "0"


def _location_slot(config: Configuration, values: Values, part: str) -> tuple[str, str, Pairs]:
    if values.get(key(part, "relation")) == BY_RULE:
        rules = config.configuration.iterfind(".//rule[@id]")
        return "the id of a rule defined elsewhere", "node", [(e.get("id", ""), "") for e in rules]
    nodes = [(name, "node") for name in config.node_names()]
    return "a node, or the nodes that match a rule", "node", [*nodes, (NODES_WHERE, "by attributes or time")]


def _role(config: Configuration, values: Values, part: str) -> tuple[str, str, Pairs]:
    own = values.get(key(part, "role"), "")
    known = dict(_ROLES) | ({own: "the current value"} if own not in _ROLES else {})
    return "for resources that can be promoted", "choice", known.items()


def _attribute(config: Configuration, values: Values, part: str) -> tuple[str, str, Pairs]:
    own = [(name, "a node attribute") for name in _attributes(config)]
    known = [(name, f"{said} of the node") for name, said in BUILT_IN.items()]
    out = ("", "remove this condition")
    return "the attribute to test", "string", [*known, *own, (DATE, "the time"), out]


def _test(config: Configuration, values: Values, part: str) -> tuple[str, str, Pairs]:
    if values.get(key(part, "attribute")) == DATE:
        return "how it is compared", "choice", [(test, _DATE_ABOUT[test]) for test in DATE_TESTS]
    typed = [f"{kind}:{test}" for kind in reversed(TYPES) for test in TESTS if "defined" not in test]
    return "how it is compared", "choice", [(test, describe_operator(test)) for test in [*TESTS, *typed]]


def _value(config: Configuration, values: Values, part: str) -> tuple[str, str, Pairs]:
    attribute, test = values.get(key(part, "attribute"), ""), values.get(key(part, "test"), "")
    if attribute == DATE:
        if test in ("lt", "gt"):
            return "a date and time, such as 2026-01-31 02:00:00", "date", ()
        return "ranges include their last hour or day", "string", (_CALENDAR if test == "spec" else _PERIODS).items()
    if attribute == "#uname":
        return "the name of a node", "string", [(name, "node") for name in config.node_names()]
    if attribute == "#kind":
        return "the kind of node", "string", _KINDS_OF_NODES.items()
    return "the value to compare with", "string", [(value, "") for value in _attributes(config).get(attribute, ())]


def _action(config: Configuration, values: Values, part: str) -> tuple[str, str, Pairs]:
    said = descriptions.FIRST if part == "1" else descriptions.THEN
    usual = descriptions.then_action({**values, "2.action": ""}) if part == "2" else "start"
    return "the action that is ordered", "choice", [("", said[usual]), *said.items()]


def _set_mode_slot(config: Configuration, values: Values, part: str) -> tuple[str, str, Pairs]:
    said = descriptions.HOW_STARTED if values["keyword"] == "order" else descriptions.HOW_TOGETHER
    return "how the resources in this set relate", "choice", said.items()


def _node_attribute(config: Configuration, values: Values, part: str) -> tuple[str, str, Pairs]:
    named = [(name, f"nodes with the same {name} count as one location") for name in _attributes(config)]
    return "which nodes count as the same location", "string", [("", "only the same node"), *named]


def _ticket(config: Configuration, values: Values, part: str) -> tuple[str, str, Pairs]:
    known = dict.fromkeys(e.get("ticket", "") for e in config.configuration.iterfind("constraints/rsc_ticket"))
    return "the ticket's name", "string", [(name, "ticket") for name in known]


def _attributes(config: Configuration) -> dict[str, dict[str, None]]:
    """Return the configured node attributes, each with its distinct values."""
    found: dict[str, dict[str, None]] = {}
    for node in config.configuration.iterfind("nodes/node"):
        for name, value in config.query.attributes(node, "instance_attributes").items():
            if name not in ("standby", "maintenance"):
                found.setdefault(name, {})[value] = None
    return found


_MAKERS: Mapping[str, Callable[[Configuration, Values, str], tuple[str, str, Pairs]]] = {
    "resources": _resources,
    "relation": _relation,
    "points": _score_slot,
    "where": _location_slot,
    "role": _role,
    "only-role": _role,
    "attribute": _attribute,
    "test": _test,
    "value": _value,
    "action": _action,
    "how": _set_mode_slot,
    "node-attribute": _node_attribute,
    "ticket": _ticket,
}
