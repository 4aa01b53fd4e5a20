"""What the record of a live migration knows about the guest's arrival.

A hypervisor holds a paused copy on the target from the beginning of a migration, and agents report that copy as
running. If the source is lost, a probe therefore proves nothing. Fencing also erases the source's history, so the DC
keeps what that history showed in the target's `<possibly_active>`.
"""

from __future__ import annotations

from enum import StrEnum
from typing import Final

from lxml import etree

from hashell.model.fencing_lease_policy.unclean_nodes import is_member
from hashell.model.operation.history import needs_cleanup, was_active
from hashell.model.result_codes import ExecStatus
from hashell.model.text.xml_format import xpath_literal
from hashell.model.values.scalars import integer_of

#: The attributes that only the record of a migration has.
SOURCE: Final = "source"
SOURCE_BOOT: Final = "source-boot"
OUTCOME: Final = "outcome"


class Outcome(StrEnum):
    OPEN = ""  #: a probe decides, once the source can no longer deliver the guest
    ARRIVED = "arrived"
    INTERRUPTED = "interrupted"  #: the source was lost before it reported a successful `migrate_to`


def judge_outcome(record: etree._Element) -> Outcome:
    """Return the outcome of the migration that a `<possibly_active>` stands for, from the record and both histories."""
    target, source = record.getparent(), record.get(SOURCE)
    if target is None or not source:
        return Outcome.OPEN
    history = f"lrm/lrm_resources/lrm_resource[@id={xpath_literal(record.get('id', ''))}]"
    origin = target.find(f"../node_state[@uname={xpath_literal(source)}]")
    departures = origin.findall(history) if origin is not None else []
    has_left = any(_has_left_for(each, target.get("uname", "")) for each in departures)
    if has_left or record.get(OUTCOME) == Outcome.ARRIVED or any(map(was_active, target.iterfind(history))):
        return Outcome.ARRIVED
    if origin is None or not is_member(origin) or record.get(OUTCOME) == Outcome.INTERRUPTED:
        return Outcome.INTERRUPTED
    return Outcome.OPEN


def _has_left_for(history: etree._Element, target: str) -> bool:
    """Return whether an `<lrm_resource>` ends with a successful `migrate_to` to a node, apart from stops."""
    entries = [entry for entry in history if not integer_of(entry, "interval") and entry.get("operation") != "stop"]
    if not entries or any(integer_of(entry, "op-status") == ExecStatus.PENDING for entry in entries):
        return False
    last = max(entries, key=lambda entry: integer_of(entry, "call-id"))
    return (last.get("operation"), last.get("migrate_target")) == ("migrate_to", target) and not needs_cleanup(last)
