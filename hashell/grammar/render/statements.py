"""Rendering of CIB elements as single-line or multi-line statements (docs/protocols/crm-language.md 4)."""

from __future__ import annotations

import re
from collections.abc import Callable

from lxml.etree import _Element as Element

from hashell.grammar.render import constraints
from hashell.grammar.render.attribute_sets import (
    INNER,
    RenderedStatement,
    Style,
    children,
    comments_of,
    description,
    nvpair_text,
    rule_text,
    set_line,
)
from hashell.grammar.render.quoting import always_quote, name_value, quote
from hashell.grammar.syntax_tree import CHILD_REF, attributes


def agent_text(element: Element) -> str:
    """Return a resource's `@template` or agent name, omitting the `ocf:heartbeat:` prefix."""
    if element.get("template"):
        return f"@{element.get('template')}"
    parts = [element.get("class", ""), element.get("provider", ""), element.get("type", "")]
    if parts[0] == "ocf" and parts[1] == "heartbeat":
        return parts[2]
    return ":".join(p for p in parts if p)


def _op_lines(element: Element, style: Style) -> list[str]:
    words = ["op", element.get("name", "")]
    for name, value in attributes(element):
        if name not in ("id", "name"):
            words.append(name_value(name, value))
    lines = [" ".join(words), *description(element)]
    for child in children(element):
        keyword = {"instance_attributes": "op_params", "meta_attributes": "op_meta"}.get(child.tag, child.tag)
        lines.append(set_line(keyword, child, style))
    return lines


_SET_KEYWORDS = {"instance_attributes": "params", "meta_attributes": "meta", "utilization": "utilization"}


def _resource_lines(element: Element, style: Style) -> list[str]:
    lines = description(element)
    for child in children(element):
        if child.tag in _SET_KEYWORDS:
            lines.append(set_line(_SET_KEYWORDS[child.tag], child, style))
        elif child.tag == "operations":
            if child.get("id-ref"):
                lines.append(f"operations  $id-ref={child.get('id-ref')}")
            elif child.get("id"):
                lines.append(f"operations $id={child.get('id')}")
            for op in children(child):
                lines += _op_lines(op, style)
    return lines


def _primitive(keyword: str, element: Element, style: Style) -> RenderedStatement:
    return RenderedStatement(f"{keyword} {element.get('id')} {agent_text(element)}", _resource_lines(element, style))


_CHILD_TAGS = ("primitive", "group", CHILD_REF)


def _container(keyword: str, element: Element, style: Style) -> RenderedStatement:
    names = [c.get("id", "") for c in children(element) if c.tag in _CHILD_TAGS]
    lines = description(element)
    for child in children(element):
        if child.tag in _SET_KEYWORDS:
            lines.append(set_line(_SET_KEYWORDS[child.tag], child, style))
    return RenderedStatement(" ".join([keyword, element.get("id", ""), *names]), lines)


def _bundle(keyword: str, element: Element, style: Style) -> RenderedStatement:
    lines = description(element)
    for child in children(element):
        if child.tag in ("docker", "podman", "rkt"):
            pairs = [name_value(k, v) for k, v in attributes(child)]
            pairs.sort(key=lambda p: not p.startswith("image="))
            lines.append(INNER.join([" ".join([child.tag, *pairs[:1]]), *pairs[1:]]))
        elif child.tag in ("network", "storage"):
            head = " ".join([child.tag, *(name_value(k, v) for k, v in attributes(child) if k != "id")])
            inner = [
                " ".join([m.tag, *(name_value(k, v) for k, v in attributes(m) if k != "id")]) for m in children(child)
            ]
            lines.append(INNER.join([head, *inner]))
        elif child.tag in ("primitive", CHILD_REF):
            lines.append(f"primitive {child.get('id')}")
        elif child.tag in _SET_KEYWORDS:
            lines.append(set_line(_SET_KEYWORDS[child.tag], child, style))
    return RenderedStatement(f"{keyword} {element.get('id')}", lines)


def _node(keyword: str, element: Element, style: Style) -> RenderedStatement:
    ident, uname = element.get("id", ""), element.get("uname", "")
    head = keyword
    if ident and ident != uname:
        head += f" {ident}:" if re.fullmatch(r"[\w.-]+", ident) else f' $id="{ident}"'
    kind = element.get("type", "member")
    head += f" {uname}" + (f":{kind}" if kind != "member" else "")
    lines = description(element)
    for child in children(element):
        name = {"instance_attributes": "attributes", "utilization": "utilization"}.get(child.tag)
        if name:
            lines.append(set_line(name, child, style))
    return RenderedStatement(head, lines)


def _property(keyword: str, element: Element, style: Style) -> RenderedStatement:
    if element.get("id-ref"):
        return RenderedStatement(f"{keyword} $id-ref={element.get('id-ref')}")
    lines = [rule_text(c, style) if c.tag == "rule" else nvpair_text(c, style) for c in children(element)]
    return RenderedStatement(f"{keyword} {element.get('id')}:", lines)


def _tag(keyword: str, element: Element, style: Style) -> RenderedStatement:
    return RenderedStatement(" ".join([keyword, element.get("id", ""), *(c.get("id", "") for c in children(element))]))


def _acl_members(keyword: str, element: Element, style: Style) -> RenderedStatement:
    return RenderedStatement(f"{keyword} {element.get('id')}", [c.get("id", "") for c in children(element)])


def _user(keyword: str, element: Element, style: Style) -> RenderedStatement:
    lines = [f"role:{c.get('id')}" if c.tag == "role_ref" else permission_text(c) for c in children(element)]
    return RenderedStatement(f"{keyword} {element.get('id')}", lines)


def permission_text(element: Element) -> str:
    """Render one ACL permission as `read|write|deny …`."""
    words = [element.get("kind", ""), *description(element)]
    xpath = element.get("xpath")
    if xpath is not None:
        # Imported late because it loads pyparsing, which nothing else here needs.
        from hashell.grammar.parse.acl import shortcut_of

        words.append(shortcut_of(xpath) or f"xpath:{quote(xpath)}")
    for attribute, word in (("reference", "ref"), ("attribute", "attr"), ("object-type", "type")):
        if element.get(attribute) is not None:
            words.append(f"{word}:{quote(element.get(attribute, ''))}")
    return " ".join(words)


def _role(keyword: str, element: Element, style: Style) -> RenderedStatement:
    return RenderedStatement(
        f"{keyword} {element.get('id')}", description(element) + [permission_text(c) for c in children(element)]
    )


def _recipient(element: Element, style: Style, braces: bool) -> str:
    words = [always_quote(element.get("value", "")), *description(element)]
    for child in children(element):
        name = {"instance_attributes": "attributes", "meta_attributes": "meta"}.get(child.tag)
        if name:
            words.append(set_line(name, child, style))
    if braces:
        words = ["{", *words, "}"]
    return " ".join(["to", *words])


def _alert(keyword: str, element: Element, style: Style) -> RenderedStatement:
    lines = description(element)
    kinds = [c.tag for c in children(element)]
    late = "recipient" in kinds and any(
        k in ("instance_attributes", "meta_attributes") for k in kinds[kinds.index("recipient") :]
    )
    for child in children(element):
        if child.tag == "select":
            lines.append(" ".join(["select", *(_render_selection(c) for c in children(child))]))
        elif child.tag == "recipient":
            lines.append(_recipient(child, style, late))
        else:
            name = {"instance_attributes": "attributes", "meta_attributes": "meta"}.get(child.tag, child.tag)
            lines.append(set_line(name, child, style))
    return RenderedStatement(f"{keyword} {element.get('id')} {quote(element.get('path', ''))}", lines)


def _render_selection(element: Element) -> str:
    name = element.tag.removeprefix("select_")
    if name != "attributes":
        return name
    return " ".join(["attributes", "{", *(c.get("name", "") for c in children(element)), "}"])


#: The render function for each statement keyword.
_RENDERERS: dict[str, Callable[[str, Element, Style], RenderedStatement]] = {
    "node": _node,
    "primitive": _primitive,
    "rsc_template": _primitive,
    "group": _container,
    "clone": _container,
    "ms": _container,
    "bundle": _bundle,
    "tag": _tag,
    "property": _property,
    "rsc_defaults": _property,
    "op_defaults": _property,
    "role": _role,
    "user": _user,
    "acl_target": _acl_members,
    "acl_group": _acl_members,
    "alert": _alert,
    "location": constraints.location,
    "colocation": constraints.colocation,
    "order": constraints.order,
    "rsc_ticket": constraints.rsc_ticket,
    "fencing_topology": constraints.fencing_topology,
}


def render(element: Element, style: Style, keyword: str) -> RenderedStatement:
    """Render an object as a statement. Details that the crm language cannot express are lost."""
    rendered = _RENDERERS[keyword](keyword, element, style)
    rendered.comments = comments_of(element)
    return rendered


def xml_text(element: Element) -> str:
    """Render an object as a multi-line `xml <…>` statement, for objects that the crm language cannot express."""
    from hashell.model.text.xml_format import pretty

    return " \\\n".join(("xml " + pretty(element).rstrip("\n")).split("\n"))
