"""Checks for clones that are unsafe to run on several nodes at once, or that are interrupted on all of them."""

from __future__ import annotations

from collections.abc import Iterator

from lxml.etree import _Element as Element

from hashell.grammar.checks.start_order import ids_with_ancestors
from hashell.grammar.constraint_text.dependencies import Link, links_in
from hashell.grammar.diagnostics import CheckWarning, OneNodeOnly
from hashell.grammar.editable_cib import Cib
from hashell.lightclass import replace
from hashell.model.query import CibQuery
from hashell.model.values.scalars import boolean

_CLONES = ("clone", "master")
# Agent parameters which show that cloning is intended.
_CLONE_PARAMETERS = {
    "IPaddr2": ("clusterip_hash", "unique_clone_address", "lvs_support"),
    "IPaddr": (),
    "Filesystem": ("force_clones",),
}
# File systems that only one host may mount read-write.
_LOCAL = ("ext2", "ext3", "ext4", "xfs", "btrfs", "reiserfs", "jfs", "vfat")


class MissingInterleave(CheckWarning):
    """An ordered clone lacks `interleave`. That may be intended, so it does not fail a strict check."""


def check_unsafe_clones(config: Cib, elements: list[Element]) -> Iterator[OneNodeOnly]:
    """Yield an error for each cloned virtual IP or cloned local file system among the objects being validated."""
    asked = {each.get("id", "") for each in elements}
    for primitive in config.section("resources").iter("primitive"):
        clone = next(primitive.iterancestors(*_CLONES), None)
        if (
            clone is None
            or asked.isdisjoint(ids_with_ancestors(primitive))
            or config.query.meta(clone).get("clone-max") == "1"
        ):
            continue
        if harm := _describe_risk(config.query, primitive, clone):
            name = primitive.get("id", "")
            hint = f"remove {name} from {clone.get('id')}, then colocate and order it with the clone"
            yield OneNodeOnly(owner=clone.get("id", ""), message=harm, hint=hint)


def find_uninterleaved(cib: Element) -> Iterator[Link]:
    """Yield each mandatory order between two clones whose second one does not set `interleave`, with the clones' ids.

    An order after a promotion is left out, because every instance then depends on the one promoted instance.
    """
    query = CibQuery(cib)
    found = (each for each in cib.iterfind("configuration/resources/*") if each.tag in _CLONES)
    clones = [each for each in found if query.meta(each).get("clone-max") != "1"]
    holders = {part.get("id"): clone for clone in clones for part in clone.iter(*_CLONES, "group", "primitive")}
    for link in links_in(cib.findall("configuration")[0])[0] if len(clones) > 1 else ():
        first, then = holders.get(link.first), holders.get(link.then)
        if first is None or then is None or first is then or link.relation != "after":
            continue
        if link.firm and not link.promoted and query.meta(then).get("interleave") is None:
            yield replace(link, first=first.get("id", ""), then=then.get("id", ""))


def check_interleave(config: Cib, elements: list[Element]) -> Iterator[MissingInterleave]:
    """Warn about each of the ordered clones being validated that a failure on one node would interrupt everywhere."""
    asked = {each.get("id", "") for each in elements}
    for link in find_uninterleaved(config.root):
        if asked & {link.id, link.first, link.then}:
            command = f"resource meta {link.then} set interleave true"
            yield MissingInterleave(
                owner=link.id,
                message=f"a failure of {link.first} on one node interrupts {link.then} on every node",
                hint=f"run `{command}` if each instance needs only the local one, or else set it to false",
            )


def _describe_risk(query: CibQuery, primitive: Element, clone: Element) -> str:
    kind, given, name = query.agent(primitive).type, query.parameters(primitive), primitive.get("id")
    if kind not in _CLONE_PARAMETERS or any(
        boolean(given.get(each, "no")) is not False for each in _CLONE_PARAMETERS[kind]
    ):
        return ""
    if kind == "Filesystem":
        writes = given.get("fstype", "").lower() in _LOCAL and "ro" not in given.get("options", "").split(",")
        return f"{name} would be mounted on several nodes at once, which destroys its data" if writes else ""
    if query.meta(clone).flag("globally-unique") or given.get("nic", "").partition(":")[0] == "lo":
        return ""
    return f"the address of {name} would be on several nodes at once, and none would be reached reliably"
