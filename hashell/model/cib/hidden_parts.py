"""What ACLs have hidden from a reader of the CIB, so that no answer takes a hidden part for an absent one. No I/O.

A filtered CIB does not show where something was removed. The CIB manager therefore reports the kind of what it has
hidden, and the client notes that in the status section of its copy, which no commit sends back.
"""

from __future__ import annotations

from collections.abc import Iterable
from enum import IntEnum
from typing import ClassVar

from lxml import etree

from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.secrets import is_secret

_MARK = "acl-hides"
_STATE_NAMES = ("standby", "maintenance", "maintenance-mode")
#: Any other element that has only an id merely holds others.
_SETTINGS_WITHOUT_VALUE = ("group", "clone", "bundle", "obj_ref", "resource_ref")


class Hidden(IntEnum):
    """How much ACLs hide. Each level may include the lower ones."""

    NOTHING = 0
    SECRETS = 1  #: only passwords, ACLs and alerts, which decide neither a state nor a placement
    SETTINGS = 2  #: parts of the configuration, such as constraints or whole resources with their history
    STATE = 3  #: the state of the cluster, of a node or of a visible resource

    @classmethod
    def parse(cls, text: str | None) -> Hidden | None:
        """Return the level with this name, or None for any other text."""
        return cls.__members__.get((text or "").upper())


class AnswerHidden(Diagnostic):
    """An answer depends on a part of the CIB that the cluster's ACLs hide from this user."""

    code: ClassVar[str] = "H549"
    exit_code: ClassVar[ExitCode] = ExitCode.INSUFFICIENT_PRIV
    subject: str
    says = "{subject} is unknown: ACLs hide part of the cluster from you"
    helps = "ask an administrator for read access; `help Security` explains access control"


def classify_hidden(elements: Iterable[etree._Element], cib: etree._Element, visible: etree._Element) -> Hidden:
    """Return the level for the elements of `cib` that `visible` lacks, or has without their attributes."""
    known = {each.get("id") for each in visible.iterfind("configuration/resources//primitive")}
    # The history of bundles and guest nodes is stored under names that no primitive has.
    declared = {each.get("id") for each in cib.iterfind("configuration/resources//primitive")}
    level = Hidden.NOTHING
    for element in elements:
        lineage = {each.tag: each for each in (element, *element.iterancestors())}
        is_secret_pair = element.tag == "nvpair" and is_secret(element.get("name", ""))
        if is_secret_pair or "acls" in lineage or "alerts" in lineage:
            level = max(level, Hidden.SECRETS)
        elif "lrm_resource" in lineage:
            name = lineage["lrm_resource"].get("id", "").partition(":")[0]
            if name in known or name not in declared:
                return Hidden.STATE
            level = Hidden.SETTINGS
        elif element is cib or element.tag == "node" or "status" in lineage or element.get("name") in _STATE_NAMES:
            return Hidden.STATE
        elif element.tag in _SETTINGS_WITHOUT_VALUE or set(element.attrib) - {"id"}:
            level = Hidden.SETTINGS
    return level


def mark_hidden_parts(cib: etree._Element, level: Hidden) -> None:
    """Note in a filtered CIB how much it lacks."""
    if level:
        status = cib.find("status")
        (etree.SubElement(cib, "status") if status is None else status).set(_MARK, level.name.lower())


def read_hidden(cib: etree._Element) -> Hidden:
    """Return how much ACLs have hidden from a CIB."""
    status = cib.find("status")
    return Hidden.NOTHING if status is None else Hidden.parse(status.get(_MARK)) or Hidden.NOTHING


def require_visible(cib: etree._Element, subject: str, needed: Hidden = Hidden.STATE) -> None:
    """Raise HashellError if `subject`, such as `the state of web`, is unknown because ACLs hide the `needed` level."""
    if read_hidden(cib) >= needed:
        raise HashellError(AnswerHidden(subject=subject))


def level_of_value(name: str) -> Hidden:
    """Return the lowest level at which an attribute, parameter or property with this name may be hidden."""
    return Hidden.SECRETS if is_secret(name) else Hidden.SETTINGS


def describe_absence(cib: etree._Element) -> str:
    """Return the words for an object that a CIB lacks."""
    return "does not exist, or ACLs hide it from you" if read_hidden(cib) >= Hidden.SETTINGS else "does not exist"
