"""The working copy of the CIB that the shell's `configure` commands edit, and `operations.commit` commits.

See docs/protocols/crm-language.md 5.1 and 5.3.
"""

from __future__ import annotations

import copy
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from copy import deepcopy
from typing import TYPE_CHECKING, Protocol

from lxml import etree
from lxml.etree import _Element as Element

from hashell.authoring.cluster_agents import ClusterAgents
from hashell.authoring.deletion_checks import resources_of
from hashell.authoring.diagnostics import NotCommitted
from hashell.authoring.record_keeping import is_same_configuration, keep_records, list_changed_keys
from hashell.authoring.validation import Validation, downgrade_to_warning, is_fatal
from hashell.client.diagnostics import Conflict, Note, Warned
from hashell.grammar.configuration import Configuration
from hashell.grammar.diagnostics import CheckError, CheckWarning
from hashell.grammar.editable_cib import Cib, object_id
from hashell.grammar.parse.parser import CrmParser
from hashell.lightclass import dataclass
from hashell.model.cib.merge import MergeConflict, merge
from hashell.model.cib.version import CibVersion
from hashell.model.diagnostics import Diagnostic, HashellError, Severity
from hashell.model.hazards import Hazard
from hashell.model.hints import commands_in
from hashell.model.secrets import copy_redacted, redact_diff

if TYPE_CHECKING:
    from hashell.client.cluster import Cluster
    from hashell.client.connection import Connection
    from hashell.grammar.edit.statements import Mode
    from hashell.grammar.syntax_tree import Statement
    from hashell.model.data_records import Record, RecordKey

UNDO_DEPTH = 50
_ALONE = ("primitive", "template")


class Dialogue(Protocol):
    """The interface through which a front end shows messages and asks questions."""

    accepted: frozenset[Hazard]  #: the hazards that the user has accepted by name

    def tell(self, *diagnostics: Diagnostic) -> None:
        """Show errors, warnings and notes."""

    def out(self, text: str) -> None:
        """Print a line of plain text."""

    def insist(self, question: str) -> bool:
        """Ask whether to proceed despite errors, and return the answer."""


@dataclass(frozen=True)
class WorkspaceOptions:
    """The user's preferences for displaying and validating configurations."""

    sort: bool = True  # show objects sorted by id instead of in document order
    hidden: tuple[str, ...] = ()  #: globs of names to redact besides the secrets
    checked: bool = True  # check for semantic errors on commit
    relaxed: bool = False  #: semantic errors are warnings
    forced: bool = False  # semantic errors do not block a commit
    at_once: bool = False  # report an object's errors when it is changed, and on commit only those that block it


@dataclass(frozen=True)
class _UndoStep:
    """An undo step: an earlier working copy and the CIB on which it was based."""

    base: Element
    root: Element

    def after(self, base: Element) -> Element:
        """Return the configuration saved for undo, merged with the changes in the newer CIB `base`.

        Raises HashellError on a conflict.
        """
        return self.root if base is self.base else _merge_or_raise(self.base, self.root, base)


class Workspace:
    """A working copy of the CIB, with undo, validation and merging."""

    def __init__(self, connection: Connection, dialogue: Dialogue, choices: WorkspaceOptions | None = None) -> None:
        self._connection, self._dialogue = connection, dialogue
        self._choices = choices or WorkspaceOptions()
        self.parser = CrmParser()
        self.agents = ClusterAgents(connection)
        self.config: Configuration
        self._original: Configuration | None = None
        self._start: bytes | None = None  # canonical text of the base CIB, computed on first use
        self._base: Element
        self._earlier: list[_UndoStep] = []
        self._later: list[_UndoStep] = []  # redo stack
        self._said: list[CheckError] = []  # errors already reported that still apply
        self._refused = b""
        self._planned: tuple[bytes, object] = (b"", None)  # the working copy last previewed, and that plan
        self.loaded: set[str] = set()  # ids loaded from a file, which may name nodes that have not joined yet
        self.overrides: set[RecordKey] = set()  #: the data records that the user has changed explicitly
        self.kept_records: list[Record] = []  #: the data records that the last edit would otherwise have changed
        self._read_by: Cluster | None = None  # the connection that read the CIB; None if the cluster is stopped
        # A container that a script defined and that was rejected. Without it, the configuration would be incomplete.
        self.incomplete = ""
        self.is_restoring = False  #: the changes bring back an earlier configuration, whose values stay as they were
        self.reload()

    @property
    def keeps_values(self) -> bool:
        """Whether settings that the cluster would misread are stored as they are, instead of rewritten or refused."""
        return self.is_restoring or Hazard.MISREAD_VALUE in self._dialogue.accepted

    def reload(self) -> None:
        """Read the CIB again; changes are lost. Raises HashellError."""
        cib = self._connection.read_cib()
        self._base, self._read_by = cib, self._connection.opened
        self.incomplete, self.is_restoring = "", False
        self.loaded.clear()
        self.overrides.clear()
        self._earlier.clear()
        self._later.clear()
        self._said.clear()
        self._original = None
        self.config = Configuration(cib, self.agents, self.parser)  # changes are made to a copy
        self._start = None
        self._apply_preferences(self.config)

    def follow(self, current: Element, settled: Mapping[str, bool] | None = None) -> None:
        """Rebase the working copy onto the `current` CIB, keeping the uncommitted changes.

        `settled` holds the user's decisions on conflicts, by object id: True keeps the working copy's version, and
        False takes the cluster's. Any other conflict raises HashellError with Conflict, and nothing is changed.
        """
        theirs = [name for name, is_ours in (settled or {}).items() if not is_ours]
        ours = revert_resources(theirs, self._base, self.config.root) if theirs else self.config.root
        self.config.root = _merge_or_raise(self._base, ours, current, settled)
        self._base, self._original, self._start = current, None, None
        if settled:  # resolve the undo history too, so that undo does not ask again
            for steps in (self._earlier, self._later):
                merged = [merge(step.base, step.root, current, settled) for step in steps]
                steps[:] = [_UndoStep(current, one.root) for one in merged if not one.clashes]

    def catch_up(self) -> None:
        """Rebase the working copy after the user has changed the cluster with another command, or warn of a conflict.

        Changes that were only previewed or were refused remain so, because leaving `configure` would commit any others.
        """
        is_previewed, was_refused = self.is_previewed, self.was_refused
        try:
            current = self._connection.run(self._connection.cluster().newest())
        except HashellError:
            return  # the commit merges the change too
        if names := dict.fromkeys(clash.owner for clash in self.clashes(current)):
            message = f"the pending changes of {' '.join(names)} conflict with this change, so they cannot be committed"
            hint = "`configure undo` takes back the last one, and `configure refresh` discards them all"
            self._dialogue.tell(Warned(message=message, hint=hint))
            return
        self.follow(deepcopy(current))
        text = _canonical_text(self.config)
        if is_previewed:
            self._planned = text, self._planned[1]
        if was_refused:
            self._refused = text

    def clashes(self, current: Element) -> tuple[MergeConflict, ...]:
        """Return the conflicts between the pending changes and the `current` CIB."""
        return merge(self._base, self.config.root, current).clashes

    def ours(self, current: Element) -> Element:
        """Merge the user's uncommitted changes into the current CIB and return it; the user wins every conflict."""
        settled = {clash.owner: True for clash in self.clashes(current)}
        return merge(self._base, self.config.root, current, settled).root

    @property
    def original(self) -> Configuration:
        """The configuration without the user's uncommitted changes, built on first use."""
        if self._original is None:
            self._original = Configuration(self._base, self.agents, self.parser)
            self._apply_preferences(self._original)
        return self._original

    def choose(self, choices: WorkspaceOptions) -> None:
        """Apply new display and validation preferences to the working copy of the CIB."""
        self._choices = choices
        for config in (self.config, *([self._original] if self._original is not None else [])):
            self._apply_preferences(config)

    def _apply_preferences(self, config: Configuration) -> None:
        config.sort, config.obscure = self._choices.sort, self._choices.hidden

    @property
    def pending(self) -> bool:
        return self._differs(_canonical_text(self.config))

    def _differs(self, text: bytes) -> bool:
        if self._start is None:
            self._start = _canonical_text(self.original)
        return self._start != text

    def mark_planned(self, plan: object) -> None:
        """Remember which predicted cluster actions the user was shown as a preview of the uncommitted changes."""
        self._planned = _canonical_text(self.config), plan

    @property
    def is_previewed(self) -> bool:
        """Whether the working copy of the CIB is unchanged since the user last previewed its effects."""
        return bool(self._planned[0]) and self._planned[0] == _canonical_text(self.config)

    def knows(self, plan: object) -> bool:
        """Return whether the user has previewed the uncommitted changes and was shown the same actions as `plan`."""
        return self.is_previewed and self._planned[1] == plan

    # -- current CIB -----------------------------------------------------------------------------------------

    def present(self) -> Element:
        """Return the cluster's current CIB, which the caller must not modify. Raises HashellError.

        Use this for status, because the working copy's status section may be hours old. If editing began on a stopped
        cluster that is still unreachable, the CIB loaded at that time is returned.
        """
        try:
            cluster = self._connection.cluster()
        except HashellError:
            if self._read_by is None:
                return self._base
            raise
        if cluster is self._read_by and cluster.is_newest(self._base):
            return self._base
        return self._connection.cib().root

    def outcome(self, *, replace: bool = False) -> Element:
        """Return the CIB that a commit would produce now, which must not be modified. Raises HashellError."""
        current = self.present()
        if current is self._base:
            return self.config.root
        base = current if replace else self._base
        try:
            return keep_records(current, _merge_or_raise(base, self.config.root, current), self.overrides).root
        except HashellError:
            self._show_conflicts(base, self.config.root, current)
            raise

    # -- changes -------------------------------------------------------------------------------------------

    @contextmanager
    def change(self, *, is_explicit: bool = False) -> Iterator[Element]:
        """Make the edits to the working copy inside a `with` block one atomic step that the user can undo.

        Yield the CIB as it was before the edits. When the block ends, the user is shown any notes about side effects of
        the edits. They leave the data records as they are, unless the user has made each edit (`is_explicit`).
        """
        from hashell.grammar.checks.exact_values import rewrite_values

        with self.config.attempt() as before:
            yield before
            if not self.keeps_values:
                rewrite_values(before, self.config)
        if is_explicit:
            self.overrides |= list_changed_keys(before, self.config.root)
        else:
            self.overrides -= list_changed_keys(before, self.config.root)
            self.keep_records()
        self._earlier.append(_UndoStep(self._base, before))
        del self._earlier[:-UNDO_DEPTH]
        self._later.clear()
        notes, self.config.notes = self.config.notes, []
        self._dialogue.tell(*notes)
        if self._choices.at_once and self._choices.checked:
            self._warn(before, notes)

    def keep_records(self) -> None:
        """Give the working copy the cluster's data records, except those that the user overrides, and report that."""
        result = keep_records(self._base, self.config.root, self.overrides)
        self.config.root, self.kept_records = result.root, result.kept
        self._dialogue.tell(*result.list_notes())

    def apply(self, statements: Iterable[Statement], mode: Mode, *, is_explicit: bool = False) -> None:
        """Apply crm statements to the working copy as one undoable step. Raises HashellError with nothing changed.

        An update keeps the stops and other run-time settings that the statements omit.
        """
        from hashell.grammar.edit.statements import Mode, apply_statements

        with self.change(is_explicit=is_explicit) as before:
            apply_statements(self.config, statements, mode)
            if mode is Mode.UPDATE:
                from hashell.authoring.declarative_config.state_keeping import describe_kept, keep_state

                kept = keep_state(before, self.config)
                self.config.notes += describe_kept(self.config, kept)

    def _warn(self, before: Element, notes: list[Diagnostic]) -> None:
        """Warn about errors in the objects that were just changed, unless the change's own `notes` state them."""
        from hashell.grammar.checks.exact_values import MisreadValue, judge_values
        from hashell.grammar.checks.objects import check
        from hashell.grammar.selectors import find_changed_objects

        if self._is_restricted_by_acls():
            return
        with suppress(HashellError):  # agents that are not installed here are looked for on the nodes
            self._connection.cluster()
        elements = find_changed_objects(self.config, Configuration(before, self.agents, self.parser))
        names = [object_id(element) for element in elements]
        found = [f for f in check(self.config, elements) if isinstance(f, CheckError) and f.owner in names]
        if not self.keeps_values:
            found += [f for f in judge_values(before, self.config.root) if isinstance(f, MisreadValue)]
        noted = {note.text() for note in notes}
        new = [f for f in found if f not in self._said and f.text() not in noted]
        self._said = [f for f in self._said if f.owner not in names] + found
        self._dialogue.tell(*(CheckWarning(message=f.text(), hint=f.remedy()) for f in new))

    def undo(self) -> bool:
        """Undo the last change of the working copy. Return False if there is none."""
        return self._step(self._earlier, self._later)

    def redo(self) -> bool:
        """Redo the last undone change. Return False if there is none."""
        return self._step(self._later, self._earlier)

    def _step(self, source: list[_UndoStep], target: list[_UndoStep]) -> bool:
        """Perform one undo or redo. Return False if there is nothing to restore.

        Saved configurations are popped from the `source` stack until one differs from the working copy, and that one is
        restored. The replaced configuration is pushed onto the `target` stack.
        """
        self._said.clear()
        current, now = _canonical_text(self.config), _UndoStep(self._base, self.config.root)
        while source:
            self.config.root = source[-1].after(self._base)
            source.pop()
            if _canonical_text(self.config) != current:
                target.append(now)
                return True
        return False

    def keep_order(self, before: Element) -> None:
        """Put the working copy's objects back in the order of the CIB `before`, if they were sorted for editing."""
        if self.config.sort:
            from hashell.grammar.edit.objects import keep_order

            keep_order(self.config, before)

    # -- differences and findings --------------------------------------------------------------------------

    def diff(self) -> list[str]:
        """Return a unified diff of the pending changes, without file headers. It is empty only if nothing is pending.

        Secrets are redacted, but a line whose secret has changed is still included.
        """
        import difflib

        old, new = self.original.show_both(), self.config.show_both()
        if old[0] == new[0] and self.pending:  # invisible in crm syntax, such as the schema or element order
            old, new = _show_both_as_xml(self.original), _show_both_as_xml(self.config)
        lines = difflib.unified_diff(old[0].splitlines(), new[0].splitlines(), lineterm="")
        return redact_diff(lines, old, new)[2:]

    def diff_of(self, names: Iterable[str]) -> list[str]:
        """Return redacted diffs of the named objects, each with full context and no hunk headers."""
        from hashell.authoring.object_diff import changed_lines

        found: list[str] = []
        for name in names:
            there = [(config, config.find(name)) for config in (self.original, self.config)]
            old, new = (config.show_both([] if element is None else [element]) for config, element in there)
            found += redact_diff(changed_lines(old[0].splitlines(), new[0].splitlines()), old, new)
        return found

    def findings(self, everything: bool = False) -> tuple[list[Diagnostic], list[Diagnostic]]:
        """Validate the working copy and return (schema errors, other findings), with a suggested fix per error."""
        refused, found = self.faults(everything)
        there = self.config if everything or self._choices.at_once else self.original
        names = {object_id(element) for element in there.objects()} if refused or found else set()
        return [_with_command(f, names) for f in refused], [_with_command(f, names) for f in found]

    def faults(self, everything: bool = False) -> tuple[list[Diagnostic], list[Diagnostic]]:
        """Validate the working copy of the CIB, and return (errors that nothing overrides, other problems).

        The former are schema errors, misread values and masked secrets. By default, the semantic checks cover only
        changed objects. If ACLs hide part of the CIB, only values are checked, because the missing parts would cause
        false errors.
        """
        history = [step.root for step in self._earlier]
        validation = Validation(self.original, self.config, self.agents, history, self.loaded, self.keeps_values)
        if self._is_restricted_by_acls():
            self._note("ACLs hide part of the configuration from you, so only the cluster can validate it")
            misread, stored = validation.find_misread_values(everything)
            return [*misread, *validation.find_new_masks()], stored
        return validation.run(everything)

    # -- commit --------------------------------------------------------------------------------------------

    def require_committable(self) -> None:
        """Raise HashellError, as a commit would, if the working copy has errors that nothing overrides."""
        if self.incomplete or (not self._is_restricted_by_acls() and self.faults()[0]):
            self._approve(force=False)

    def begin_commit(self, *, force: bool, known: Collection[Diagnostic], shown: Element | None) -> bool:
        """Validate the pending changes for a commit, and return whether there are any. Raises HashellError.

        `known` lists validation problems that existed before and are to be ignored. `shown` is as for `build_edit`.
        """
        text = _canonical_text(self.config)
        if not self._differs(text):
            return False
        if shown is not None:
            _require_same_configuration(shown, self.config.root)
        self._refused = text
        self._connection.cluster()  # fails early if the cluster is not running
        self._approve(force, known)
        return True

    def end_commit(self, *, reload: bool) -> None:
        """Record that the commit has succeeded, and optionally read the new CIB. Raises HashellError."""
        self._refused = b""
        if reload:
            self.reload()

    @property
    def is_forced(self) -> bool:
        """Whether the user's preferences or options force every commit."""
        return self._choices.forced

    @property
    def was_refused(self) -> bool:
        """Whether a commit of the working copy, in exactly its current state, has already failed."""
        return bool(self._refused) and self._refused == _canonical_text(self.config)

    @contextmanager
    def build_edit(self, *, replace: bool, shown: Element | None) -> Iterator[Callable[[Cib], None]]:
        """Yield an edit that merges the pending changes into a CIB, and report any concurrent changes afterwards.

        With `replace`, the edit overwrites concurrent changes. `shown` is the CIB that the user approved in a preview.
        If it is given, the edit fails with Conflict when it would produce any other configuration, even if only
        unrelated objects differ.
        """
        base, mine = self._base, self.config.root
        meanwhile: list[Element] = []

        def edit(cib: Cib) -> None:
            if cib.root is base:
                cib.root = mine
                return
            if replace:
                cib.root = _merge_or_raise(cib.root, mine, cib.root)
                return
            meanwhile.append(cib.root)
            merged = _merge_or_raise(base, mine, cib.root)
            if shown is not None:
                _require_same_configuration(shown, merged)
            cib.root = merged

        try:
            yield edit
        except HashellError as error:
            if meanwhile and isinstance(error.diagnostics[0], Conflict):
                self._show_conflicts(base, mine, meanwhile[-1])
            raise
        if meanwhile and not is_same_configuration(base, meanwhile[-1]):
            self._note("another user changed other parts of the configuration meanwhile; both changes are kept")

    def _show_conflicts(self, base: Element, mine: Element, current: Element) -> None:
        """Print a diff for each object that was changed both here and by a concurrent commit."""
        from hashell.authoring.object_diff import changed_lines, statement_lines
        from hashell.grammar.selectors import find_changed_objects

        before, ours, theirs = (Configuration(c, self.agents, self.parser) for c in (base, mine, current))
        touched = {
            object_id(e): None for e in [*find_changed_objects(ours, before), *find_changed_objects(before, ours)]
        }
        other = {
            object_id(e): None for e in [*find_changed_objects(theirs, before), *find_changed_objects(before, theirs)]
        }
        for name in [name for name in other if name in touched]:
            self._dialogue.out(f"{name} as it is now (-) and as you want it (+):")
            for line in changed_lines(statement_lines(theirs, name), statement_lines(ours, name)):
                self._dialogue.out(f"  {line}")

    def _approve(self, force: bool, known: Collection[Diagnostic] = ()) -> None:
        if self.incomplete:
            raise HashellError(NotCommitted(errors=1, forcible=False, missing=self.incomplete))
        refused, found = self.findings()
        if not self._choices.checked:
            found = []
        if self._choices.relaxed:
            found = [downgrade_to_warning(f) for f in found]
        # The schema and the semantic checks both find some errors, such as a reference to a missing resource.
        texts = {f.text() for f in refused}
        found = [f for f in found if f not in known and (f.text() not in texts or f.severity is not Severity.ERROR)]
        errors = [f for f in found if f.severity is Severity.ERROR]
        fatal = any(map(is_fatal, errors))
        forced = force or self._choices.forced
        # What may block the commit is always listed, even if it was reported as a warning when it was typed.
        blocking = errors if refused or fatal or not forced else []
        said = [one.text() for one in self._said]
        self._dialogue.tell(*refused, *(f for f in found if f in blocking or f.text() not in said))
        if refused and self.loaded:
            from hashell.grammar.checks.exact_values import HOW_TO_KEEP, MisreadValue

            if any(isinstance(each, MisreadValue) for each in refused):
                self._dialogue.tell(HOW_TO_KEEP)
        question = "Do you still want to commit"
        if refused or fatal or (errors and not forced and not self._dialogue.insist(question)):
            count = len(refused) + len(errors)
            raise HashellError(NotCommitted(errors=count, forcible=not refused and not fatal))
        if errors and forced:
            self._note("commit forced")

    def _is_restricted_by_acls(self) -> bool:
        from hashell.client.cib_commands import is_acl_filtered

        return is_acl_filtered(self._base) and self._connection.cluster().live

    def _note(self, message: str) -> None:
        self._dialogue.tell(Note(message=message))


def _require_same_configuration(shown: Element, wanted: Element) -> None:
    """Raise HashellError with Conflict if the two CIBs have different configurations."""
    if not is_same_configuration(shown, wanted):
        raise HashellError(Conflict(expected=str(CibVersion.of(shown)), found=str(CibVersion.of(wanted))))


def _merge_or_raise(
    base: Element, mine: Element, current: Element, settled: Mapping[str, bool] | None = None
) -> Element:
    """Merge local changes into the current CIB with a three-way merge, and return the result.

    Raises HashellError with Conflict if a conflict is unresolved.
    """
    merged = merge(base, mine, current, settled)
    if merged.clashes:
        raise HashellError(Conflict(expected=str(CibVersion.of(base)), found=str(CibVersion.of(current))))
    return merged.root


def _with_command(finding: Diagnostic, names: Collection[str]) -> Diagnostic:
    """Add a `configure edit OBJECT` hint to a validation error that does not suggest a command yet.

    The hint is added only for objects in `names`, which are those that will still exist after the current command.
    """
    if not isinstance(finding, CheckError) or finding.owner not in names or commands_in(finding.hint):
        return finding
    opens = f"`configure edit {finding.owner}` opens it"
    return finding.copy_with(hint=f"{finding.hint}; {opens}" if finding.hint else opens)


def _show_both_as_xml(config: Configuration) -> tuple[str, str]:
    """Return the configuration as XML, first with its secrets and then without."""
    from hashell.model.text.xml_format import pretty

    head = f'<cib validate-with="{config.schema}">\n'
    return head + pretty(config.configuration), head + pretty(copy_redacted(config.configuration, config.obscure))


def _canonical_text(config: Configuration) -> bytes:
    """Return the canonical configuration and schema name, for comparing two CIBs.

    Canonical XML is needed because other tools write attributes in a different order.
    """
    from hashell.model.text.xml_format import canonical

    return canonical(config.configuration) + config.schema.encode()


# -- conflicts that the cluster's version wins ---------------------------------------------------------------------


def revert_resources(names: Iterable[str], base: Element, mine: Element) -> Element:
    """Return a copy of an edited CIB with the named resources reset to their original definitions.

    Members that were added to a reverted group move back out of it.
    """
    root, known = copy.deepcopy(mine), _by_name(base)
    for name in names:
        here = _by_name(root)
        old, new = known.get(name), here.get(name)
        if old is None or new is None or old.tag != new.tag:
            continue
        if old.tag in _ALONE:
            new.addnext(copy.deepcopy(old))
        elif old.tag == "group":
            new.addnext(_with_members(old, here))
            for member in new.findall("primitive"):
                _restore_position(member, known.get(member.get("id", "")), here, root)
        else:
            continue
        new.getparent().remove(new)  # type: ignore[union-attr]  # it is in the resources
    return root


def _by_name(cib: Element) -> dict[str, Element]:
    return {each.get("id", ""): each for each in resources_of(cib)}


def _with_members(group: Element, here: dict[str, Element]) -> Element:
    """Rebuild a resource group with its original member list, keeping any edits to the members themselves."""
    result = etree.Element(group.tag, {str(name): str(value) for name, value in group.items()})
    for child in group:
        member = here.get(child.get("id", "")) if child.tag == "primitive" else None
        result.append(copy.deepcopy(child) if member is None else member)
    return result


def _restore_position(resource: Element, old: Element | None, here: dict[str, Element], root: Element) -> None:
    """Move a resource back to its original position, or to the top level if it is new."""
    for after in old.itersiblings() if old is not None else ():
        neighbour = here.get(after.get("id", ""))
        if neighbour is not None and _parent_id(neighbour) == _parent_id(after):
            neighbour.addprevious(resource)
            return
    above = here.get(_parent_id(old)) if old is not None else None
    resources = root.find("configuration/resources") if above is None else above
    assert resources is not None
    resources.append(resource)


def _parent_id(resource: Element) -> str:
    above = resource.getparent()
    return above.get("id", "") if above is not None else ""
