"""An address that has left the cluster while it ran: no stop takes it from under the filter, so a person does."""

from __future__ import annotations

from contextlib import closing, suppress
from pathlib import Path

from lxml import etree

from hashell.model.coverage.agents import ADDRESSES
from hashell.stack.lease.filter import Filter, key_of, own_folder


def is_configured(address: str, cib: Path) -> bool:
    """Whether a saved CIB has a parameter that names this floating address, however it is written. Raises OSError."""
    try:
        pairs = etree.parse(cib).iterfind("configuration/resources//nvpair") if cib.exists() else ()
    except etree.XMLSyntaxError:
        return True
    for pair in pairs:
        with suppress(ValueError):
            if pair.get("name") in ADDRESSES.values() and key_of(pair.get("value", "")) == key_of(address):
                return True
    return False


def forget(address: str, notes: Path) -> None:
    """This address is no floating one any more, and speaks like any other. Raises OSError."""
    (notes / address).unlink(missing_ok=True)
    if (found := Filter.find(own_folder())) is not None:
        with closing(found):
            if found.knows(address):
                found.drop_address(address)
