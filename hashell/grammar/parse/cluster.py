"""Statements about nodes, properties, defaults, tags, fencing levels and alerts (docs/protocols/crm-language.md 2)."""

from __future__ import annotations

from typing import Any

import pyparsing as pp

from hashell.grammar.parse.rules import keyword_set, rule, set_body
from hashell.grammar.parse.token_parsers import (
    SEP,
    Mark,
    Parser,
    anything,
    description,
    id_words,
    identifier,
    idref_words,
    keyword,
    mark,
    nvpair,
    require_end,
    split_marks,
    with_description,
    word,
)
from hashell.grammar.syntax_tree import Elem

_MAX_FENCING_INDEX = 9


def _node(tokens: Any) -> Elem:
    marks, elements = split_marks(tokens)
    attrs = {"id": marks["id"]} if "id" in marks else {}
    uname, _, kind = marks["uname"].partition(":")
    attrs["uname"] = uname
    if kind:
        attrs["type"] = kind
    return Elem("node", with_description(marks, **attrs), elements)


def node() -> Parser:
    one_rule = rule()
    number = word(rf"[^{SEP}:=$]+:", "ID:").set_parse_action(lambda t: Mark("id", t[0][:-1]))
    name = mark(
        "uname", word(rf"[A-Za-z0-9_#$-][^{SEP}:=]*(?::(?:member|remote|normal))?", "a node name[:member|:remote]")
    )
    sets = keyword_set("attributes", "instance_attributes", one_rule) | keyword_set(
        "utilization", "utilization", one_rule
    )
    first = pp.Opt(set_body("instance_attributes", one_rule, first=True))
    body = pp.Opt(id_words() | number) + (name - (pp.Opt(description()) + first + pp.ZeroOrMore(sets)))
    return require_end(body.set_parse_action(_node), "attributes or utilization")


def _property(tag: str) -> Any:
    def action(tokens: Any) -> Elem:
        marks, elements = split_marks(tokens)
        return Elem(tag, {k: v for k, v in marks.items() if k in ("id", "id-ref")}, elements)

    return action


def property_set(tag: str) -> Parser:
    """Build the parser for property, rsc_defaults and op_defaults: `[ID:|$id=ID] {rule} {name=value}`."""
    colon = word(r"[\w.-]+:", "ID:").set_parse_action(lambda t: Mark("id", t[0][:-1]))
    head = pp.Opt(id_words() | idref_words() | colon)
    body = head + pp.ZeroOrMore(rule()) + pp.ZeroOrMore(nvpair())
    return require_end(body.set_parse_action(_property(tag)), "name=value")


def tag() -> Parser:
    name = word(r"[A-Za-z_][\w.-]*:?", "the name of the tag").set_parse_action(lambda t: Mark("name", t[0].rstrip(":")))
    reference = word(rf"[^{SEP}=]+", "the id of an object").set_parse_action(lambda t: Elem("obj_ref", {"id": t[0]}))

    def action(tokens: Any) -> Elem:
        marks, elements = split_marks(tokens)
        return Elem("tag", {"id": marks["name"]}, elements)

    return require_end((name - pp.OneOrMore(reference)).set_parse_action(action), "the id of an object")


def _target_attrs(target: str) -> tuple[str, dict[str, str]]:
    """Parse the target of a fencing level: a node, a name pattern or a node attribute.

    Returns a key for numbering that target's levels, and the XML attributes that select it.
    """
    if target.startswith("attr:"):
        name, _, value = target[5:].partition("=")
        return f"attr:{name}", {"target-attribute": name, "target-value": value}
    if target.startswith("pattern:"):
        return target, {"target-pattern": target[8:]}
    return f"node:{target[:-1]}", {"target": target[:-1]}


def _topology(text: str, loc: int, tokens: Any) -> Elem:
    element = Elem("fencing-topology")
    target: str | None = None
    counts: dict[str, int] = {}
    for token in tokens:
        if token.kind == "target":
            target = token.value
            continue
        if target is None:
            element.children.append(Elem("fencing-level", {"index": "", "devices": token.value}))
            continue
        key, attrs = _target_attrs(target)
        counts[key] = counts.get(key, 0) + 1
        level = {"index": str(counts[key]), "devices": token.value}
        if "target-pattern" in attrs:
            level = {**level, **attrs}
        else:
            level = {**attrs, **level}
        element.children.append(Elem("fencing-level", level))
    if max(counts.values(), default=0) > _MAX_FENCING_INDEX:
        _number_by_value(element.children)
    return element


def _number_by_value(levels: list[Elem]) -> None:
    """Number the fencing levels that target a node attribute, starting at 1 for each attribute value.

    crmsh instead uses one counter for all values of the attribute, which soon exceeds the highest level index that
    Pacemaker allows.
    """
    counts: dict[tuple[str, str], int] = {}
    for level in levels:
        if "target-attribute" in level.attrs:
            key = level.attrs["target-attribute"], level.attrs["target-value"]
            counts[key] = counts.get(key, 0) + 1
            level.attrs["index"] = str(counts[key])


def fencing_topology() -> Parser:
    """Build the parser for the `fencing_topology` statement.

    A level that names no target applies to all nodes. The parser leaves its `index` attribute empty, and the level is
    copied for each node when the statement is applied.
    """
    target = word(rf"attr:[^{SEP}=]+=[^{SEP}]+|pattern:[^{SEP}]+|[^{SEP}:]+:", "NODE:, attr:NAME=VALUE or pattern:RE")
    target.set_parse_action(lambda t: Mark("target", t[0]))
    devices = word(rf"[A-Za-z_][^{SEP}:=]*", "fencing devices").set_parse_action(lambda t: Mark("devices", t[0]))
    return require_end(pp.ZeroOrMore(target | devices).set_parse_action(_topology), "a fencing device or a target")


def acl_members(tag_: str) -> Parser:
    """Build the parser for acl_target and acl_group: an id followed by role names."""
    role = identifier("the id of a role").set_parse_action(lambda t: Elem("role", {"id": t[0]}))
    name = mark("name", identifier("the id"))

    def action(tokens: Any) -> Elem:
        marks, elements = split_marks(tokens)
        return Elem(tag_, {"id": marks["name"]}, elements)

    return require_end((name - pp.OneOrMore(role)).set_parse_action(action), "the id of a role")


def _brace(char: str) -> Parser:
    return word(rf"\{char}", f"'{char}'").suppress()


def _select() -> Parser:
    plain = word("nodes|fencing|resources", "nodes, fencing, resources or attributes { … }")
    plain.set_parse_action(lambda t: Elem(f"select_{t[0].lower()}"))
    name = word(rf"[^{SEP}={{}}]+", "an attribute name").set_parse_action(lambda t: Elem("attribute", {"name": t[0]}))
    names = (keyword("attributes") + _brace("{") - pp.ZeroOrMore(name) - _brace("}")).set_parse_action(
        lambda t: Elem("select_attributes", {}, list(t))
    )
    return (keyword("select") - pp.OneOrMore(plain | names)).set_parse_action(lambda t: Elem("select", {}, list(t)))


def _recipient(tokens: Any) -> Elem:
    marks, elements = split_marks(tokens)
    return Elem("recipient", with_description(marks, value=marks["value"]), elements)


def alert() -> Parser:
    one_rule = rule()
    sets = keyword_set("attributes", "instance_attributes", one_rule) | keyword_set("meta", "meta_attributes", one_rule)
    value = mark("value", word(rf"(?![{{}}](?:{SEP}|\Z))[^{SEP}]+", "a recipient"))
    inner = value + pp.Opt(description()) + pp.ZeroOrMore(sets)
    recipient = (keyword("to") - (_brace("{") - inner - _brace("}") | inner)).set_parse_action(_recipient)

    def action(tokens: Any) -> Elem:
        marks, elements = split_marks(tokens)
        for number, element in enumerate((e for e in elements if e.tag == "recipient"), 1):
            element.attrs = {"id": f"{marks['name']}-recipient-{number}", **element.attrs}
        return Elem("alert", with_description(marks, id=marks["name"], path=marks["path"]), elements)

    name = mark("name", identifier("the id of the alert"))
    body = (
        name
        - mark("path", anything("the path of the agent"))
        + pp.Opt(description())
        + pp.ZeroOrMore(_select() | sets | recipient)
    )
    return require_end(body.set_parse_action(action), "attributes, meta, select or to")
