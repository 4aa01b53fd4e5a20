"""The form for an alert, a program that the nodes run on cluster events."""

from __future__ import annotations

from collections.abc import Iterator

from lxml import etree
from lxml.etree import _Element as Element

from hashell.authoring.forms.bindings import Attribute, OtherPairs, Pair, find_child
from hashell.authoring.forms.element_form import ElementForm, Slot, description_slot, free_id, id_slot
from hashell.authoring.forms.field import Choice, Field
from hashell.grammar.configuration import Configuration
from hashell.grammar.editable_cib import object_id
from hashell.lightclass import dataclass
from hashell.model.cib.alerts import TIMEOUT_MS, TIMESTAMP
from hashell.model.values.durations import readable_interval

_EVENTS = (
    Choice("nodes", "a node joins or leaves"),
    Choice("fencing", "a node is fenced"),
    Choice("resources", "an operation of a resource ends"),
    Choice("attributes", "an attribute of a node changes"),
)


@dataclass(frozen=True)
class Selection:
    """Binds a form field to the event types in an alert's `<select>` element.

    Event types that stay selected keep their child elements.
    """

    def read(self, element: Element) -> str:
        found = element.find("select")
        return " ".join(kind.tag.removeprefix("select_") for kind in (found if found is not None else ()))

    def write(self, element: Element, value: str) -> None:
        found = element.find("select")
        held = {} if found is None else {str(kind.tag): kind for kind in found}
        if found is not None:
            element.remove(found)
        if value:
            made = etree.Element("select")
            for kind in value.lower().split():
                made.append(held.get(f"select_{kind}", etree.Element(f"select_{kind}")))
            element.insert(0, made)


@dataclass(frozen=True)
class Recipient:
    """Binds a form field to one recipient of an alert.

    ident: the recipient's id, or "" to add a new recipient.
    """

    ident: str = ""

    def read(self, element: Element) -> str:
        found = find_child(element, "recipient", self.ident)
        return found.get("value", "") if found is not None else ""

    def write(self, element: Element, value: str) -> None:
        found = find_child(element, "recipient", self.ident)
        if found is not None and not value:
            element.remove(found)
        elif found is not None:
            found.set("value", value)
        elif value:
            number = len(element.findall("recipient")) + 1
            etree.SubElement(element, "recipient", id=f"{element.get('id')}-recipient-{number}", value=value)


def alert_form(config: Configuration, element: Element | None = None) -> ElementForm:
    """Return the form for an existing or new alert."""
    made = etree.Element("alert", id="") if element is None else element
    slots = [
        id_slot("" if element is not None else free_id(config, "my-alert")),
        Slot(
            Field("path", "the program, which must exist on every node", "", kind="path", required=True),
            Attribute("path"),
        ),
        *_recipients(made),
        Slot(_events(), Selection()),
        Slot(_timeout(), Pair("meta_attributes", "timeout")),
        Slot(
            Field("timestamp-format", "format of the event's time", "meta", default=TIMESTAMP, first=False),
            Pair("meta_attributes", "timestamp-format"),
        ),
        Slot(
            Field("settings", "environment variables: name=value", "attributes", kind="pairs", first=False),
            OtherPairs("instance_attributes"),
        ),
        description_slot(),
    ]
    about = "a program that each node runs on cluster events"
    return ElementForm(config, made, "alert", slots, title=object_id(made) or "new: alert", about=about)


def _recipients(element: Element) -> Iterator[Slot]:
    there = [one.get("id", "") for one in element.findall("recipient")]
    for number, ident in enumerate([*there, ""], 1):
        about = "passed to the program, such as a mail address or a file" if number == 1 else "an additional recipient"
        yield Slot(Field(f"recipient {number}" if there else "recipient", about, ""), Recipient(ident))


def _events() -> Field:
    about = "event types to report; default: nodes, fencing, resources"
    return Field("events", about, "", kind="resources", choices=_EVENTS)


def _timeout() -> Field:
    about = "how long the program may run before it is killed"
    return Field("timeout", about, "meta", kind="timeout", default=readable_interval(TIMEOUT_MS), first=False)
