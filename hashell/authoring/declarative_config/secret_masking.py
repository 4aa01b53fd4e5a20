"""Masks the secrets in a CIB, and restores them in a configuration that was edited in masked form."""

from __future__ import annotations

from collections.abc import Collection
from copy import deepcopy
from itertools import islice

from lxml import etree
from lxml.etree import _Element as Element

from hashell.authoring.declarative_config.comparison import compute_signature, index_objects
from hashell.grammar.configuration import Configuration
from hashell.grammar.editable_cib import Cib, object_error
from hashell.grammar.syntax_tree import attributes, detach, iter_own_elements
from hashell.model.cib.merge import are_elements_equal
from hashell.model.diagnostics import HashellError
from hashell.model.secrets import (
    HIDDEN,
    SHORTEST_MASK,
    has_masks,
    is_mask,
    is_redacted_value,
    is_secret,
    mask_attribute,
    redact_comment,
    redact_tree,
)


def build_masked_copy(config: Configuration, omitted: Collection[str | None] = ()) -> Configuration:
    """Return a copy of the CIB's configuration with secrets masked and no status section.

    The nvpairs whose ids are listed in `omitted` are removed.
    """
    root = etree.Element("cib", dict(attributes(config.root)))
    root.append(deepcopy(config.configuration))
    redact_tree(root)
    for element in list(root.iter("nvpair")):
        if element.get("id") in omitted:
            block = next(element.iterancestors())
            detach(element if len(block) > 1 else block)
    return Configuration(root, config.agents, config.parser)


def restore_secrets(config: Cib, before: Element) -> list[tuple[str, str]]:
    """Replace the masked secrets in a configuration with the values that the same objects had in the CIB `before`.

    Secrets are matched by name, because XML ids do not survive editing an object as crm text. A mask that matches no
    previous value, or several different ones, stays. Return the object id and the parameter name of each such mask.

    Other tools, and users who retype a mask, write another number of asterisks. Such a value does not replace a secret
    either, but is accepted where there was none, as when a sanitized report is loaded.
    """
    unknown: list[tuple[str, str]] = []
    previous = index_objects(Cib(before))
    for key, new in index_objects(config).items():
        if key in previous:
            _restore_comments(new, previous[key])
        if not has_masks(new, SHORTEST_MASK) or are_elements_equal(new, previous.get(key)):
            continue
        for pair in find_overwriting_masks(new, previous.get(key)):
            pair.set("value", HIDDEN)
        # Find all values first: a restored one would change how the remaining masks are matched.
        restored = [
            (element, attribute, _find_stored_value(element, attribute, new, previous.get(key)))
            for element in iter_own_elements(new)
            for attribute, value in attributes(element)
            if HIDDEN in value
        ]
        for element, attribute, stored in restored:
            if stored is not None:
                element.set(attribute, stored)
            elif is_redacted_value(element.get(attribute, "")):
                unknown.append((key.name, element.get("name", attribute)))
    return unknown


def require_restored_secrets(config: Cib, before: Element) -> None:
    """Restore the masked secrets as `restore_secrets` does, and raise HashellError if a mask remains."""
    for owner_id, name in restore_secrets(config, before):
        raise _unknown_mask_error(owner_id, name)


def restore_secrets_by_id(xml: Element, current: Element) -> None:
    """Replace the masks in any piece of CIB XML with the values of the same elements in the `current` CIB.

    This is for XML that is stored as it is given. Raises HashellError if a mask stands for no stored value.
    """
    _restore_comments(xml, current)
    history = {each for section in xml.iter("lrm") for each in section.iter()}  # agents' output is masked for good
    for element in (each for each in xml.iter(etree.Element) if each not in history):
        for attribute, value in attributes(element):
            if not is_redacted_value(value):
                continue
            identity = [element.get(name) for name in ("id", "name")]
            stored = (
                each
                for each in current.iter(element.tag)
                if [each.get(name) for name in ("id", "name")] == identity and attribute in each.attrib
                if value in (HIDDEN, each.get(attribute), mask_attribute(each, attribute))
            )
            if (found := next(stored, None)) is None:
                raise _unknown_mask_error(element.get("id", element.tag), element.get("name", attribute))
            element.set(attribute, found.get(attribute, ""))


def _unknown_mask_error(owner_id: str, name: str) -> HashellError:
    return object_error(
        f"{owner_id}: cannot determine which secret the placeholder {HIDDEN} stands for in {name}",
        "enter the real value in place of the placeholder",
    )


def _restore_comments(new: Element, old: Element) -> None:
    """Replace the masked lines in an object's comments with those of its previous version."""
    masked = [comment for comment in new.iter(etree.Comment) if HIDDEN in (comment.text or "")]
    if not masked:
        return
    lines = [line.strip("# \t") for comment in old.iter(etree.Comment) for line in (comment.text or "").splitlines()]
    for line in lines:
        shown = redact_comment(line)
        holder = next((comment for comment in masked if shown != line and shown in (comment.text or "")), None)
        if holder is not None:
            holder.text = (holder.text or "").replace(shown, line, 1)


def find_overwriting_masks(new: Element, old: Element | None) -> list[Element]:
    """Return the nvpairs of an object that would replace a secret of its previous version with a row of asterisks."""
    stored = _collect_secrets(old) if old is not None else {}
    return [
        pair
        for pair in iter_own_elements(new)
        if (values := stored.get(pair.get("name", ""))) and (value := pair.get("value", "")) not in values
        if is_mask(value)
    ]


def list_changed_secrets(new: Element, old: Element) -> tuple[str, ...]:
    """Return the parameters of an object whose masked values differ from those in its previous version."""
    before, after = _collect_secrets(old), _collect_secrets(new)
    return tuple(name for name, values in after.items() if before.get(name, values) != values)


def _collect_secrets(owner: Element) -> dict[str, set[str]]:
    """Map the names of an object's nvpairs that are secret, or contain a secret, to their values."""
    found: dict[str, set[str]] = {}
    for pair in iter_own_elements(owner):
        name, value = pair.get("name", ""), pair.get("value", "")
        if pair.tag == "nvpair" and (is_secret(name) or mask_attribute(pair) != value):
            found.setdefault(name, set()).add(value)
    return found


def _find_stored_value(masked: Element, attribute: str, new: Element, old: Element | None) -> str | None:
    """Return the value in an object's previous version that a masked XML attribute stands for, if that is certain."""
    value = masked.get(attribute)
    is_whole = masked.tag == "nvpair" and value == HIDDEN  # `show` masks any parameter that the user asks it to

    def find_alike(owner: Element) -> list[Element]:
        return [
            each
            for each in iter_own_elements(owner)
            if (each.tag, each.get("name")) == (masked.tag, masked.get("name"))
            and each.get("attribute") == masked.get("attribute")
            and attribute in each.attrib
            and (is_whole or value in (each.get(attribute), mask_attribute(each, attribute)))
        ]

    found = [] if old is None else find_alike(old)
    if len({each.get(attribute) for each in found}) > 1:
        scope = _describe_scope(masked)
        found = [each for each in found if _describe_scope(each) == scope]
        peers = [each for each in find_alike(new) if _describe_scope(each) == scope]
        if len(peers) == len(found):  # nothing but their order tells them apart, as with two webhooks on one host
            found = [found[peers.index(masked)]]
    values = {each.get(attribute) for each in found}
    return values.pop() if len(values) == 1 else None


def _describe_scope(pair: Element) -> list[str]:
    """Return a key that distinguishes an nvpair from others of the same name in one configuration object.

    It consists of the kind, score and rules of the nvpair's set, the enclosing operation or alert recipient, and a
    recipient's own settings.
    """
    owners = pair.iterancestors("op", "recipient")
    return [
        *(f"{block.tag} {block.get('score', '')}" for block in islice(pair.iterancestors(), 1)),
        *map(compute_signature, pair.iterfind("../rule")),
        *(mask_attribute(owner, name) for owner in owners for name in ("name", "interval", "value")),
        *(f"{each.get('name')}={mask_attribute(each)}" for each in pair.iterfind("*/nvpair")),
    ]
