"""Name-value pairs of resources, nodes and operations, and the options of the cluster.

Ids are those that Pacemaker's own tools would give.
"""

from __future__ import annotations

from lxml import etree
from lxml.etree import _Element as Element

from hashell.grammar.edit.renamed_options import spread_value
from hashell.grammar.editable_cib import Cib, object_error
from hashell.grammar.syntax_tree import DEFAULT_SET_IDS
from hashell.model.options.cluster import NEWER_NAMES, is_renamed, list_names
from hashell.model.secrets import HIDDEN, is_mask, is_redacted_value, is_secret
from hashell.model.values.ids import sanitize_id
from hashell.model.values.scores import score, score_text
from hashell.model.workloads import profile_of


def find_pair(owner: Element, tag: str, name: str) -> Element | None:
    """Return an element's first nvpair with this name, or None.

    `tag` is the kind of attribute set to search, such as `meta_attributes`.
    """
    return next((pair for pair in owner.iterfind(f"{tag}/nvpair") if pair.get("name") == name), None)


def add_pair(cib: Cib, block: Element, name: str, value: str) -> None:
    ident = cib.ids().new(sanitize_id(f"{block.get('id')}-{name}"))
    etree.SubElement(block, "nvpair", id=ident, name=name, value=value)


def refuse_mask(name: str, value: str, stored: str | None = None) -> None:
    """Raise HashellError if a new value was copied from redacted output. `stored` is the value that it replaces."""
    hides_stored = stored not in (None, value) and is_secret(name) and is_mask(value)
    if is_redacted_value(value) or hides_stored:
        mask = value if hides_stored else HIDDEN
        raise object_error(
            f"cannot set {name} to {mask}, the placeholder for a redacted secret", "enter the real value"
        )


def set_pair(cib: Cib, owner: Element, set_id: str, name: str, value: str, *, tag: str, own_set: bool = False) -> None:
    """Set a name/value pair on a configuration object, updating the existing nvpair if there is one.

    A new nvpair goes into the object's first attribute set that has no rule. With `own_set`, that set must also have
    the id `set_id`, which matches the behaviour of crm_resource. If there is no suitable set, one is created with the
    id `set_id`. Raises HashellError if the value is a mask copied from redacted output.
    """
    pair = find_pair(owner, tag, name)
    refuse_mask(name, value, None if pair is None else pair.get("value"))
    sets = [block for block in owner.findall(tag) if block.get("id-ref") is None]
    if pair is not None:
        pair.set("value", value)
    else:
        plain = next((s for s in sets if s.find("rule") is None and (not own_set or s.get("id") == set_id)), None)
        block = plain if plain is not None else etree.SubElement(owner, tag, id=cib.ids().new(set_id))
        add_pair(cib, block, name, value)
    _enforce(cib, owner, set_id, name, value, tag)


def _enforce(cib: Cib, owner: Element, set_id: str, name: str, value: str, tag: str) -> None:
    """Make a newly set attribute value take effect if a higher-priority attribute set would override it.

    If the overriding nvpair belongs to the same object, it is updated too. If it comes from a template or an id-ref,
    other objects may share it. It is then left alone, and the object gets a new attribute set with a higher score.
    """
    winner = next(iter(cib.query.attributes(owner, tag).settings(name)), None)
    if winner is None or winner.conditional or winner.value == value:
        return
    if owner in winner.source.iterfind("../.."):
        winner.source.set("value", value)
        return
    highest = max(score(block.get("score")) for block in cib.query.children(winner.owner, tag))
    block = etree.Element(tag, id=cib.ids().new(set_id), score=score_text(highest + 1))
    owner.findall(tag)[-1].addnext(block)
    add_pair(cib, block, name, value)


def delete_pair(owner: Element, tag: str, name: str, *, keep: bool = False) -> bool:
    """Delete an object's nvpairs with this name, and return whether any existed.

    Attribute sets that become empty are removed unless `keep` is true.
    """
    found = [pair for pair in owner.findall(f"{tag}/nvpair") if pair.get("name") == name]
    for pair in found:
        block = pair.getparent()
        assert block is not None
        block.remove(pair)
        if not keep and not len(block):
            owner.remove(block)
    return bool(found)


def find_setting_owner(cib: Cib, resource: str, name: str, tag: str = "instance_attributes") -> str:
    """Return the resource that stores a parameter: the named one, but for a server's setting a clone's primitive.

    The primitive's own value would override that of the clone.
    """
    element = cib.resource(resource)
    for primitive in element.iterfind("primitive") if tag == "instance_attributes" else ():
        prefixes = profile_of(cib.query.agent(primitive)).open_prefixes
        is_new_setting = name.startswith(prefixes) and find_pair(element, tag, name) is None
        if is_new_setting or (prefixes and find_pair(primitive, tag, name) is not None):
            return primitive.get("id", "")
    return resource


def set_parameter(cib: Cib, resource: str, name: str, value: str, *, tag: str = "instance_attributes") -> None:
    """Set a parameter directly on a resource. Raises HashellError.

    `tag` can select meta or utilization attributes instead.
    """
    resource = find_setting_owner(cib, resource, name, tag)
    set_pair(cib, cib.resource(resource), f"{resource}-{tag}", name, value, tag=tag, own_set=True)


def delete_parameter(
    cib: Cib, resource: str, name: str, *, tag: str = "instance_attributes", keep: bool = True
) -> None:
    """Delete a resource parameter. As with Pacemaker's tools, an emptied set remains unless `keep` is false."""
    if not delete_pair(cib.resource(find_setting_owner(cib, resource, name, tag)), tag, name, keep=keep):
        raise object_error(f"{name} of {resource} is not set")


def set_option(cib: Cib, name: str, value: str) -> None:
    """Set a cluster property."""
    pair = cib.query.options(newer_names=True).source(NEWER_NAMES.get(name, name))
    if pair is not None:
        update_pair(cib, pair, value)
        return
    section = cib.section("crm_config")
    block = next((b for b in section.findall("cluster_property_set") if not b.get("id-ref")), None)
    if block is None:
        block = etree.SubElement(section, "cluster_property_set", id=DEFAULT_SET_IDS["property"])
    if is_renamed(name):
        set_renamed_option(cib, block, name, value)
    else:
        add_pair(cib, block, name, value)


def update_pair(cib: Cib, pair: Element, value: str) -> None:
    """Change the value of an nvpair. If it is a renamed cluster option, also change the value of its other name."""
    pair.set("value", value)
    block, name = next(pair.iterancestors()), pair.get("name", "")
    if block.tag != "cluster_property_set" or not is_renamed(name):
        return
    options = cib.query.options(newer_names=False)
    winners = [setting for each in list_names(name) for setting in options.settings(each)[:1]]
    in_effect = [setting.source for setting in winners if not setting.conditional]
    if len(in_effect) > 1 and pair in in_effect:
        for each in in_effect:
            each.set("value", value)
    else:
        set_renamed_option(cib, block, name, value)


def set_renamed_option(cib: Cib, block: Element, name: str, value: str) -> None:
    """Set a renamed cluster option in one set, under all names that it needs to take effect."""
    for needed in spread_value(cib.root, block, name, value):
        pair = block.find(f"nvpair[@name='{needed}']")
        if pair is None:
            add_pair(cib, block, needed, value)
        else:
            pair.set("value", value)
