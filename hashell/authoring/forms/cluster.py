"""Forms for cluster options, resource and operation defaults, nodes, tags and the fencing topology."""

from __future__ import annotations

from collections.abc import Iterator

from lxml import etree
from lxml.etree import _Element as Element

from hashell.authoring.forms.bindings import Attribute, Pair, References
from hashell.authoring.forms.element_form import ElementForm, Slot, description_slot, free_id, id_slot
from hashell.authoring.forms.field import Choice, Field
from hashell.authoring.forms.option_fields import FLAGS, option_field, pairs_slot
from hashell.grammar.configuration import Configuration
from hashell.grammar.editable_cib import object_id
from hashell.grammar.syntax_tree import DEFAULT_SET_IDS, SECTIONS, keyword_of
from hashell.lightclass import dataclass
from hashell.model.options.cluster import PROPERTIES, SET_BY_CLUSTER, ignores_newer_names, newer_name
from hashell.model.options.resources import CLONE_OPTIONS, OPERATION_OPTIONS, RESOURCE_OPTIONS
from hashell.model.query.fencing import find_fence_devices
from hashell.model.values.scalars import integer

_FIRST = {
    "property": (
        "stonith-enabled",
        "no-quorum-policy",
        "maintenance-mode",
        "stonith-timeout",
        "stonith-watchdog-timeout",
        "fencing-lease",
        "placement-strategy",
    ),
    "rsc_defaults": ("resource-stickiness", "migration-threshold", "failure-timeout"),
    "op_defaults": ("timeout", "on-fail", "record-pending"),
}
_ABOUT = {
    "property": "options of the whole cluster",
    "rsc_defaults": "defaults for resources that do not set their own value",
    "op_defaults": "defaults for operations that do not set their own value",
}


def options_form(config: Configuration, element: Element) -> ElementForm:
    """Return the form for a set of cluster options or defaults."""
    keyword = keyword_of(element)
    slots = list(_option_slots(config, element, keyword))
    return ElementForm(config, element, keyword, slots, title=_title(element, keyword), about=_ABOUT[keyword])


def new_options_form(config: Configuration, keyword: str) -> ElementForm:
    """Return the form for editing cluster properties, resource defaults or operation defaults.

    It edits an existing attribute set, preferably the one with the standard id, or else creates that set.
    """
    tag, section = SECTIONS[keyword]
    ident = DEFAULT_SET_IDS[keyword]
    held = config.configuration.findall(f"{section}/{tag}")
    if held:
        return options_form(config, next((one for one in held if one.get("id") == ident), held[-1]))
    element = etree.Element(tag, id=ident)
    slots = list(_option_slots(config, element, keyword))
    return ElementForm(config, element, keyword, slots, title=_title(element, keyword), about=_ABOUT[keyword])


def _title(element: Element, keyword: str) -> str:
    """Return the title of an options form, such as `property`, plus the attribute set's id if non-standard."""
    ident = element.get("id", "")
    return keyword if ident == DEFAULT_SET_IDS[keyword] else f"{keyword} {ident}"


def _option_slots(config: Configuration, element: Element, keyword: str) -> Iterator[Slot]:
    tag = element.tag
    known = {
        "property": tuple(PROPERTIES.values()),
        "rsc_defaults": (*RESOURCE_OPTIONS, *CLONE_OPTIONS),
        "op_defaults": OPERATION_OPTIONS,
    }[keyword]
    given = [pair.get("name", "") for pair in element.findall("nvpair") if pair.get("value") is not None]
    names: list[str] = []
    prefers_older = ignores_newer_names(config.query.option("dc-version"))
    for option in sorted(known, key=lambda o: o.name not in _FIRST[keyword]):
        newer = newer_name(option.name) if keyword == "property" else option.name
        names += [option.name, newer]
        if option.name not in SET_BY_CLUSTER:
            first = option.name in _FIRST[keyword] or option.name in given or newer in given
            in_effect = newer if newer in given and not prefers_older else option.name
            yield Slot(option_field(option, "params", first=first), Pair(tag, in_effect, (option.name, newer)))
    for name in given:
        if name not in names and name not in SET_BY_CLUSTER:
            yield Slot(Field(name, "an unknown option"), Pair(tag, name))


# -- nodes -------------------------------------------------------------------------------------------------------

_NODE = {
    "standby": ("on: the node runs no resources until this is turned off", (Choice("on"), Choice("off"))),
    "maintenance": ("whether the cluster stops managing the node's resources", FLAGS),
}
_ATTRIBUTE: tuple[str, tuple[Choice, ...]] = ("a node attribute, for use in rules", ())
_NEW_NODE = Slot(
    Field("id", "the host name, as printed by `uname -n`", "", kind="id", required=True), Attribute("uname")
)


def node_form(config: Configuration, name: str = "") -> ElementForm:
    """Return the form for a node's attributes and utilization, or for a new node. Raises HashellError if unknown."""
    element = config.node(name) if name else etree.Element("node")
    attributes, utilization = "instance_attributes", "utilization"
    held = {p.get("name", ""): p for p in element.findall(f"{attributes}/nvpair") if p.get("value") is not None}
    named = [*_NODE, *(one for one in held if one and one not in _NODE)]
    slots = [] if name else [_NEW_NODE]
    for one in named:
        about, choices = _NODE.get(one, _ATTRIBUTE)
        kind = "boolean" if one in _NODE else "string"
        slots.append(Slot(Field(one, about, "attributes", kind=kind, choices=choices), Pair(attributes, one)))
    slots += [
        pairs_slot(
            "new", "more attributes, for use in rules: rack=3 site=north", "attributes", attributes, named, first=True
        ),
        pairs_slot(
            "capacity", "utilization that it provides: cpu=8 memory=32000", "utilization", utilization, first=True
        ),
        description_slot(),
    ]
    title = f"node {name}" if name else "new: node"
    return ElementForm(config, element, "node", slots, title=title, about="its attributes and its capacity")


# -- tags --------------------------------------------------------------------------------------------------------


def tag_form(config: Configuration, element: Element | None = None) -> ElementForm:
    """Return the form for an existing or new tag."""
    made = etree.Element("tag", id="") if element is None else element
    others = [Choice(object_id(e), keyword_of(e)) for e in config.objects() if e.tag not in ("tag", "node")]
    members = Field("members", "the tagged objects", "", kind="resources", required=True, choices=tuple(others))
    slots = [id_slot("" if element is not None else free_id(config, "my-tag")), Slot(members, References("obj_ref"))]
    title = object_id(made) or "new: tag"
    return ElementForm(
        config,
        made,
        "tag",
        slots,
        title=title,
        about="one name for several objects, for use in commands and constraints",
    )


# -- fencing topology --------------------------------------------------------------------------------------------


@dataclass(frozen=True)
class Levels:
    """A field binding for one target's fencing levels. Spaces separate levels, and commas join devices in a level."""

    target: tuple[tuple[str, str], ...]

    def read(self, element: Element) -> str:
        levels = sorted(self._levels(element), key=lambda level: integer(level.get("index")))
        return " ".join(level.get("devices", "") for level in levels)

    def write(self, element: Element, value: str) -> None:
        for level in self._levels(element):
            element.remove(level)
        for index, devices in enumerate(value.split(), 1):
            etree.SubElement(element, "fencing-level", {**dict(self.target), "index": str(index), "devices": devices})

    def _levels(self, element: Element) -> list[Element]:
        return [level for level in element.findall("fencing-level") if _target(level) == self.target]


_TARGETS = ("target", "target-pattern", "target-attribute", "target-value")


def _target(level: Element) -> tuple[tuple[str, str], ...]:
    return tuple((name, level.get(name, "")) for name in _TARGETS if level.get(name) is not None)


def topology_form(config: Configuration) -> ElementForm:
    """Return the fencing topology form, with a field for each node and for each other configured target."""
    found = config.find("fencing_topology")
    element = etree.Element("fencing-topology") if found is None else found
    alone = [(("target", name),) for name in config.node_names()]
    targets = dict.fromkeys([*alone, *map(_target, element.findall("fencing-level"))])
    devices = tuple(Choice(device.id, device.agent) for device in find_fence_devices(config.query))
    slots = [Slot(_levels_field(target, devices), Levels(target)) for target in targets]
    about = "which devices fence a node, and in which order: power-1 disk tries the disk when power-1 fails"
    return ElementForm(config, element, "fencing_topology", slots, title="order of fencing devices", about=about)


def _levels_field(target: tuple[tuple[str, str], ...], devices: tuple[Choice, ...]) -> Field:
    name = "=".join(value for _, value in target) or "every node"
    about = "devices in their order; those joined by a comma act together"
    return Field(name, about, "levels", kind="levels", choices=devices)
