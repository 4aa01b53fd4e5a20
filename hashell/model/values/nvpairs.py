"""Name/value blocks (`instance_attributes`, `meta_attributes`, …): their order, rules and values.

See docs/protocols/scheduler-model.md 5.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.model.values.rules import Context, evaluate, resolve
from hashell.model.values.scores import score

if TYPE_CHECKING:
    from lxml.etree import _Element

# A block's rule, and its pairs in order.
Block = tuple["_Element | None", list[tuple[str, str]]]


def sorted_blocks(parent: _Element, tag: str, always_first: str | None = None) -> list[Block]:
    """Return an element's attribute sets of one kind, such as `meta_attributes`, in order of precedence.

    The highest score comes first; among equal scores, the last set in the document.
    """
    blocks = [block for element in parent.iterchildren(tag) if (block := resolve(element)) is not None]
    blocks.reverse()
    if len(blocks) > 1:
        blocks.sort(key=lambda b: (b.get("id") != always_first or always_first is None, -score(b.get("score"))))
    return [(block.find("rule"), block_pairs(block)) for block in blocks]


def block_pairs(block: _Element) -> list[tuple[str, str]]:
    """Return an attribute set's (name, value) pairs in document order, with `id-ref` references resolved."""
    holder = block
    for child in block.iterchildren("*"):
        if child.tag == "attributes":
            holder = child
        break
    pairs = []
    for element in holder.iterchildren("nvpair"):
        pair = resolve(element)
        if pair is None:
            continue
        name = element.get("name") or pair.get("name")
        value = pair.get("value")
        if name and value is not None:
            pairs.append((name, value))
    return pairs


def apply_blocks(blocks: list[Block], context: Context, table: dict[str, str]) -> None:
    """Copy the values of the attribute sets whose rules are satisfied into a dictionary.

    Existing entries are kept, but the value `#default` removes one.
    """
    for rule, pairs in blocks:
        if rule is not None and not evaluate(rule, context):
            continue
        for name, value in pairs:
            if value[:1] == "#" and value.lower() == "#default":
                table.pop(name, None)
            elif name not in table:
                table[name] = value


def expand(
    parent: _Element, tag: str, context: Context, table: dict[str, str], always_first: str | None = None
) -> None:
    """Evaluate an element's attribute sets, such as `meta_attributes`, and add their values to a dictionary.

    Entries already in the dictionary take precedence.
    """
    apply_blocks(sorted_blocks(parent, tag, always_first), context, table)
