"""Processing of a CIB request: run the operation on a copy, check and version the result, and build the patchset.

`perform` returns a new tree, so references to the old one stay valid. The steps follow docs/protocols/daemons.md 2.4;
the operations themselves are in `xml_operations`. Both the CIB manager and the shell's file mode use this module.
"""

from __future__ import annotations

import re
from collections.abc import Callable

from lxml import etree

from hashell.lightclass import dataclass, replace
from hashell.model.cib import acl, patchset
from hashell.model.cib.digest import digest_v2
from hashell.model.cib.document import CallOption, Rc, copy_tree, evaluate_xpath, strip_text
from hashell.model.cib.feature_set import NEWEST
from hashell.model.cib.hidden_parts import Hidden
from hashell.model.cib.limits import find_limit_violation, find_size_violation
from hashell.model.cib.version import COUNTERS, CibVersion, compare_feature_sets, counter
from hashell.model.cib_requests import xml_operations
from hashell.model.schema import is_valid, schema_rank, upgrade_target

_LONGEST_CLIENT_NAME = 255
_ATTRIBUTE_STEP = re.compile(r"(?:@|attribute::)[\w*-]+\s*\Z")


@dataclass(frozen=True, slots=True)
class OperationKind:
    """Flags that describe a type of CIB operation, such as whether it modifies the CIB or is privileged.

    See docs/protocols/daemons.md 2.2.
    """

    modifies: bool = False
    privileged: bool = False
    local: bool = False
    replaces: bool = False
    writes: bool = False
    transaction: bool = False


_MP = OperationKind(modifies=True, privileged=True)
_MPT = replace(_MP, transaction=True)
_P = OperationKind(privileged=True)

OPERATIONS: tuple[tuple[str, OperationKind], ...] = (
    ("cib_query", OperationKind()),
    ("ping", OperationKind()),
    ("noop", OperationKind()),
    ("cib_schemas", OperationKind(local=True)),
    ("cib_create", _MPT),
    ("cib_modify", _MPT),
    ("cib_delete", _MPT),
    ("cib_bump", _MPT),
    ("cib_delete_alt", _MP),
    ("cib_apply_diff", _MPT),
    ("cib_replace", replace(_MPT, replaces=True, writes=True)),
    ("cib_erase", replace(_MPT, replaces=True)),
    ("cib_upgrade", replace(_MPT, writes=True)),
    ("cib_commit_transact", replace(_MP, replaces=True, writes=True)),
    ("cib_master", replace(_MP, local=True)),
    ("cib_slave", replace(_P, local=True)),
    ("cib_ismaster", _P),
    ("cib_sync", _P),
    ("cib_sync_one", _P),
    ("cib_shutdown_req", _P),
)


def operation_kind(op: str) -> OperationKind | None:
    """Return the flags of a CIB operation type, such as whether it modifies the CIB, or None if it is unknown."""
    return next((kind for name, kind in OPERATIONS if name == op), None)


@dataclass(frozen=True, slots=True)
class CibRequest:
    """A parsed `<cib_command>`. `data` is its input element, if any."""

    op: str
    section: str | None = None
    options: CallOption = CallOption.NONE
    data: etree._Element | None = None
    user: str | None = None
    client: str | None = None  #: the name with which the client registered
    source: str | None = None  #: node the request came through
    is_update: bool = False  #: cib_update="true": leave the counters alone
    digest: str | None = None
    schema_max: str | None = None

    @classmethod
    def of(cls, element: etree._Element) -> CibRequest:
        """Parse the XML of a request to the CIB manager. An invalid `cib_callopt` counts as no options."""
        holder = element.find("cib_calldata")
        inputs = [child for child in holder if isinstance(child.tag, str)] if holder is not None else []
        return cls(
            op=element.get("cib_op", ""),
            section=element.get("cib_section"),
            options=CallOption(counter(element, "cib_callopt") & 0x7FFFFFFF),
            data=inputs[0] if inputs else None,
            user=element.get("cib_user"),
            client=element.get("cib_clientname", "")[:_LONGEST_CLIENT_NAME] or None,
            source=element.get("src"),
            is_update=element.get("cib_update") == "true",
            digest=element.get("digest"),
            schema_max=element.get("cib_schema_max"),
        )

    @property
    def is_full_replace(self) -> bool:
        """Whether the request replaces the entire CIB."""
        return self.op == "cib_replace" and self.data is not None and self.data.tag == "cib"

    @property
    def commands(self) -> list[etree._Element] | None:
        """The sub-request elements of a CIB transaction, or None if this is not a valid transaction request.

        Every child counts, whatever its tag.
        """
        data = self.data
        if self.op != "cib_commit_transact" or data is None or data.tag != "cib_transaction":
            return None
        return list(data.iterchildren(etree.Element))

    def part(self, command: etree._Element) -> CibRequest | None:
        """Parse one sub-request of a CIB transaction, or return None if transactions do not allow it.

        It inherits the client identity of this request.
        """
        part = CibRequest.of(command)
        kind = operation_kind(part.op)
        if kind is None or not kind.transaction or command.get("cib_host") is not None:
            return None
        return replace(part, user=self.user, source=self.source, client=self.client)

    def has_unsafe_xpath(self, cib: etree._Element) -> bool:
        """Return whether the request or a part of it uses XPath to delete or replace an attribute, or replace the root.

        Such a request must be refused before it is sent to the peers. Pacemaker before 3.0.1 and `perform` change the
        attribute's whole element, while later releases do not. Replacing the root crashes Pacemaker before 3.0.2.
        """
        if self.op not in ("cib_delete", "cib_replace") or not self.options & CallOption.XPATH:
            return any(part.has_unsafe_xpath(cib) for part in map(self.part, self.commands or ()) if part is not None)
        path = self.section or ""
        try:
            found = evaluate_xpath(cib, path)
        except ValueError:
            return False
        if self.op == "cib_replace" and (path.strip() == "/" or cib in found):
            return True
        # The text counts too, because the attribute may come to exist before the peers execute the request.
        return bool(_ATTRIBUTE_STEP.search(path)) or not all(map(etree.iselement, found))

    @property
    def has_digest_mismatch(self) -> bool:
        """Whether the request carries a whole CIB that does not match the accompanying digest."""
        data = self.data
        return bool(self.digest) and data is not None and data.tag == "cib" and digest_v2(data) != self.digest


@dataclass(frozen=True, slots=True)
class CibOutcome:
    """The result of a CIB request: its return code, the resulting CIB, and any output and patchset.

    `document` is the original CIB object if nothing changed. `reason` gives details of an error beyond its code.
    """

    rc: int
    document: etree._Element
    output: etree._Element | None = None
    patch: etree._Element | None = None
    config_changed: bool = False
    reason: str = ""
    hidden: Hidden | None = None  #: for a query to which ACLs apply, how much of the CIB they hide


@dataclass(frozen=True, slots=True)
class RequestContext:
    """The state of the CIB manager that request processing depends on."""

    now_text: str = ""  #: cib-last-written, in the form `Mon Nov 23 11:22:45 2026`
    primary: bool = False
    with_digest: bool = False  #: put a digest in the patchset
    groups: Callable[[str], tuple[str, ...]] = lambda user: ()  #: UNIX groups of a user, for ACLs
    behind: bool = False  # a newer CIB exists, so configuration changes must not increment the epoch


def perform_query(cib: etree._Element, request: CibRequest, around: RequestContext) -> CibOutcome:
    """Execute a query on the part of the CIB that the user's ACLs allow reading."""
    view, hidden = cib, None
    if acl.applies_to(cib, request.user):
        user = request.user or ""
        groups = around.groups(user)
        if (readable := acl.filter_readable(cib, user, groups)) is None:
            return CibOutcome(Rc.EACCES, cib)
        view, hidden = readable, acl.find_hidden(cib, readable, user, groups)
    rc, output = xml_operations.query(view, request.section, request.options)
    return CibOutcome(rc, cib, output, hidden=hidden)


def perform(cib: etree._Element, request: CibRequest, around: RequestContext) -> CibOutcome:
    """Execute a write request on a copy of the CIB. The caller must make that copy the current CIB.

    These are steps 1 to 10 of docs/protocols/daemons.md 2.4.
    """
    work = copy_tree(cib)
    rc, output, work, touched = _operate(work, request, around)
    if rc:
        return CibOutcome(rc, cib, output)
    strip_text(work)
    if around.behind and not request.is_full_replace:
        for name in COUNTERS:
            work.set(name, str(counter(cib, name)))
    if compare_feature_sets(work.get("crm_feature_set", ""), NEWEST) > 0:
        return CibOutcome(Rc.EPROTONOSUPPORT, cib, output)
    if CibVersion.of(work)[:2] < CibVersion.of(cib)[:2]:
        return CibOutcome(Rc.OLD_DATA, cib, output)
    found = patchset.changes(cib, work)
    if request.is_full_replace and not request.is_update and not patchset.affects_digest(found):
        # The copy's own node sees no change. If this node counted one, a Pacemaker DC could not correct it.
        found = []
    if found and (reason := find_limit_violation(work, found, CibVersion.of(cib))):
        return CibOutcome(Rc.SCHEMA_VALIDATION, cib, reason=reason)
    # Replacing an element with an equal one still raises the version, which decides which CIB wins.
    judged = found or ([etree.Element("change", operation="modify", path=touched)] if touched else [])
    bound = acl.applies_to(cib, request.user)
    if bound and not acl.may_change(cib, work, judged, request.user or "", around.groups(request.user or "")):
        return CibOutcome(Rc.EACCES, cib, output)
    config_changed = patchset.touches_configuration(found) or touched.startswith("/cib/configuration")
    if config_changed and not request.is_update and (reason := find_size_violation(cib, work)):
        return CibOutcome(Rc.SCHEMA_VALIDATION, cib, reason=reason)
    if (found or touched) and not request.is_update:
        _increment_version(work, config_changed and not around.behind)
    if config_changed and not request.options & CallOption.NO_MTIME:
        _stamp(work, request, around)
    if found or touched:
        found = patchset.refresh_root(cib, work, found)
    patch = patchset.create(cib, work, found=found, digest=around.with_digest)
    if request.section != "status" and found and not is_valid(work):
        shown = None if bound else work  # `work` includes parts that the user may not read
        return CibOutcome(Rc.SCHEMA_VALIDATION, cib, shown, patch, config_changed)
    if not found or request.options & CallOption.DRYRUN:
        return CibOutcome(Rc.OK, cib, output, patch, config_changed)
    return CibOutcome(Rc.OK, work, output, patch, config_changed)


# Result code, output, resulting tree, and the path of a replaced element.
EditResult = tuple[int, etree._Element | None, etree._Element, str]


def _operate(work: etree._Element, request: CibRequest, around: RequestContext) -> EditResult:
    op, section, options, data = request.op, request.section, request.options, request.data
    if op == "cib_modify":
        return *xml_operations.modify(work, section, options, data), work, ""
    if op == "cib_create":
        return *xml_operations.create(work, section, options, data), work, ""
    if op == "cib_delete":
        return *xml_operations.delete(work, section, options, data), work, ""
    if op == "cib_replace":
        done = xml_operations.replace(work, section, options, data, request.digest)
        return done.rc, None, done.root, done.touched
    if op == "cib_erase":
        return Rc.OK, None, xml_operations.erase(work), ""
    if op == "cib_bump":
        xml_operations.bump(work)
        return Rc.OK, None, work, ""
    if op == "cib_apply_diff":
        return _apply_diff(work, data, around.primary), None, work, ""
    if op == "cib_upgrade":
        return _upgrade(work, request.schema_max), None, work, ""
    if op == "cib_commit_transact":
        return _commit(work, request, around)
    return (Rc.EINVAL if op == "cib_delete_alt" else Rc.EOPNOTSUPP), None, work, ""


def _apply_diff(work: etree._Element, data: etree._Element | None, primary: bool) -> int:
    if data is None:
        return Rc.EINVAL
    rc = patchset.apply(work, data)
    return Rc.DIFF_FAILED if rc == Rc.DIFF_RESYNC and primary else rc


def _upgrade(work: etree._Element, limit: str | None) -> int:
    try:
        target = upgrade_target(work.get("validate-with"), limit)
    except ValueError:
        return Rc.TRANSFORM_FAILED
    if target is None:
        return Rc.SCHEMA_UNCHANGED
    work.set("validate-with", target)
    work.set("admin_epoch", str(counter(work, "admin_epoch") + 1))
    work.set("epoch", "1")
    work.set("num_updates", "1")
    return Rc.OK if is_valid(work) else Rc.TRANSFORM_FAILED


def _commit(work: etree._Element, request: CibRequest, around: RequestContext) -> EditResult:
    commands = request.commands
    if commands is None:
        return Rc.GENERIC, None, work, ""
    for part in map(request.part, commands):
        if part is None:
            return Rc.EOPNOTSUPP, None, work, ""
        outcome = perform(work, part, replace(around, with_digest=False))
        if outcome.rc:
            return outcome.rc, None, work, ""
        work = outcome.document
    return Rc.OK, None, work, ""


def _increment_version(work: etree._Element, config_changed: bool) -> None:
    if config_changed:
        work.set("num_updates", "0")
        work.set("epoch", str(counter(work, "epoch") + 1))
    else:
        work.set("num_updates", str(counter(work, "num_updates") + 1))


def _stamp(work: etree._Element, request: CibRequest, around: RequestContext) -> None:
    work.set("cib-last-written", around.now_text)
    if schema_rank(work.get("validate-with")) < schema_rank("pacemaker-1.2"):
        return
    for name, value in (
        ("update-origin", request.source),
        ("update-client", request.client),
        ("update-user", request.user or None),
    ):
        if value is not None:
            work.set(name, value)
        elif name in work.attrib:
            del work.attrib[name]
