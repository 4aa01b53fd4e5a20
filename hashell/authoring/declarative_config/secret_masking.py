"""Masks the secrets in a CIB, and restores them in a configuration that was edited in masked form."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from copy import deepcopy

from lxml import etree

from hashell.authoring.declarative_config.cib_object_comparison import compute_signature
from hashell.grammar.cib_object_rendering import Configuration
from hashell.grammar.editable_cib import object_error, object_id
from hashell.grammar.syntax_tree import RESOURCES, attributes, detach
from hashell.model.secrets import HIDDEN, PLACEHOLDER, is_secret, redact_configuration

Element = etree._Element


def mask_text(text: str) -> str:
    """Mask URL passwords and secret NAME=VALUE pairs in any text."""
    return redact_configuration(text) if "=" in text or "@" in text else text


def mask_attribute(element: Element, attribute: str = "value") -> str:
    """Return an XML attribute's value with its secrets masked."""
    value = element.get(attribute, "")
    if attribute == "value" and value != PLACEHOLDER and is_secret(element.get("name", "")):
        return HIDDEN
    return mask_text(value)


def build_masked_copy(config: Configuration, omitted: Collection[str | None] = ()) -> Configuration:
    """Return a copy of the CIB's configuration with secrets masked and no status section.

    The nvpairs whose ids are listed in `omitted` are removed.
    """
    root = etree.Element("cib", dict(attributes(config.root)))
    root.append(deepcopy(config.configuration))
    for comment in root.iter(etree.Comment):
        comment.text = mask_text(comment.text or "")
    for element in list(root.iter(etree.Element)):
        element.attrib.update({name: mask_attribute(element, name) for name, _ in attributes(element)})
        if element.tag == "nvpair" and element.get("id") in omitted:
            block = next(element.iterancestors())
            detach(element if len(block) > 1 else block)
    return Configuration(root, config.agents, config.parser)


def restore_secrets(new: Element, old: Element | None) -> None:
    """Replace the masked secrets in an edited object with the real values from its previous version.

    Secrets are matched by name, because XML ids do not survive editing the object as crm text. Raises HashellError if a
    masked secret matches no previous value, or several different ones.
    """
    former = [] if old is None else list(_iter_own(old))
    for element in _iter_own(new):
        for attribute, value in attributes(element):
            if HIDDEN not in value:
                continue
            wanted = (element.tag, element.get("name"), value)
            found = [each for each in former if (each.tag, each.get("name"), mask_attribute(each, attribute)) == wanted]
            if len({each.get(attribute) for each in found}) > 1:
                found = [each for each in found if _describe_scope(each) == _describe_scope(element)]
            if len({each.get(attribute) for each in found}) != 1:
                name = element.get("name", attribute)
                raise object_error(
                    f"{object_id(new)}: cannot determine which secret the placeholder {HIDDEN} stands for in {name}",
                    "enter the real value in place of the placeholder",
                )
            element.set(attribute, found[0].get(attribute, ""))


def _iter_own(element: Element) -> Iterator[Element]:
    """Yield a configuration object's XML element and its descendants, skipping member resources."""
    yield element
    for child in element.iterchildren(etree.Element):
        if child.tag not in RESOURCES:
            yield from child.iter(etree.Element)


def _describe_scope(pair: Element) -> list[str]:
    """Return a key that distinguishes an nvpair from others of the same name in one configuration object.

    It consists of the rules of the nvpair's set and the enclosing operation or alert recipient.
    """
    owners = pair.iterancestors("op", "recipient")
    return [
        *map(compute_signature, pair.iterfind("../rule")),
        *(mask_attribute(owner, name) for owner in owners for name in ("name", "interval", "value")),
    ]
