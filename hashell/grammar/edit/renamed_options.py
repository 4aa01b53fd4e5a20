"""Writes the cluster options that Pacemaker 3.0.2 renamed, so that a value takes effect on every member.

Older Pacemaker reads only the older name. Newer Pacemaker and hashell prefer the newer one, in whichever set it is.
A value therefore goes under every name that is stored, and under the older name while an older node can join. The
newer name is not added needlessly, because it would override what older tools write later.
"""

from __future__ import annotations

from lxml import etree
from lxml.etree import _Element as Element

from hashell.grammar.syntax_tree import DEFAULT_SET_IDS
from hashell.model.cib.feature_set import has_renamed_options
from hashell.model.options.cluster import NEWER_NAMES, list_names


def find_option_pairs(root: Element, name: str) -> list[Element]:
    """Return the nvpairs that set a cluster option under any of its names."""
    names = list_names(name)
    return [pair for pair in root.iterfind("configuration/crm_config/*/nvpair") if pair.get("name") in names]


def spread_value(root: Element, block: Element, name: str, value: str) -> list[str]:
    """Prepare the write of a renamed option to the set `block`, and return the names that this set must have.

    If the set always has the highest precedence, the other name is updated in the other sets without a rule.
    """
    newer, older = list_names(name)
    stored = [(pair, next(pair.iterancestors())) for pair in find_option_pairs(root, name)]
    names = {pair.get("name", "") for pair, owner in stored if owner is block}
    if not has_renamed_options(root):
        names.add(older)
    names = names or {newer}
    always_wins = block.get("id") == DEFAULT_SET_IDS["property"] and block.find("rule") is None
    for pair, owner in stored:
        if pair.get("name") in names or owner.get("id") == block.get("id"):
            continue
        if always_wins and owner.find("rule") is None:
            pair.set("value", value)
        else:
            names.add(pair.get("name", ""))
    return sorted(names)


def adapt_names(root: Element, incoming: Element, stored: Element | None, *, replaces: bool) -> None:
    """Give the renamed options of a `property` statement the names under which they take effect.

    `incoming` is about to be merged into the set `stored`, or to replace it. An option is left as it is if the
    statement contradicts itself, which validation reports, or if a replacement does not change it.
    """
    for option in NEWER_NAMES:
        given = _read_values(incoming, option)
        previous = _read_values(stored, option) if replaces and stored is not None else {}
        values = {value for name, value in given.items() if previous.get(name) != value} or set(given.values())
        if given == previous or len(values) != 1:
            continue
        value = values.pop()
        names = spread_value(root, incoming if stored is None or replaces else stored, option, value)
        pairs = [pair for pair in incoming.iterchildren("nvpair") if pair.get("name") in given]
        missing = [name for name in names if name not in given]
        is_rename = given.keys().isdisjoint(names)
        new_name = missing.pop() if is_rename else ""
        for pair in pairs:
            pair.set("name", new_name or pair.get("name", ""))
            pair.set("value", value)
        for name in missing:
            etree.SubElement(incoming, "nvpair", name=name, value=value)


def _read_values(block: Element, option: str) -> dict[str, str]:
    names = list_names(option)
    pairs = (pair for pair in block.iterfind("nvpair[@value]") if pair.get("name") in names)
    return {pair.get("name", ""): pair.get("value", "") for pair in pairs}
