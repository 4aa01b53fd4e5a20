"""A cache of CIB operations, so that a change to equal CIBs is computed once for all simulated managers.

Managers with equal CIBs share one document, so it is never changed in place.
"""

from __future__ import annotations

from collections import OrderedDict
from dataclasses import replace
from typing import TypeVar

from lxml import etree

from hashell.model.cib.document import CallOption, copy_tree
from hashell.model.cib_requests.processing import CibOutcome, CibRequest, RequestContext
from hashell.model.cib_requests.status_updates import execute_request
from hashell.stack.cib.ticket_records import read_states

_KEPT = 200  #: documents and changes; managers are never so far apart
#: The operations that the primary executes like any other manager. Only patches differ, and no transaction has one.
_ALIKE = ("cib_modify", "cib_delete", "cib_create", "cib_replace", "cib_commit_transact")

Key = TypeVar("Key")
Value = TypeVar("Value")


class CibCache:
    """Provides `carry_out` for `CibCore`. `message` is the number of the message being processed."""

    def __init__(self) -> None:
        self.message = 0
        self._documents: OrderedDict[bytes, etree._Element] = OrderedDict()
        self._changes: OrderedDict[tuple[object, ...], tuple[etree._Element, CibOutcome]] = OrderedDict()

    def common(self, document: etree._Element) -> etree._Element:
        """Return the shared document that equals this one."""
        text = etree.tostring(document)
        if text not in self._documents:
            _keep(self._documents, text, document)
        return self._documents[text]

    def carry_out(self, cib: etree._Element, request: CibRequest, around: RequestContext) -> CibOutcome:
        """Return the outcome of a request, without modifying `cib`."""
        primary = around.primary and request.op not in _ALIKE
        # Each manager writes its own tickets into a copy that it adopts.
        tickets = str(read_states(request.data)) if request.is_update and request.data is not None else ""
        key = (id(cib), self.message, primary, around.with_digest, around.behind, tickets)
        if key not in self._changes:
            outcome = execute_request(copy_tree(cib), request, around)
            changed = outcome.patch is not None and not outcome.rc and not request.options & CallOption.DRYRUN
            document = self.common(outcome.document) if changed else cib
            _keep(self._changes, key, (cib, replace(outcome, document=document)))
        outcome = self._changes[key][1]
        return replace(outcome, output=_copy(outcome.output), patch=_copy(outcome.patch))


def _copy(element: etree._Element | None) -> etree._Element | None:
    return copy_tree(element) if element is not None else None


def _keep(known: OrderedDict[Key, Value], key: Key, value: Value) -> None:
    known[key] = value
    if len(known) > _KEPT:
        known.popitem(last=False)
