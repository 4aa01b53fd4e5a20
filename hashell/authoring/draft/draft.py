"""The draft: one working copy of a configuration, for a face that shows it while it changes.

It stands on `authoring.workspace` and adds what a screen needs: marks, findings with the object they are about, the
commands that would do the same, and a look at what a text would change before it is taken. Its methods may wait for the
cluster or for agents, so they belong into a thread of their own.
"""

from __future__ import annotations

import shlex
import time
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from lxml import etree

from hashell.atomicfile import write_atomically
from hashell.authoring.draft.differences import GONE, differences
from hashell.authoring.draft.kept import Kept, Resumed
from hashell.authoring.draft.log import COMMIT, DISCARD, Done, by_commit, command_of, in_one
from hashell.authoring.draft.overlap import Overlap, overlap_of
from hashell.authoring.draft.replacing import put_statements
from hashell.authoring.fencing import idle_devices, lost_fencing
from hashell.authoring.interruption import refuse_members, taken_away
from hashell.authoring.workspace import Choices, Workspace, is_fatal
from hashell.client.diagnostics import UnreadableFile, UnwritableCib, failed
from hashell.grammar.apply import Mode
from hashell.grammar.check import check
from hashell.grammar.cib import object_id
from hashell.grammar.configuration import Configuration
from hashell.grammar.diagnostics import ObjectFault
from hashell.grammar.edit import objects
from hashell.lightclass import dataclass, replace
from hashell.model.diagnostics import Diagnostic, HashellError, Severity
from hashell.model.secrets import SECRET_PARAMETERS
from hashell.model.threeway import Clash, merge
from hashell.stack.localfiles import read_text

if TYPE_CHECKING:
    from hashell.authoring.agents import ClusterAgents
    from hashell.client.connection import Connection
    from hashell.grammar.tree import Statement

Element = etree._Element
#: What is noted as the command of a commit.
OF_DRAFT = "monitor: configuration"


@dataclass(frozen=True)
class Finding:
    """Something that is wrong, and the id of the object it is about; '' for the configuration as a whole."""

    about: str
    diagnostic: Diagnostic
    is_fatal: bool = False  #: no cluster would take it

    @property
    def is_error(self) -> bool:
        return self.diagnostic.severity is Severity.ERROR


class Notes:
    """What was told on the way. Whoever commits a draft has read its findings, so nothing is asked again."""

    def __init__(self) -> None:
        self.lines: list[str] = []

    def tell(self, *diagnostics: Diagnostic) -> None:
        self.lines += [diagnostic.text() for diagnostic in diagnostics]

    def out(self, text: str) -> None:
        self.lines.append(text)

    def insist(self, question: str) -> bool:
        return False

    def taken(self) -> list[str]:
        """The lines since the last call."""
        lines, self.lines = self.lines, []
        return lines


class Draft:
    """The draft of one cluster. Every method may raise HashellError, and has changed nothing then.

    active: the ids of the resources that run according to a CIB.
    """

    def __init__(
        self, connection: Connection, active: Callable[[Element], Collection[str]] = lambda cib: frozenset()
    ) -> None:
        self.notes = Notes()
        self._connection, self._active = connection, active
        self._space = Workspace(connection, self.notes, Choices(hidden=SECRET_PARAMETERS))
        self._done: list[Done] = []
        self._undone: list[Done] = []
        self._marks: tuple[Element, Element, dict[str, str]] | None = None

    @property
    def config(self) -> Configuration:
        """The configuration as it is in the draft."""
        return self._space.config

    @property
    def original(self) -> Configuration:
        """The configuration of the cluster."""
        return self._space.original

    @property
    def agents(self) -> ClusterAgents:
        return self._space.agents

    # -- changes -------------------------------------------------------------------------------------------

    def put(
        self, text: str, instead: str = "", written: Element | None = None, *, settled: bool = False
    ) -> Overlap | None:
        """Apply statements of the crm language. instead: the id of the object whose place they take.

        written: the CIB for which they were written, when others may have changed that object since. What they changed
        in other parts of it stays. Where both changed the same, nothing is done and both versions are returned, unless
        it is settled that the statements hold.
        """
        statements = self._statements(text)
        trial, renamed, clashes = self._as_put(statements, instead, written)
        if clashes and not settled:
            return overlap_of(instead, [str(clash) for clash in clashes], self.config, trial)
        if renamed and instead in self._active(self.config.root):
            raise failed(
                f"{instead} runs and cannot be renamed", "stop it first, and commit that", reason="resource-running"
            )
        with self._space.change() as before:
            self.config.root = trial.root
            self.config.notes += trial.notes
            self._space.keep_order(before)
        self._note(command_of(statements, bool(instead)))
        return None

    def _as_put(
        self, statements: Sequence[Statement], instead: str, written: Element | None
    ) -> tuple[Configuration, bool, tuple[Clash, ...]]:
        """The configuration with statements in it, whether `instead` is renamed by them, and what others changed, too.

        Where both changed the same the statements hold.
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

    def delete(self, *ids: str, force: bool = False) -> None:
        """Delete objects and what would hang in the air without them. force: also resources that run."""
        refuse_members(self._space.present(), ids)
        with self._space.change() as before:
            objects.delete(self.config, list(ids))
            if not force and (running := self._stopping(before)):
                raise failed(
                    f"{', '.join(running)} would be stopped",
                    "stop it first, or force the deletion",
                    reason="resource-running",
                )
        self._note(f"configure delete {'--force ' if force else ''}{' '.join(ids)}")

    def switch_fencing_on(self) -> None:
        """Where it was switched off, and by the same name: another option might not count."""
        pair = self.config.query.options().source("stonith-enabled")
        if pair is not None and (options := pair.getparent()) is not None:
            self.put(f"property {object_id(options)}: {pair.get('name')}=true")

    def discard(self) -> None:
        """Go back to the configuration of the cluster, in one step that can be undone."""
        with self._space.change():
            self.config.root = self.original.root
        self._note(DISCARD)

    def _stopping(self, before: Element) -> list[str]:
        gone = taken_away(before, self.config.root)
        active = self._active(before) if gone else ()
        return [name for name in gone if name in active]

    def undo(self) -> bool:
        """Take the last change back; False if there is none."""
        if not self._space.undo():
            return False
        if self._done:
            self._undone.append(self._done.pop())
        return True

    def redo(self) -> bool:
        """Make the change again that was undone last; False if there is none."""
        if not self._space.redo():
            return False
        if self._undone:
            self._done.append(self._undone.pop())
        return True

    def _note(self, command: str) -> None:
        self._done.append(Done(time.time(), command))
        self._undone.clear()

    def _statements(self, text: str) -> list[Statement]:
        found = self._space.parser.parse_text(text).check()
        if not found:
            raise HashellError(ObjectFault(message="nothing is written here", hint="Esc leaves it as it was"))
        return found

    # -- what came of it -----------------------------------------------------------------------------------

    def marks(self) -> dict[str, str]:
        """`+` new, `~` changed, `-` deleted, by id; what is as committed is not in it."""
        now, before = self.config.root, self.original.root
        if self._marks is None or self._marks[0] is not now or self._marks[1] is not before:
            self._marks = now, before, differences(self.original, self.config)
        return self._marks[2]

    def mark(self, name: str) -> str:
        return self.marks().get(name, "")

    @property
    def changed(self) -> int:
        """How many objects differ from those of the cluster."""
        return len(self.marks())

    @property
    def pending(self) -> bool:
        return self._space.pending

    @property
    def commands(self) -> tuple[str, ...]:
        """What was done, as commands of the shell that do the same."""
        return tuple(one.command for one in self._done)

    @property
    def done(self) -> tuple[Done, ...]:
        """The same with their times, in one piece for each commit."""
        return tuple(by_commit(self._done))

    def findings(self) -> list[Finding]:
        """What is wrong with what was changed, errors first."""
        refused, found = self._space.faults()
        return [
            replace(one, is_fatal=one.diagnostic in refused or is_fatal(one.diagnostic))
            for one in _listed([*refused, *found, *idle_devices(self.original, self.config)])
        ]

    def difference(self) -> list[str]:
        """What differs, object by object, as lines that begin with +, - or a blank."""
        return self._space.diff_of(self.marks()) or self._space.diff()

    def look_ahead(self, text: str, instead: str = "", written: Element | None = None) -> tuple[Element, list[Finding]]:
        """The CIB as `put` would make it, and what would be wrong with what that changes."""
        trial, _, _ = self._as_put(self._statements(text), instead, written)
        touched = [trial.find(name) for name, mark in differences(self.config, trial).items() if mark != GONE]
        found = check(trial, [element for element in touched if element is not None])
        return trial.root, _listed([*found, *lost_fencing(self.config, trial)])

    # -- the cluster ---------------------------------------------------------------------------------------

    def follow(self, current: Element, settled: Mapping[str, bool] | None = None) -> None:
        """Take in what others changed meanwhile: the CIB as it is now, which stays the caller's.

        settled: whether the draft's version is taken, by the names of overlaps. Raises HashellError when they changed
        what is changed here, and that is not settled.
        """
        self._space.follow(current, settled)

    def overlaps(self, current: Element) -> tuple[Overlap, ...]:
        """What others have changed that is changed here, too."""
        found = self._clashes(current)
        if not found:
            return ()
        sides = [Configuration(cib, self.agents, self.config.parser) for cib in (current, self._space.ours(current))]
        for side in sides:
            side.obscure = self.config.obscure
        return tuple(overlap_of(name, clashes, *sides) for name, clashes in found.items())

    def _clashes(self, current: Element) -> dict[str, list[str]]:
        found: dict[str, list[str]] = {}
        for clash in self._space.clashes(current):
            found.setdefault(clash.owner, []).append(str(clash))
        return found

    def present(self) -> Element:
        """The CIB as it is now, not to be changed."""
        return self._space.present()

    def go_on(self) -> None:
        """Ask the node that is the place now: the one that was asked so far may be lost."""
        opened = self._connection.opened
        if opened is not None and opened.source != self._connection.place():
            self._connection.end()

    def break_off(self) -> None:
        """End what waits for the cluster in another thread: it fails as if the connection were lost."""
        self._connection.end()

    def commit(self, *, force: bool = False, shown: Element | None = None) -> list[str]:
        """Make it real; what there is to say about it.

        force: in spite of errors that the cluster would take. shown: what the user has agreed to, and nothing else.
        """
        self._connection.end()  # what is done over one connection is one change, which is taken back as a whole
        self._connection.purpose = OF_DRAFT
        self.notes.taken()
        began = time.time()
        try:
            self._space.commit(force=force, shown=shown)
        except HashellError:
            self._connection.end()  # it may be the connection that is to blame: the next try has a new one
            raise
        self._undone.clear()
        self._done.append(Done(began, COMMIT, ended=time.time()))
        return self.notes.taken()

    def save(self, path: Path) -> None:
        """Write the whole configuration as text, which `configure load update FILE` reads."""
        try:
            write_atomically(path, self.config.show(reveal=True) + "\n")
        except OSError as error:
            raise HashellError(UnwritableCib(path=str(path), reason=error.strerror or str(error))) from None

    def load(self, path: Path) -> None:
        """Put what a file defines into the draft, in place of objects of the same name."""
        try:
            text = read_text(path)
        except OSError as error:
            raise HashellError(UnreadableFile(path=str(path), reason=getattr(error, "strerror", "") or "")) from None
        statements = self._space.parser.parse_text(text, str(path)).check()
        self._space.apply(statements, Mode.UPDATE)
        self._space.loaded.update(statement.id for statement in statements)
        self._note(f"configure load update {shlex.quote(str(path))}")

    def keep(self) -> None:
        """Have it wait for the next session. Raises HashellError."""
        kept = Kept(self._connection.place())
        if self.pending:
            kept.add(self.original.root, self.config.root, self._drawn())
        else:
            kept.release()

    def write_down(self) -> None:
        """Have the next session find it, should this one die. Raises HashellError."""
        kept = Kept(self._connection.place())
        if self.pending:
            kept.hold(self.original.root, self.config.root, self._drawn())
        else:
            kept.release()

    def _drawn(self) -> str:
        """What was done since the last commit."""
        since = max((number for number, one in enumerate(self._done, 1) if one.command == COMMIT), default=0)
        return in_one(self._done[since:])

    def resume(self) -> Resumed | None:
        """Go on with the draft that waits. None: none waits."""
        found = Kept(self._connection.place()).take(self.original.root)
        if found is None:
            return None
        with self._space.change():
            self.config.root = found.root
        self._note(found.command)
        return found

    def close(self) -> None:
        self._connection.close()


def _listed(found: Iterable[Diagnostic]) -> list[Finding]:
    """Each once, errors first."""
    listed = [Finding(getattr(one, "owner", ""), one) for one in dict.fromkeys(found)]
    return sorted(listed, key=lambda finding: not finding.is_error)
