"""Warns about `id-ref` attributes that the scheduler ignores (docs/protocols/scheduler-model.md 2.6).

Like Pacemaker 3.0, the scheduler makes a separate copy of a resource's XML if the resource uses a template or is inside
a clone or bundle. It resolves references only within that copy. An `id-ref` to an attribute set, nvpair or rule
elsewhere in the CIB therefore has no effect.
"""

from __future__ import annotations

from collections.abc import Iterator

from lxml.etree import _Element as Element

from hashell.grammar.diagnostics import CheckWarning
from hashell.grammar.editable_cib import Cib, object_id

_REFERRING = ("instance_attributes", "meta_attributes", "utilization", "nvpair", "rule")


def find_ignored_references(cib: Cib, elements: list[Element]) -> Iterator[CheckWarning]:
    """Yield a warning for each `id-ref` in these objects or their members that the scheduler would ignore."""
    found = (each for element in elements for each in element.iter(*_REFERRING) if each.get("id-ref"))
    for reference in dict.fromkeys(found):
        resource = next(reference.iterancestors("primitive", "template", "group"), None)
        target = cib.query.resolve(reference)
        if resource is None or target is None:
            continue
        copied = _find_id_ref_scope(cib, resource)
        if copied and copied.isdisjoint(target.iterancestors()):
            yield CheckWarning(
                owner=object_id(resource),
                message=f"the scheduler ignores the reference to {reference.get('id-ref')}: id-ref does not work in "
                "templates, resources that use one, or members of clones and bundles",
                hint="write the values out in the resource or in its rsc_template",
            )


def _find_id_ref_scope(cib: Cib, resource: Element) -> set[Element]:
    """Return the XML subtrees to which the scheduler limits its lookup of a resource's `id-ref` targets.

    An empty set means that the whole CIB is searched. The lookup is limited for templates, for resources that use one,
    and for members of clones and bundles.
    """
    if resource.tag == "template":
        return {resource}
    if (template := cib.query.template(resource)) is not None:
        return {resource, template}
    clones = resource.iterancestors("clone", "master", "bundle")
    return {child for clone in clones for child in clone.iterchildren("primitive", "group")}
