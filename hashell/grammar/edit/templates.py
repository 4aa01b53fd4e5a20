"""Extraction of the settings that several primitives share into a resource template."""

from __future__ import annotations

from lxml import etree
from lxml.etree import _Element as Element

from hashell.grammar.editable_cib import Cib, object_error
from hashell.grammar.syntax_tree import attributes

_SETS = ("instance_attributes", "meta_attributes", "utilization")


def primitives(cib: Cib, names: list[str]) -> list[Element]:
    """Look up the primitives named in the arguments of an `assist` command.

    Raises HashellError if a name is not a primitive, or if fewer than two different ones are given.
    """
    found = []
    for name in dict.fromkeys(names):
        element = cib.get(name)
        if element.tag != "primitive":
            raise object_error(f"{name} is not a primitive", "the assist commands accept only primitives")
        found.append(element)
    if len(found) < 2:
        raise object_error("two or more primitives are needed", "`configure show type:primitive` lists them")
    return found


def free_id(cib: Cib, prefix: str) -> str:
    """Return the first unused id that consists of the prefix and a number."""
    used = cib.ids()
    number = 1
    while f"{prefix}{number}" in used or cib.find(f"{prefix}{number}") is not None:
        number += 1
    return f"{prefix}{number}"


def make_template(cib: Cib, names: list[str]) -> str:
    """Move the primitives' shared settings into a new template that they reference, and return its id."""
    chosen = primitives(cib, names)
    agents = {(e.get("class"), e.get("provider"), e.get("type")) for e in chosen}
    if len(agents) != 1 or any(e.get("template") for e in chosen):
        raise object_error(
            "the primitives do not all use the same agent",
            "a template can be made of primitives with the same class, provider and type",
        )
    ident = free_id(cib, f"template-{chosen[0].get('type', 'rsc').lower()}-")
    agent = {key: chosen[0].get(key, "") for key in ("class", "provider", "type") if chosen[0].get(key)}
    made = etree.Element("template", {"id": ident, **agent})
    for tag in _SETS:
        _share_values(made, chosen, tag)
    _share_operations(made, chosen)
    cib.section("resources").insert(0, made)
    for element in chosen:
        for attribute in agent:
            del element.attrib[attribute]
        element.set("template", ident)
    return ident


def _find_simple_set(element: Element, tag: str) -> Element | None:
    """Return a resource's attribute set with the given tag, such as `meta_attributes`.

    Return None if there is not exactly one such set, or if the set has a rule or an id-ref.
    """
    blocks = element.findall(tag)
    if len(blocks) != 1 or blocks[0].get("id-ref") or blocks[0].find("rule") is not None:
        return None
    return blocks[0]


def _share_values(made: Element, chosen: list[Element], tag: str) -> None:
    blocks = [block for each in chosen if (block := _find_simple_set(each, tag)) is not None]
    if len(blocks) < len(chosen):
        return
    values = [{p.get("name"): p.get("value") for p in b.findall("nvpair") if p.get("name")} for b in blocks]
    common = [n for n, v in values[0].items() if all(n in one and one[n] == v for one in values[1:])]
    if not common:
        return
    target = etree.SubElement(made, tag, id=f"{made.get('id')}-{tag}")
    for name in common:
        etree.SubElement(
            target, "nvpair", {"name": name or "", "value": values[0][name] or "", "id": f"{target.get('id')}-{name}"}
        )
    for block in blocks:
        for pair in block.findall("nvpair"):
            if pair.get("name") in common:
                block.remove(pair)
        if not len(block) and (owner := block.getparent()) is not None:
            owner.remove(block)


def _share_operations(made: Element, chosen: list[Element]) -> None:
    def key(op: Element) -> tuple[tuple[str, str], ...] | None:
        return None if len(op) else tuple(sorted((k, v) for k, v in attributes(op) if k != "id"))

    keys = [[key(op) for op in e.findall("operations/op")] for e in chosen]
    common = [k for k in keys[0] if k is not None and all(k in one for one in keys[1:])]
    if not common:
        return
    target = etree.SubElement(made, "operations")
    for one in common:
        values = dict(one)
        ident = "-".join(filter(None, (made.get("id"), values.get("name"), values.get("interval"))))
        etree.SubElement(target, "op", {**values, "id": ident})
    for element in chosen:
        for op in element.findall("operations/op"):
            if key(op) in common and (holder := op.getparent()) is not None:
                holder.remove(op)
                if not len(holder):
                    element.remove(holder)
