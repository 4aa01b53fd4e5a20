"""Keeps the records about data when a client replaces, erases or deletes a part of the CIB that holds them. No I/O.

An export names the nodes that had the current data when it was saved, so `cibadmin --replace` could get an outdated
replica promoted. The client's node therefore executes such a request on a copy, merges the present records into the
result, and broadcasts the difference as a patch, which Pacemaker and older releases apply in the same way.

The patch applies only to the version that it was made for. Otherwise it could undo a record that another node has
written meanwhile. If another change comes first, the client's node makes a new patch.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass

from lxml import etree

from hashell.grammar.record_merge import restore_property
from hashell.grammar.record_requests import is_futile, may_overwrite_records, merge_into_result
from hashell.model.cib import patchset
from hashell.model.cib.document import CallOption, Rc, attributes, copy_tree, shallow_copy
from hashell.model.cib.version import CibVersion
from hashell.model.cib_requests.processing import CibRequest, RequestContext, perform
from hashell.stack.cib import admin_epoch
from hashell.stack.cib.clients import Clients, read_options
from hashell.stack.cib.durability import Durability
from hashell.stack.cib.local_cib import LocalCib
from hashell.stack.cib.pacemaker_copies import PacemakerCopies
from hashell.stack.effects import Effect, LogLine
from hashell.stack.wire.crmd.client_names import CONTROLLER_NAMES

#: The controller maintains records, and hashell's front ends have merged them already.
_EXEMPT_CLIENTS = (*CONTROLLER_NAMES, "pacemaker-attrd", "hashell")
#: The DC restores these properties after a replacement, but not after a patch.
_DC_PROPERTIES = ("cluster-name", "cluster-infrastructure")
#: The attributes of `<cib>` that the daemons maintain.
_ROOT_STATE = ("num_updates", "crm_feature_set", "dc-uuid", "have-quorum", "cib-last-written", "update-")
_NUMBER = "cib_merge_number"
#: How many patches are sent for one request before it fails as outdated.
_TRIES = 50


@dataclass(slots=True)
class _Conversion:
    """A client's request, and the changes that it makes to the configuration of the CIB version `base`."""

    request: etree._Element
    base: CibVersion
    changes: Sequence[etree._Element]
    root_attributes: dict[str, str]
    tries: int

    def is_valid_for(self, cib: etree._Element) -> bool:
        """Return whether the changes still apply, because only the status has changed and they do not concern it."""
        has_status = any(change.get("path", "").startswith("/cib/status") for change in self.changes)
        return CibVersion.of(cib)[:2] == self.base[:2] and not has_status


class RecordGuard:
    """Broadcasts requests as patches that keep the data records. `groups(user)` returns a user's UNIX groups."""

    def __init__(
        self,
        cib: LocalCib,
        clients: Clients,
        durability: Durability,
        copies: PacemakerCopies,
        groups: Callable[[str], tuple[str, ...]],
    ) -> None:
        self._cib = cib
        self._clients = clients
        self._durability = durability
        self._copies = copies
        self._groups = groups
        self._number = 0
        self._sent: dict[str, _Conversion] = {}  #: by number, until the patch is delivered

    def applies_to(self, request: CibRequest) -> bool:
        """Return whether a local client's request must go through `send`."""
        is_exempt = self._cib.status or request.client in _EXEMPT_CLIENTS
        return not is_exempt and may_overwrite_records(self._cib.document, request)

    def send(self, element: etree._Element, tries: int = _TRIES) -> list[Effect]:
        """Broadcast the patch for a local client's request, or answer the client if there is nothing to change."""
        cib = self._cib.document
        admin_epoch.update_saved_term(element, CibVersion.of(cib), self._durability.user_admin_epoch)
        request = CibRequest.of(element)
        outcome = perform(cib, request, RequestContext(primary=True, groups=self._groups))
        if outcome.rc or outcome.document is cib:
            return self._clients.answer(element, outcome.rc, outcome.output)
        merged = merge_into_result(cib, request, outcome.document)
        is_replacement = request.op in ("cib_replace", "cib_erase")
        if is_replacement:
            for name in _DC_PROPERTIES:
                if merged.root.find(f"configuration/crm_config/*/nvpair[@name='{name}']") is None:
                    restore_property(name, cib, merged.root)
        # A saved status is outdated too, and no patch makes the nodes report theirs again.
        sections = ("configuration",) if is_replacement else ("configuration", "status")
        changes = _compare_sections(cib, merged.root, sections)
        root_attributes = _read_settings(merged.root)
        root_attributes["epoch"] = str(max(CibVersion.of(cib).epoch, CibVersion.of(merged.root).epoch - 1))
        differing = ", ".join(str(record) for record in (*merged.kept, *merged.ignored))
        text = f"{request.op} of {request.client} does not change the records about data that it does not name"
        effects: list[Effect] = [LogLine("notice", f"{text}: {differing}")] if differing else []
        if changes or root_attributes != _read_settings(cib):
            return effects + self._send_patch(_Conversion(element, CibVersion.of(cib), changes, root_attributes, tries))
        return effects + self._clients.answer(element, Rc.EPERM if is_futile(cib, request, merged) else Rc.OK, None)

    def handle_delivery(self, message: etree._Element) -> list[Effect] | None:
        """Send a new patch if this node's `message` is a patch that came too late. Otherwise return None."""
        conversion, cib = self._sent.pop(message.get(_NUMBER, ""), None), self._cib.document
        patch = message.find("cib_calldata/diff")
        if conversion is None or patch is None or patchset.check_version(cib, patch) != Rc.OLD_DATA:
            return None
        conversion.tries -= 1
        if not conversion.tries:
            return None
        if conversion.is_valid_for(cib):
            return self._send_patch(conversion)
        return self.send(conversion.request, conversion.tries)

    def _send_patch(self, conversion: _Conversion) -> list[Effect]:
        cib, message = self._cib.document, shallow_copy(conversion.request)
        changes = [copy_tree(change) for change in conversion.changes]
        root = shallow_copy(cib)
        if conversion.root_attributes != _read_settings(cib):
            for name in _read_settings(cib).keys() - conversion.root_attributes.keys():
                del root.attrib[name]
            root.attrib.update(list(conversion.root_attributes.items()))
            changes = patchset.refresh_root(cib, root, changes)
        # Only the header has the next version, because an ACL may forbid the user to change the root.
        root.set("epoch", str(CibVersion.of(root).epoch + 1))
        root.set("num_updates", "0")
        etree.SubElement(message, "cib_calldata").append(patchset.assemble(attributes(cib), root, changes))
        for name in ("cib_section", "cib_host", "digest"):
            message.attrib.pop(name, "")
        self._number += 1
        self._sent[str(self._number)] = conversion
        kept_options = CallOption.SYNC_CALL | CallOption.DISCARD_REPLY | CallOption.NO_MTIME
        message.set("cib_op", "cib_apply_diff")
        message.set("cib_callopt", str(int(read_options(message) & kept_options)))
        message.set("cib_delegated_from", self._cib.node)
        message.set(_NUMBER, str(self._number))
        return self._copies.forward(message, None)


def _compare_sections(old: etree._Element, new: etree._Element, names: Sequence[str]) -> list[etree._Element]:
    """Return the patchset changes that give the named children of `old` the content that they have in `new`."""
    pairs = [(one, other) for name in names for one in old.iterfind(name) for other in new.iterfind(name)]
    changes, trial = patchset.changes_within(pairs), copy_tree(old)
    patchset.apply(trial, patchset.assemble(attributes(old), new, changes), check=False)
    if not patchset.changes_within([(one, other) for _, other in pairs for one in trial.iterfind(other.tag)]):
        return changes
    # A path cannot tell siblings without an id apart, such as two `<nvpair id-ref>`.
    deletions = [
        etree.Element("change", operation="delete", path=patchset.element_path(child))
        for one, _ in pairs
        for child in one
    ]
    return deletions + [patchset.build_create_change(child) for _, other in pairs for child in other]


def _read_settings(cib: etree._Element) -> dict[str, str]:
    """Return the attributes of `<cib>` that a user sets."""
    return {name: value for name, value in attributes(cib).items() if not name.startswith(_ROOT_STATE)}
