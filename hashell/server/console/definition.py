"""The JSON data for a resource's details: its description, parameters, operations, meta attributes and constraints."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from lxml.etree import _Element as Element

from hashell.grammar.constraint_text.descriptions import sentence
from hashell.grammar.edit.constraint_references import list_references
from hashell.grammar.syntax_tree import CONSTRAINTS, RESOURCES, attributes
from hashell.model.query import CibQuery
from hashell.model.query.attributes import Attributes
from hashell.model.secrets import mask_attribute, redact_configuration, redact_value


def build_definitions(cib: Element, name: str) -> dict[str, Any]:
    """Describe a resource's configuration with secrets masked. The lists are empty if the CIB has no such resource.

    A clone or bundle is followed by its members, because they have no details of their own.
    """
    query = CibQuery(cib)
    resources = (each for section in cib.iterfind("configuration/resources") for each in section.iter(*RESOURCES))
    found = next((each for each in resources if each.get("id") == name), None)
    elements = [] if found is None else [found] if found.tag == "group" else list(found.iter(*RESOURCES))
    names = {element.get("id") for element in elements}
    constraints = [
        {"id": each.get("id", ""), "text": redact_configuration(sentence(each))}
        for each in cib.iterfind("configuration/constraints/*")
        if each.tag in CONSTRAINTS and names.intersection(list_references(each))
    ]
    return {"definitions": [_describe(query, element) for element in elements], "constraints": constraints}


def _describe(query: CibQuery, resource: Element) -> dict[str, Any]:
    is_primitive = resource.tag == "primitive"
    return {
        "id": resource.get("id", ""),
        "agent": query.agent(resource).spec if is_primitive else "",
        "description": redact_configuration(resource.get("description", "")),
        "parameters": list(_list_values(query.parameters(resource), resource)),
        "operations": [_describe_operation(operation) for operation in query.operations(resource)],
        "meta": list(_list_values(query.attributes(resource, "meta_attributes"), resource)),
    }


def _list_values(values: Attributes, resource: Element) -> Iterator[dict[str, str]]:
    """Yield every value that can take effect: those under rules, up to the first unconditional one."""
    for name in values:
        for setting in values.settings(name):
            origin = "" if setting.owner is resource else f"from {setting.owner.get('id')}"
            yield {
                "name": name,
                "value": redact_value(name, setting.value),
                "note": ", ".join(filter(None, ("if its rule applies" if setting.conditional else "", origin))),
            }
            if not setting.conditional:
                break


def _describe_operation(operation: Element) -> dict[str, str]:
    options = [
        f"{key}={mask_attribute(operation, key)}" for key, _ in attributes(operation) if key not in ("id", "name")
    ]
    options += [f"{pair.get('name')}={mask_attribute(pair)}" for pair in operation.iterfind("*/nvpair[@name]")]
    return {"name": operation.get("name", ""), "value": " ".join(options), "note": ""}
