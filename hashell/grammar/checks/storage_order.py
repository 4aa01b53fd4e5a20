"""Check that file systems, volume groups and other storage start before the resources that use them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from lxml.etree import _Element as Element

from hashell.grammar.checks.start_order import ids_with_ancestors, starts_before
from hashell.grammar.configuration import Configuration
from hashell.grammar.constraint_text.dependencies import links_in
from hashell.grammar.diagnostics import CheckWarning
from hashell.model.workloads import PROFILES

_MAPPED = "/dev/mapper/"
# Agent type -> (parameter that names the storage, templates of the paths that it provides). A resource depends on the
# storage if one of its parameters is such a path or lies below it.
_PROVIDED = {
    "Filesystem": ("directory", ("{}",)),
    "LVM": ("volgrpname", ("/dev/{}", f"{_MAPPED}{{}}-")),
    "LVM-activate": ("vgname", ("/dev/{}", f"{_MAPPED}{{}}-")),
    "Raid1": ("raiddev", ("{}",)),
    "iSCSITarget": ("iqn", ("{}",)),
    "mdraid": ("md_dev", ("{}",)),
    **{name: (profile.device[0], profile.device[1:]) for name, profile in PROFILES.items() if profile.device},
}


def check_storage_order(config: Configuration, elements: list[Element]) -> Iterator[CheckWarning]:
    """Warn about resources that are ordered to start before the storage that they use.

    A problem is reported only if it involves one of `elements`, the objects being validated.
    """
    primitives = list(config.section("resources").iter("primitive"))
    places = [(place, each) for each in primitives for place in _provided_paths(config, each)]
    often = Counter(place for place, _ in places)
    brought = {place: each for place, each in places if often[place] == 1}  # otherwise the provider is ambiguous
    if not brought:
        return
    links = [link for link in links_in(config.configuration)[0] if link.firm]
    names = {each.get("id", "") for each in elements}
    names |= {name for link in links if link.id in names for name in (link.first, link.then)}
    for needing in primitives:
        values = [(place, value) for value in _values(config, needing) for place in sorted(_path_prefixes(value))]
        needed = {brought[place]: value for place, value in values if place in brought}
        for provider, value in needed.items():
            is_asked = provider is not needing and (ids_with_ancestors(provider) | ids_with_ancestors(needing)) & names
            if is_asked and starts_before(needing, provider, links):
                yield _wrong_order_warning(needing, provider.get("id", ""), value)


def _wrong_order_warning(element: Element, provider: str, needed: str) -> CheckWarning:
    own, group = element.get("id", ""), element.getparent()
    hint = f"order {provider} first"
    if (
        group is not None
        and group.tag == "group"
        and any(each.get("id") == provider for each in group.iterfind("primitive"))
    ):
        hint = f"put {provider} before {own} in the group {group.get('id')}"
    return CheckWarning(
        owner=own,
        message=f"the resource starts before {provider}, which provides {needed}, so the start may fail",
        hint=hint,
    )


def _provided_paths(config: Configuration, element: Element) -> tuple[str, ...]:
    """Return the mount point, device paths or iSCSI target name that a storage resource makes available."""
    parameter, places = _PROVIDED.get(config.query.agent(element).type, ("", ()))
    value = config.query.parameters(element).get(parameter, "").rstrip("/") if parameter else ""
    mapped = value.replace("-", "--")  # LVM doubles the hyphens in device-mapper names
    return tuple(place.format(mapped if place.startswith(_MAPPED) else value) for place in places) if value else ()


def _values(config: Configuration, element: Element) -> Iterator[str]:
    """Yield the values of all parameters of a resource, including the agent's defaults."""
    given = config.query.parameters(element)
    yield from given.values()
    info = config.agents.info(*config.query.agent(element))
    for parameter in info.parameters.values() if info is not None else ():
        if parameter.name not in given:
            yield parameter.default


def _path_prefixes(value: str) -> set[str]:
    """Return a path and its parent directories, for finding the storage resource that the path depends on.

    For example, /srv/db also gives /srv. An LVM path such as /dev/mapper/vg-lv also gives /dev/mapper/vg-, which stands
    for the volume group.
    """
    parts = value.split("/")
    found = {value, *("/".join(parts[:n]) for n in range(2, len(parts)))}
    if value.startswith(_MAPPED) and (separator := value.replace("--", "__").find("-")) >= 0:
        found.add(value[: separator + 1])
    return found
