"""An address that has left the cluster while it ran: no stop takes it from under the filter, so a person does."""

from __future__ import annotations

import time
from contextlib import closing, suppress
from pathlib import Path

from lxml import etree

from hashell.model.coverage.agents import ADDRESSES
from hashell.stack.lease.filter import Filter, key_of, own_folder

_INSTANCES = 1024  #: of a clone whose instances have one address after the other, at most


class Kept(Exception):
    """The address stays under the filter; the text says why, and what helps."""


def forget(address: str, cib: Path, notes: Path) -> None:
    """From now on it speaks like any other, unless the cluster may have it elsewhere. Raises Kept and OSError."""
    if _is_configured(address, cib):
        raise Kept("a resource has it, and another machine may answer for it; delete that resource first")
    note, found = notes / address, Filter.find(own_folder())
    known = note.exists()
    if found is not None:
        with closing(found):
            if found.deadline <= time.clock_gettime_ns(time.CLOCK_BOOTTIME):
                raise Kept("this node is without the others, who may have it by now; bring it back to them first")
            if found.knows(address):
                known = True
                found.drop_address(address)
    if not known:
        raise Kept("the cluster has not started it on this machine; `hashell cluster health` names the silent ones")
    note.unlink(missing_ok=True)


def _is_configured(address: str, cib: Path) -> bool:
    """Whether a saved CIB has a parameter that names it, however that is written. Raises Kept and OSError."""
    try:
        pairs = etree.fromstring(cib.read_bytes()).findall("configuration//nvpair")  # a resource may refer to any set
    except (FileNotFoundError, etree.XMLSyntaxError):
        raise Kept(f"{cib} does not tell whether a resource has it; start the node first") from None
    for pair in (pair for pair in pairs if pair.get("name") in ADDRESSES.values()):
        counted = pair.find("../nvpair[@name='unique_clone_address']") is not None
        with suppress(ValueError):
            behind = int.from_bytes(key_of(address)) - int.from_bytes(key_of(pair.get("value", "")))
            if 0 <= behind < (_INSTANCES if counted else 1):
                return True
    return False
