"""The draft: the uncommitted copy of the configuration in an interactive editor.

It builds on `authoring.workspace`. It tracks which objects have changed or have validation errors, and logs each
edit as the equivalent shell command. It can also try out crm statements without keeping them.

Methods may block on the cluster or on agents, so call them from a worker thread.
"""

from __future__ import annotations

import shlex
import time
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from lxml.etree import _Element as Element

from hashell.authoring.deletion_checks import refuse_deleting_active_nodes
from hashell.authoring.fencing_warnings import check_fencing_loss, check_unused_devices
from hashell.authoring.validation import is_fatal
from hashell.authoring.workspace import Workspace
from hashell.client.diagnostics import UnreadableFile, UnwritableCib, failed
from hashell.grammar.checks.exact_values import judge_values, rewrite_values
from hashell.grammar.checks.objects import check
from hashell.grammar.configuration import Configuration
from hashell.grammar.diagnostics import ObjectFault
from hashell.grammar.edit import objects
from hashell.grammar.edit.legacy_syntax import preserve_stored
from hashell.grammar.edit.statements import Mode, apply_statements
from hashell.grammar.editable_cib import object_error, object_id
from hashell.grammar.syntax_tree import Statement, keyword_of
from hashell.lightclass import dataclass, replace
from hashell.model.cib.merge import MergeConflict, merge
from hashell.model.diagnostics import Diagnostic, HashellError, Severity
from hashell.model.hazards import Hazard
from hashell.operations.commit import commit_workspace
from hashell.operations.context import Context
from hashell.system.atomicfile import write_atomically
from hashell.system.limited_reads import read_text
from hashell.tui.draft.changes import GONE, DraftConflict, describe_conflict, differences
from hashell.tui.draft.command_log import (
    COMMIT,
    DISCARD,
    LoggedCommand,
    command_for_statements,
    group_by_commit,
    join_commands,
)
from hashell.tui.draft.store import DraftStore, ResumedDraft

if TYPE_CHECKING:
    from hashell.authoring.cluster_agents import ClusterAgents
    from hashell.client.connection import Connection
    from hashell.operations.harm import Risk

# The command recorded in the change history for a committed draft.
DRAFT_COMMIT_COMMAND = "monitor: configuration"


@dataclass(frozen=True)
class Finding:
    """A validation error or warning, and the id of its object ('' for the configuration as a whole)."""

    about: str
    diagnostic: Diagnostic
    is_fatal: bool = False  # cannot be committed, even by force

    @property
    def is_error(self) -> bool:
        return self.diagnostic.severity is Severity.ERROR


class Notes(Context):
    """A collector of validation and commit messages, to be displayed later.

    It never prompts, because the user has already reviewed the changes.
    """

    accepting_argument = "review the draft again, and confirm the risk {}"

    def __init__(self, connection: Connection) -> None:
        super().__init__(connection)
        self.lines: list[str] = []

    def tell(self, *diagnostics: Diagnostic) -> None:
        self.lines += [diagnostic.text() for diagnostic in diagnostics]

    def note(self, message: str) -> None:
        """Discard a progress message, which would be outdated when it is displayed."""

    def confirm_risks(self, risks: Iterable[Risk]) -> None:
        """Raise HashellError for a hazard that the user has not confirmed. The review has shown the other risks."""
        self.require_accepted(risks)

    def out(self, text: str) -> None:
        self.lines.append(text)

    def insist(self, question: str) -> bool:
        return False

    def taken(self) -> list[str]:
        """Return the validation and commit messages collected so far, and clear the buffer."""
        lines, self.lines = self.lines, []
        return lines


class Draft:
    """A user's uncommitted copy of a cluster's configuration in the interactive editor.

    Any method may raise HashellError, which leaves the draft unchanged. The `active` callback returns the ids of the
    resources that are running according to a CIB.
    """

    def __init__(
        self, connection: Connection, active: Callable[[Element], Collection[str]] = lambda cib: frozenset()
    ) -> None:
        self.notes = Notes(connection)
        self._connection, self._active = connection, active
        self._space = Workspace(connection, self.notes)
        self._done: list[LoggedCommand] = []
        self._undone: list[LoggedCommand] = []
        self._marks: tuple[Element, Element, dict[str, str]] | None = None

    @property
    def config(self) -> Configuration:
        """The configuration as it is in the draft."""
        return self._space.config

    @property
    def original(self) -> Configuration:
        """The committed configuration on which the draft is based."""
        return self._space.original

    @property
    def agents(self) -> ClusterAgents:
        return self._space.agents

    # -- changes -------------------------------------------------------------------------------------------

    def put(
        self, text: str, instead: str = "", written: Element | None = None, *, settled: bool = False
    ) -> DraftConflict | None:
        """Apply crm statements to the uncommitted configuration. Return None on success, or a merge conflict.

        `instead` is the id of an existing object that the statements replace. `written` is the merge base: the CIB as
        it was when the user began editing that object.

        If the object has changed in a conflicting way since then, nothing is applied. Pass `settled=True` to resolve
        conflicts in favour of the statements.
        """
        statements = self._statements(text)
        trial, renamed, clashes = self._try_statements(statements, instead, written)
        if clashes and not settled:
            return describe_conflict(instead, [str(clash) for clash in clashes], self.config, trial)
        if renamed and instead in self._active(self.config.root):
            raise failed(
                f"cannot rename {instead} while it is running",
                "stop the resource and commit, then rename it",
                reason="resource-running",
            )
        with self._space.change(is_explicit=True) as before:
            self.config.root = trial.root
            self.config.notes += trial.notes
            self._space.keep_order(before)
        self._note(command_for_statements(statements, bool(instead)))
        return None

    def _try_statements(
        self, statements: Sequence[Statement], instead: str, written: Element | None
    ) -> tuple[Configuration, bool, tuple[MergeConflict, ...]]:
        """Try out crm statements on a copy of the uncommitted configuration.

        `instead` is the id of the object that the statements replace, or ''. `written` is the CIB against which the
        replacement was written. Changes made since then are merged in, and the statements win any conflict.

        Return (the copy, whether the object was renamed, the conflicts).
        """
        now = self.config.root
        if written is None or not instead:
            written = now
        trial = Configuration(written, self.agents, self.config.parser)
        trial.obscure = self.config.obscure
        renamed = put_statements(trial, statements, instead)
        if written is now:
            return trial, renamed, ()
        clashes = merge(written, trial.root, now).clashes
        trial.root = merge(written, trial.root, now, {clash.owner: True for clash in clashes}).root
        return trial, renamed, clashes

    def delete(self, *ids: str) -> None:
        """Delete objects and those that depend on them, even if they run. The review shows what would stop."""
        refuse_deleting_active_nodes(self._space.present(), ids)
        with self._space.change(is_explicit=True):
            objects.delete(self.config, list(ids))
        self._note(f"configure delete --force {' '.join(ids)}")

    def switch_fencing_on(self) -> None:
        """Enable fencing in the draft by changing the cluster property that currently disables it.

        Simply adding `stonith-enabled=true` might have no effect. The existing property could override it from another
        attribute set, or under an alternative name.
        """
        pair = self.config.query.options().source("stonith-enabled")
        if pair is not None and (options := pair.getparent()) is not None:
            self.put(f"property {object_id(options)}: {pair.get('name')}=true")

    def discard(self) -> None:
        """Reset the draft to the cluster's configuration, as one undoable step."""
        with self._space.change():
            self.config.root = self.original.root
        self._note(DISCARD)

    def undo(self) -> bool:
        """Undo the last change. Return False if there is none."""
        if not self._space.undo():
            return False
        if self._done:
            self._undone.append(self._done.pop())
        return True

    def redo(self) -> bool:
        """Redo the last undone change. Return False if there is none."""
        if not self._space.redo():
            return False
        if self._undone:
            self._done.append(self._undone.pop())
        return True

    def _note(self, command: str) -> None:
        self._done.append(LoggedCommand(time.time(), command))
        self._undone.clear()

    def _statements(self, text: str) -> list[Statement]:
        found = self._space.parser.parse_text(text).check()
        if not found:
            raise HashellError(ObjectFault(message="the text contains no statement", hint="Esc cancels the edit"))
        return found

    # -- differences and findings --------------------------------------------------------------------------

    def marks(self) -> dict[str, str]:
        """Map the id of each modified object to `+` (added), `~` (changed) or `-` (deleted)."""
        now, before = self.config.root, self.original.root
        if self._marks is None or self._marks[0] is not now or self._marks[1] is not before:
            self._marks = now, before, differences(self.original, self.config)
        return self._marks[2]

    @property
    def pending(self) -> bool:
        return self._space.pending

    @property
    def done(self) -> tuple[LoggedCommand, ...]:
        """The timestamped hashell commands that are equivalent to the user's edits so far, grouped by commit."""
        return tuple(group_by_commit(self._done))

    def findings(self) -> list[Finding]:
        """Return the validation findings for the changed objects, errors first."""
        refused, found = self._space.faults()
        return [
            replace(one, is_fatal=one.diagnostic in refused or is_fatal(one.diagnostic))
            for one in _sort_findings([*refused, *found, *check_unused_devices(self.original, self.config)])
        ]

    def difference(self) -> list[str]:
        """Return the draft's diff, object by object, as lines that start with +, - or a space."""
        return self._space.diff_of(self.marks()) or self._space.diff()

    def look_ahead(self, text: str, instead: str = "", written: Element | None = None) -> tuple[Element, list[Finding]]:
        """Preview crm statements: return the resulting CIB and its validation findings, leaving the draft as is.

        Only the objects that the statements change are validated.
        """
        trial, _, _ = self._try_statements(self._statements(text), instead, written)
        rewrite_values(self.config.root, trial)
        touched = [trial.find(name) for name, mark in differences(self.config, trial).items() if mark != GONE]
        found = check(trial, [element for element in touched if element is not None])
        found += judge_values(self.config.root, trial.root)
        return trial.root, _sort_findings([*found, *check_fencing_loss(self.config, trial)])

    # -- the cluster ---------------------------------------------------------------------------------------

    def follow(self, current: Element, settled: Mapping[str, bool] | None = None) -> None:
        """Rebase the draft's uncommitted changes onto a newer CIB, without modifying that CIB.

        `settled` holds the user's decisions on conflicts, by object id: True keeps the draft's version, and False takes
        the cluster's. Raises HashellError if any other conflict remains.
        """
        self._space.follow(current, settled)

    def overlaps(self, current: Element) -> tuple[DraftConflict, ...]:
        """Return the merge conflicts between the draft and the cluster's current CIB, as one diff per object."""
        found: dict[str, list[str]] = {}
        for clash in self._space.clashes(current):
            found.setdefault(clash.owner, []).append(str(clash))
        if not found:
            return ()
        sides = [Configuration(cib, self.agents, self.config.parser) for cib in (current, self._space.ours(current))]
        for side in sides:
            side.obscure = self.config.obscure
        return tuple(describe_conflict(name, clashes, *sides) for name, clashes in found.items())

    def present(self) -> Element:
        """Return the cluster's current CIB, which must not be modified."""
        return self._space.present()

    def disconnect_if_source_changed(self) -> None:
        """Close the configuration editor's cluster connection if the UI now reaches the cluster via another node.

        The previously used node may be down.
        """
        opened = self._connection.opened
        if opened is not None and opened.source != self._connection.place():
            self._connection.end()

    def break_off(self) -> None:
        """Close the draft's cluster connection, to abort an operation that is blocked on it in another thread."""
        self._connection.end()

    def commit(
        self, *, force: bool = False, shown: Element | None = None, accepted: Iterable[Hazard] = ()
    ) -> list[str]:
        """Commit the draft to the cluster, and return the resulting messages.

        `force` overrides non-fatal validation errors. `shown` is the CIB that the user approved in the preview. If it
        is given, the commit is refused when it would produce a different configuration. `accepted` has the hazards
        that the user has confirmed.
        """
        self._connection.end()  # everything done over one connection is rolled back as a single change
        self._connection.purpose = DRAFT_COMMIT_COMMAND
        self.notes.taken()
        self.notes.forget_risks()
        began = time.time()
        try:
            with self.notes.accepting(accepted):
                commit_workspace(self.notes, self._space, force=force, shown=shown)
        except HashellError:
            self._connection.end()  # the connection may be broken, so retry with a new one
            raise
        self._undone.clear()
        self._done.append(LoggedCommand(began, COMMIT, ended=time.time()))
        return self.notes.taken()

    def save(self, path: Path) -> None:
        """Write the whole configuration as text, which `configure load update FILE` reads."""
        try:
            write_atomically(path, self.config.show(reveal=True) + "\n", mode=0o600)
        except OSError as error:
            raise HashellError(UnwritableCib(path=str(path), reason=error.strerror or str(error))) from None

    def load(self, path: Path) -> None:
        """Load a crm file into the draft, replacing objects of the same name."""
        try:
            text = read_text(path)
        except OSError as error:
            raise HashellError(UnreadableFile(path=str(path), reason=getattr(error, "strerror", "") or "")) from None
        statements = self._space.parser.parse_text(text, str(path)).check()
        self._space.apply(statements, Mode.UPDATE)
        self._space.loaded.update(statement.id for statement in statements)
        self._note(f"configure load update {shlex.quote(str(path))}")

    def keep(self) -> None:
        """Save the draft for the next session. Raises HashellError."""
        kept = DraftStore(self._connection.place())
        if self.pending:
            kept.add(self.original.root, self.config.root, self._uncommitted_commands())
        else:
            kept.release()

    def autosave(self) -> None:
        """Autosave the draft, so that the next session can recover it after a crash. Raises HashellError."""
        kept = DraftStore(self._connection.place())
        if self.pending:
            kept.hold(self.original.root, self.config.root, self._uncommitted_commands())
        else:
            kept.release()

    def _uncommitted_commands(self) -> str:
        """Return the commands since the last commit, as one shell script."""
        since = max((number for number, one in enumerate(self._done, 1) if one.command == COMMIT), default=0)
        return join_commands(self._done[since:])

    def resume(self) -> ResumedDraft | None:
        """Restore the draft saved by an earlier session. Return None if there is none."""
        found = DraftStore(self._connection.place()).take(self.original.root)
        if found is None:
            return None
        with self._space.change():
            self.config.root = found.root
        self._note(found.command)
        return found

    def close(self) -> None:
        self._connection.close()


def _sort_findings(found: Iterable[Diagnostic]) -> list[Finding]:
    """Pair each distinct validation message with the id of the object that it concerns, listing errors first."""
    listed = [Finding(getattr(one, "owner", ""), one) for one in dict.fromkeys(found)]
    return sorted(listed, key=lambda finding: not finding.is_error)


# Application of crm statements that replace an existing object or add new ones.


def put_statements(config: Configuration, statements: Sequence[Statement], instead: str = "") -> bool:
    """Apply crm statements, optionally replacing an existing object. Return whether that object was renamed.

    `instead` is the id of the object to replace. If the statements give it a new id, references to it are updated.
    Obsolete settings that the object already has are not converted to current syntax. Raises HashellError, leaving the
    configuration unchanged.
    """
    if not instead:
        apply_statements(config, statements, Mode.CREATE)
        return False
    with config.attempt():
        old = config.get(instead)
        names = [_name(statement) for statement in statements]
        for statement, name in zip(statements, names):
            if name and name != instead and _exists(config, statement, name):
                raise object_error(f"{name} already exists", "choose another id")
        statements = [preserve_stored(s, old) if s.keyword == keyword_of(old) else s for s in statements]
        heir = next((s for s in statements if s.keyword == keyword_of(old)), None)
        replaced = instead in names or "" in names
        if not replaced and heir is not None and old.tag != "node":
            objects.rename(config, instead, heir.id)
        apply_statements(config, statements, Mode.EDIT)
        if not replaced and (heir is None or old.tag == "node"):
            objects.delete(config, [instead])
        return not replaced and heir is not None


def _name(statement: Statement) -> str:
    """Return the id of the object that a crm statement defines, or '' if it has no id yet."""
    return object_id(statement.element) if statement.keyword == "fencing_topology" else statement.id


def _exists(config: Configuration, statement: Statement, name: str) -> bool:
    return (config.find_node(name) if statement.is_node else config.find(name)) is not None
