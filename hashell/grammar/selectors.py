"""Object selectors for `show`, `edit` and `save`: ids, globs, type:, tag:, related:, changed, and/or.

See docs/protocols/crm-language.md 5.2.
"""

from __future__ import annotations

import fnmatch

from lxml.etree import _Element as Element

from hashell.grammar.configuration import Configuration
from hashell.grammar.diagnostics import NoSuchObject
from hashell.grammar.editable_cib import object_error, object_id
from hashell.grammar.syntax_tree import CONTAINERS, KEYWORDS, REFERENCES, keyword_of
from hashell.model.cib.merge import are_elements_equal
from hashell.model.diagnostics import HashellError
from hashell.model.text.spelling import closest_match


def select(config: Configuration, specs: list[str], original: Configuration | None = None) -> list[Element] | None:
    """Return the objects that match the selectors, or None (meaning all) if none is given. Raises HashellError."""
    groups: list[list[list[Element]]] = []
    joined = False
    for spec in specs:
        if spec in ("and", "or"):
            joined = spec == "and"
            continue
        found = _match_selector(config, spec, original)
        if joined and groups:
            groups[-1].append(found)
        else:
            groups.append([found])
        joined = False
    if not groups:
        return None
    chosen: list[Element] = []
    for group in groups:
        for element in group[0]:
            if all(element in other for other in group[1:]) and element not in chosen:
                chosen.append(element)
    return chosen


def _match_selector(config: Configuration, spec: str, original: Configuration | None) -> list[Element]:
    objects = config.objects()
    kind, colon, value = spec.partition(":")
    if colon and kind == "type":
        keyword = KEYWORDS.get(value, value)
        if keyword not in KEYWORDS.values():
            hint = f"types: {' '.join(sorted(set(KEYWORDS.values())))}"
            raise object_error(f"'{value}' is not a type of object", hint)
        return [e for e in objects if keyword_of(e) == keyword]
    if colon and kind == "tag":
        members = [
            r.get("id")
            for t in config.configuration.findall("tags/tag")
            if t.get("id") == value
            for r in t.findall("obj_ref")
        ]
        return [e for e in objects if object_id(e) in members]
    if colon and kind == "related":
        return find_related_objects(config, value)
    if spec == "changed":
        return find_changed_objects(config, original) if original is not None else []
    if any(c in spec for c in "*?"):
        found = [e for e in objects if fnmatch.fnmatchcase(object_id(e), spec)]
        if not found:
            raise object_error(f"no object matches {spec}", "`show` lists all objects")
        return found
    if config.find(spec) is None and closest_match(spec, ["changed"], 0.8):
        raise HashellError(NoSuchObject(name=spec, near="changed"))
    return [config.get(spec)]


def find_related_objects(config: Configuration, name: str) -> list[Element]:
    """Return the named object, its parent resources, and the constraints and tags that refer to it.

    If no object has that name, return the primitives and templates whose agent name contains it.
    """
    objects = config.objects()
    target = config.find(name)
    if target is None:
        return [
            e
            for e in objects
            if e.tag in ("primitive", "template") and name.lower() in config.query.agent(e).spec.lower()
        ]
    chosen = [target, *target.iterancestors(*CONTAINERS)]
    for element in objects:
        names = [element.get(a) for a in REFERENCES] + [r.get("id") for r in element.iter("obj_ref")]
        names += config.query.set_members(element)
        if name in names and element not in chosen:
            chosen.append(element)
    return chosen


def changed_statements(config: Configuration, original: Configuration) -> list[str]:
    """Return the names of the objects that were added, removed or modified between two configurations.

    A group does not count as modified when only a member's own definition changes.
    """
    names = [
        object_id(element)
        for element in [*find_changed_objects(config, original), *find_changed_objects(original, config)]
    ]
    now, before = _render_statements(config, names), _render_statements(original, names)
    return [name for name in dict.fromkeys(names) if now.get(name) != before.get(name)]


def _render_statements(config: Configuration, names: list[str]) -> dict[str, str]:
    objects, style = config.by_name(), config.style(reveal=True)
    return {name: config.text_of(objects[name], style) for name in names if name in objects}


def find_changed_objects(config: Configuration, original: Configuration) -> list[Element]:
    """Return the objects of an edited configuration that are new or differ from the original configuration."""
    before = original.by_name()
    return [element for element in config.objects() if not are_elements_equal(before.get(object_id(element)), element)]


def find_indirectly_affected(config: Configuration, original: Configuration) -> list[Element]:
    """Return the unchanged resources whose group, clone, bundle, constraint or operation defaults changed."""
    names: dict[str, None] = {}
    for element in find_changed_objects(original, config):
        names |= dict.fromkeys(object_id(each) for each in element.iter("primitive", "group"))
        names |= dict.fromkeys(element.get(name, "") for name in REFERENCES)
        names |= dict.fromkeys(original.query.set_members(element))
    if not are_elements_equal(original.configuration.find("op_defaults"), config.configuration.find("op_defaults")):
        names |= dict.fromkeys(map(object_id, config.query.primitives()))
    if not names:
        return []
    before, now = original.by_name(), config.by_name()
    return [now[name] for name in names if name and name in now and are_elements_equal(before.get(name), now[name])]
