"""The working copy behind the configure level: reading, applying, checking and committing.

See docs/reference/crm-language.md 5.1 and 5.3.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING, Protocol

from lxml import etree

from hashell.authoring.agents import ClusterAgents
from hashell.authoring.diagnostics import NotCommitted
from hashell.authoring.yielding import without_changes_of
from hashell.client.diagnostics import Conflict, Note
from hashell.grammar.cib import Cib, object_id
from hashell.grammar.configuration import Configuration
from hashell.grammar.diagnostics import CheckError, CheckWarning, OneNodeOnly, OrderCycle, UnknownNode, UnusableValue
from hashell.grammar.parser import CrmParser
from hashell.lightclass import dataclass
from hashell.model.advice import commands_in
from hashell.model.diagnostics import Diagnostic, HashellError, Severity
from hashell.model.secrets import has_secrets, masked_lines
from hashell.model.threeway import Clash, merge, same
from hashell.model.version import CibVersion

if TYPE_CHECKING:
    from hashell.client.cluster import Cluster
    from hashell.client.connection import Connection
    from hashell.grammar.apply import Mode
    from hashell.grammar.tree import Statement

Element = etree._Element
UNDO_DEPTH = 50
_LATER = "`node show` lists the nodes; `configure commit force` takes one that joins later"


class Dialogue(Protocol):
    """What a face gives, so that its user is told and asked."""

    def tell(self, *diagnostics: Diagnostic) -> None:
        """Errors, warnings and notes."""

    def out(self, text: str) -> None:
        """A line of plain text."""

    def insist(self, question: str) -> bool:
        """Whether something is wanted although it is wrong."""


@dataclass(frozen=True)
class Choices:
    """How a user wants configurations shown and checked."""

    sort: bool = True  #: show objects by id, not in the order of the document
    hidden: tuple[str, ...] = ("passw*",)  #: globs for names whose values are not shown
    checked: bool = True  #: a commit looks for semantic errors
    relaxed: bool = False  #: semantic errors are warnings
    forced: bool = False  #: semantic errors hold no commit up
    at_once: bool = False  #: what is wrong with an object is said when it is changed, and not again by the commit


@dataclass(frozen=True)
class _Step:
    """A working copy of before, and the CIB that it was made from."""

    base: Element
    root: Element

    def after(self, base: Element) -> Element:
        """The same changes to the CIB as it is known now. Raises HashellError when others changed the same things."""
        return self.root if base is self.base else _merged(self.base, self.root, base)


class Workspace:
    """A CIB as read, and the copy being changed."""

    def __init__(self, connection: Connection, dialogue: Dialogue, choices: Choices | None = None) -> None:
        self._connection, self._dialogue = connection, dialogue
        self._choices = choices or Choices()
        self.parser = CrmParser()
        self.agents = ClusterAgents(connection)
        self.config: Configuration
        self._original: Configuration | None = None
        self._start: bytes | None = None  #: the text of the working copy when it was read; made when first compared
        self._base: Element
        self._earlier: list[_Step] = []
        self._later: list[_Step] = []  #: what was undone and can be done again
        self._said: list[CheckError] = []  #: what was found wrong with changed objects, and still is
        self._refused = b""
        self._planned: tuple[bytes, object] = (b"", None)  #: what was pending when a plan was shown, and the plan
        self.loaded: set[str] = set()  #: objects out of a file: it may be loaded before its nodes join
        self._read_by: Cluster | None = None  #: the connection that read the CIB; None for one that does not run
        #: A container that a script wanted and that was refused: what depends on it would be half a configuration.
        self.incomplete = ""
        self.reload()

    def reload(self) -> None:
        """Read the CIB again; changes are lost. Raises HashellError."""
        cib = self._connection.read_cib()
        self._base, self._read_by = cib, self._connection.opened
        self.incomplete = ""
        self.loaded.clear()
        self._earlier.clear()
        self._later.clear()
        self._said.clear()
        self._original = None
        self.config = Configuration(cib, self.agents, self.parser)  # changes are made to a copy
        self._start = None
        self._prefer(self.config)

    def follow(self, current: Element, settled: Mapping[str, bool] | None = None) -> None:
        """Go on from the CIB as it is now: what others changed is in the working copy, and what is pending stays so.

        settled: whether our version is taken of what both have changed, by owner. Raises HashellError with Conflict,
        nothing changed, when they changed the same things and nobody has decided.
        """
        theirs = [name for name, is_ours in (settled or {}).items() if not is_ours]
        ours = without_changes_of(theirs, self._base, self.config.root) if theirs else self.config.root
        self.config.root = _merged(self._base, ours, current, settled)
        self._base, self._original, self._start = current, None, None
        if settled:  # a step back does not ask again
            for steps in (self._earlier, self._later):
                merged = [merge(step.base, step.root, current, settled) for step in steps]
                steps[:] = [_Step(current, one.root) for one in merged if not one.clashes]

    def clashes(self, current: Element) -> tuple[Clash, ...]:
        """What others have changed that is changed here, too."""
        return merge(self._base, self.config.root, current).clashes

    def ours(self, current: Element) -> Element:
        """A CIB with what is pending, which wins where others have changed the same."""
        settled = {clash.owner: True for clash in self.clashes(current)}
        return merge(self._base, self.config.root, current, settled).root

    @property
    def original(self) -> Configuration:
        """The CIB as read, made when somebody compares with it."""
        if self._original is None:
            self._original = Configuration(self._base, self.agents, self.parser)
            self._prefer(self._original)
        return self._original

    def choose(self, choices: Choices) -> None:
        """The user changed his mind."""
        self._choices = choices
        for config in (self.config, *([self._original] if self._original is not None else [])):
            self._prefer(config)

    def _prefer(self, config: Configuration) -> None:
        config.sort, config.obscure = self._choices.sort, self._choices.hidden

    @property
    def pending(self) -> bool:
        return self._differs(_text(self.config))

    def _differs(self, text: bytes) -> bool:
        if self._start is None:
            self._start = _text(self.original)
        return self._start != text

    def mark_planned(self, plan: object) -> None:
        """Note that this was shown as the plan of what is pending."""
        self._planned = _text(self.config), plan

    @property
    def only_planned(self) -> bool:
        """Whether nothing was changed or committed since the plan was shown."""
        return bool(self._planned[0]) and self._planned[0] == _text(self.config)

    def knows(self, plan: object) -> bool:
        """Whether this very plan of what is pending was shown last."""
        return self.only_planned and self._planned[1] == plan

    # -- the present -----------------------------------------------------------------------------------------

    def present(self) -> Element:
        """The CIB as it is now, not to be changed. Raises HashellError.

        The working copy may be hours old, and what runs where is another thing now. The CIB is not read again for the
        command line that has just read it, nor while its cluster does not run.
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
        """The present with what is pending, as a commit would make it; not to be changed. Raises HashellError."""
        current = self.present()
        if current is self._base:
            return self.config.root
        base = current if replace else self._base
        try:
            return _merged(base, self.config.root, current)
        except HashellError:
            self._tell_overlap(base, self.config.root, current)
            raise

    # -- changes -------------------------------------------------------------------------------------------

    @contextmanager
    def change(self) -> Iterator[Element]:
        """One change of the working copy, whole or not at all, which `undo` takes back. Gives the document before it.

        Its side effects are told at the end.
        """
        with self.config.attempt() as before:
            yield before
        self._earlier.append(_Step(self._base, before))
        del self._earlier[:-UNDO_DEPTH]
        self._later.clear()
        notes, self.config.notes = self.config.notes, []
        self._dialogue.tell(*notes)
        if self._choices.at_once and self._choices.checked:
            self._warn(before)

    def apply(self, statements: Iterable[Statement], mode: Mode) -> None:
        """Apply statements. Raises HashellError with nothing changed."""
        from hashell.grammar.apply import apply_statements

        with self.change():
            apply_statements(self.config, statements, mode)

    def _warn(self, before: Element) -> None:
        """Say what is wrong with the objects that were just changed."""
        from hashell.grammar.check import check
        from hashell.grammar.selection import changed

        if self._hidden():
            return
        with suppress(HashellError):  # agents that are not installed here are looked for on the nodes
            self._connection.cluster()
        elements = changed(self.config, Configuration(before, self.agents, self.parser))
        names = [object_id(element) for element in elements]
        found = [f for f in check(self.config, elements) if isinstance(f, CheckError) and f.owner in names]
        new = [f for f in found if f not in self._said]
        self._said = [f for f in self._said if f.owner not in names] + found
        self._dialogue.tell(*(CheckWarning(message=f.text(), hint=f.remedy()) for f in new))

    def undo(self) -> bool:
        """Take the last change of the working copy back; False if there is none."""
        return self._step(self._earlier, self._later)

    def redo(self) -> bool:
        """Make the change again that was taken back last; False if there is none."""
        return self._step(self._later, self._earlier)

    def _step(self, source: list[_Step], target: list[_Step]) -> bool:
        """Go to the last step of `source` that makes a difference, and note in `target` what was there."""
        self._said.clear()
        current, now = _text(self.config), _Step(self._base, self.config.root)
        while source:
            self.config.root = source[-1].after(self._base)
            source.pop()
            if _text(self.config) != current:
                target.append(now)
                return True
        return False

    def keep_order(self, before: Element) -> None:
        """Leave objects in the order they had, when they were shown and given back in another one."""
        if self.config.sort:
            from hashell.grammar.edit.objects import keep_order

            keep_order(self.config, before)

    # -- differences and findings --------------------------------------------------------------------------

    def diff(self) -> list[str]:
        """Unified difference of the text forms, without the file lines; [] only if nothing is pending.

        Secrets are stars. Where one has changed, its line is among the differences all the same.
        """
        import difflib

        texts = [config.show(reveal=True) for config in (self.original, self.config)]
        if texts[0] == texts[1] and self.pending:  # what statements do not tell, such as the schema or an order
            texts = [_xml_text(config) for config in (self.original, self.config)]
        before, after = (text.splitlines() for text in texts)
        return masked_lines(difflib.unified_diff(before, after, lineterm=""), *texts)[2:]

    def diff_of(self, names: Iterable[str]) -> list[str]:
        """The same for some objects, one after the other and each as a whole, without the lines that say where."""
        from hashell.authoring.changedlines import changed_lines

        found: list[str] = []
        for name in names:
            there = [(config, config.find(name)) for config in (self.original, self.config)]
            texts = ["" if e is None else config.text_of(e, config.style(reveal=True)) for config, e in there]
            found += masked_lines(changed_lines(*(text.splitlines() for text in texts)), *texts)
        return found

    def findings(self, everything: bool = False) -> tuple[list[Diagnostic], list[Diagnostic]]:
        """What `faults` finds, each with a command to type next."""
        refused, found = self.faults(everything)
        there = self.config if everything or self._choices.at_once else self.original
        names = {object_id(element) for element in there.objects()} if refused or found else set()
        return [_with_command(f, names) for f in refused], [_with_command(f, names) for f in found]

    def faults(self, everything: bool = False) -> tuple[list[Diagnostic], list[Diagnostic]]:
        """What the schema refuses; and what the semantic check finds in changed (or all) objects, and lost fencing.

        Nothing is found in what access rules show in part: it would look wrong for what is missing.
        """
        if self._hidden():
            self._note("you may see a part of the configuration only: the cluster alone checks it")
            return [], []
        from hashell.authoring.addresses import taken_addresses
        from hashell.authoring.fencing import lost_fencing
        from hashell.grammar.check import check
        from hashell.grammar.checkfiles import absent_cards, absent_files
        from hashell.grammar.schema_rules import schema_faults
        from hashell.grammar.selection import changed

        elements = self.config.objects() if everything else changed(self.config, self.original)
        found = self._with_old_ones_allowed(check(self.config, elements))
        if not everything:
            found = self._with_strange_nodes_refused([*found, *self._new_beside(found)])
            found = self._downgrade_cycles(found)
        found += absent_files(self.config, elements, self.agents.has_file)
        found += absent_cards(self.config, elements, self.agents.has_file)
        found += [*taken_addresses(self.original, self.config), *lost_fencing(self.original, self.config)]
        return schema_faults(self.config), found

    def _new_beside(self, found: Collection[Diagnostic]) -> list[Diagnostic]:
        """What is wrong from now on with resources that did not change, as what held them together is gone."""
        from hashell.grammar.check import check_objects
        from hashell.grammar.selection import left_alone

        beside = left_alone(self.config, self.original)
        if not beside:
            return []
        before = [self.original.find(object_id(element)) for element in beside]
        old = check_objects(self.original, [element for element in before if element is not None])
        return [each for each in check_objects(self.config, beside) if each not in old and each not in found]

    def _with_old_ones_allowed(self, found: list[Diagnostic]) -> list[Diagnostic]:
        """The findings, with what the cluster lives with already as a warning: it holds no change up."""
        from hashell.grammar.check import unusable_values
        from hashell.grammar.checkclones import doubled

        if not any(isinstance(f, (UnusableValue, OneNodeOnly)) for f in found):
            return found
        objects = list(self.original.objects())
        old = [f for element in objects for f in unusable_values(self.original, element)]
        old += doubled(self.original, objects)
        return [_as_warning(f) if f in old else f for f in found]

    def _downgrade_cycles(self, found: list[Diagnostic]) -> list[Diagnostic]:
        """Turn the ordering cycles that must not block a commit into warnings.

        A cycle that the cluster already has would block other repairs. A CIB file without node states also accepts
        cycles that the user wrote out, as in crmsh.
        """
        from hashell.grammar.checkorders import list_order_cycles

        cycles = [f for f in found if isinstance(f, OrderCycle)]
        allowed = list_order_cycles(self.original) if cycles else []
        if self._base.find("status/node_state") is None:
            allowed += [cycle for cycle in cycles if not cycle.fatal and self._is_explicit(cycle)]
        return [
            CheckWarning(owner=f.owner, message=f.message, hint=f.hint)
            if isinstance(f, OrderCycle) and f in allowed
            else f
            for f in found
        ]

    def _is_explicit(self, cycle: OrderCycle) -> bool:
        """Return whether the cycle has existed since its constraints were defined, rather than since a later edit."""
        from hashell.grammar.checkorders import list_order_cycles

        for cib in (self.original, *(Cib(step.root) for step in self._earlier)):
            if all(cib.find(name) is not None for name in cycle.constraints):
                return any(each.constraints == cycle.constraints for each in list_order_cycles(cib))
        return True

    def _with_strange_nodes_refused(self, found: list[Diagnostic]) -> list[Diagnostic]:
        """The findings, with a node that does not exist as an error where it is first named, by hand."""
        from hashell.grammar.check import unknown_nodes

        if not any(isinstance(f, UnknownNode) for f in found):
            return found
        old = [f.message for element in self.original.objects() for f in unknown_nodes(self.original, element)]
        return [
            CheckError(owner=f.owner, message=f.message, hint=f"{f.hint} {_LATER}".lstrip())
            if isinstance(f, UnknownNode) and f.message not in old and f.owner not in self.loaded
            else f
            for f in found
        ]

    # -- commit --------------------------------------------------------------------------------------------

    def commit(
        self,
        *,
        force: bool = False,
        replace: bool = False,
        last: bool = False,
        known: Collection[Diagnostic] = (),
        shown: Element | None = None,
    ) -> bool:
        """Check and make the changes real. False: there was nothing to do. Raises HashellError.

        last: the working copy is not used any more, so it need not be read again. known: findings that held before the
        changes as well, and hold nobody up. shown: the CIB that the user has agreed to; another configuration than
        that is a Conflict, even if others have changed other parts.
        """
        text = _text(self.config)
        if not self._differs(text):
            return False
        if shown is not None:
            _agree(shown, self.config.root)
        self._refused = text
        cluster = self._connection.cluster()  # one that does not run is no place for a change
        self._approve(force, known)
        self._warn_of_unsafe_timing(cluster)
        self._connection.approve_change()

        def send() -> None:
            if replace:
                self._connection.run(cluster.replace(self.config.root))
            else:
                self._commit(shown)

        with self._connection.deferring_caveats(to_outer=True):  # a change that is in effect keeps its secrets
            if cluster.live and has_secrets(self.config.root):
                from hashell.client.secrets.commit import SecretDelivery

                old, new, forced = self.present(), self.outcome(replace=replace), force or self._choices.forced
                SecretDelivery(self._connection, old, new, self._dialogue.tell, force=forced).commit(
                    self.config.root, send
                )
            else:
                send()
            self._refused = b""
            if not last:
                self.reload()
        return True

    @property
    def was_refused(self) -> bool:
        """Whether these very changes were to be committed before, in vain."""
        return bool(self._refused) and self._refused == _text(self.config)

    def _commit(self, shown: Element | None) -> None:
        """Commit; changes that others made meanwhile survive if they do not touch ours. Raises HashellError."""
        base, mine = self._base, self.config.root
        meanwhile: list[Element] = []

        def edit(cib: Cib) -> None:
            if cib.root is base:
                cib.root = mine
                return
            meanwhile.append(cib.root)
            merged = _merged(base, mine, cib.root)
            if shown is not None:
                _agree(shown, merged)
            cib.root = merged

        try:
            self._connection.change(edit, read=base)
        except HashellError as error:
            if meanwhile and isinstance(error.diagnostics[0], Conflict):
                self._tell_overlap(base, mine, meanwhile[-1])
            raise
        if meanwhile and not same(base.find("configuration"), meanwhile[-1].find("configuration")):  # or a new term
            self._note("somebody else changed other parts of the configuration meanwhile; both are kept")

    def _tell_overlap(self, base: Element, mine: Element, current: Element) -> None:
        """Show what was changed meanwhile in the objects that are changed here too."""
        from hashell.authoring.changedlines import changed_lines, lines_of
        from hashell.grammar.selection import changed

        before, ours, theirs = (Configuration(c, self.agents, self.parser) for c in (base, mine, current))
        touched = {object_id(e): None for e in [*changed(ours, before), *changed(before, ours)]}
        other = {object_id(e): None for e in [*changed(theirs, before), *changed(before, theirs)]}
        for name in [name for name in other if name in touched]:
            self._dialogue.out(f"{name} as it is now (-) and as you want it (+):")
            for line in changed_lines(lines_of(theirs, name), lines_of(ours, name)):
                self._dialogue.out(f"  {line}")

    def _approve(self, force: bool, known: Collection[Diagnostic] = ()) -> None:
        if self.incomplete:
            raise HashellError(NotCommitted(errors=1, forcible=False, missing=self.incomplete))
        refused, found = self.findings()
        if not self._choices.checked:
            found = []
        said = [one.text() for one in self._said if not is_fatal(one)]
        if self._choices.relaxed:
            found = [_as_warning(f) for f in found]
        found = [f for f in found if f not in known]
        self._dialogue.tell(*refused, *(f for f in found if f not in refused and f.text() not in said))
        errors = [f for f in found if f.severity is Severity.ERROR]
        question = "".join(f"{f.text()}. " for f in errors if f.text() in said) + "Do you still want to commit"
        fatal = any(map(is_fatal, errors))
        forced = force or self._choices.forced
        if refused or fatal or (errors and not forced and not self._dialogue.insist(question)):
            count = len(refused) + len(errors)
            raise HashellError(NotCommitted(errors=count, forcible=not refused and not fatal))
        if errors and forced:
            self._note("commit forced")

    def _warn_of_unsafe_timing(self, cluster: Cluster) -> None:
        """Check the timeouts if this commit changes any. Other commits must not wait for an sbd disk."""
        from hashell.client.source import LiveSource
        from hashell.model.query import CibQuery
        from hashell.model.timingchecks import TimingSettings, read_settings

        if not isinstance(cluster.source, LiveSource):
            return
        settings = read_settings(CibQuery(self.config.root))
        if settings != TimingSettings() and settings != read_settings(CibQuery(self._base)):
            from hashell.client.nodetiming import check_timing

            self._dialogue.tell(*self._connection.run(check_timing(cluster.source.settings, settings)).hazards)

    def _hidden(self) -> bool:
        from hashell.client.cibcommands import partly_seen

        return partly_seen(self._base) and self._connection.cluster().live

    def _note(self, message: str) -> None:
        self._dialogue.tell(Note(message=message))


def _agree(shown: Element, wanted: Element) -> None:
    """Raises HashellError with Conflict when two CIBs have different configurations."""
    if not same(shown.find("configuration"), wanted.find("configuration")):
        raise HashellError(Conflict(expected=str(CibVersion.of(shown)), found=str(CibVersion.of(wanted))))


def _merged(base: Element, mine: Element, current: Element, settled: Mapping[str, bool] | None = None) -> Element:
    """`current` with the changes from `base` to `mine`. Raises HashellError with Conflict when they clash."""
    merged = merge(base, mine, current, settled)
    if merged.clashes:
        raise HashellError(Conflict(expected=str(CibVersion.of(base)), found=str(CibVersion.of(current))))
    return merged.root


def _with_command(finding: Diagnostic, names: Collection[str]) -> Diagnostic:
    """The finding with a command to type next: the one that opens its object, unless its hint has a better one.

    names: the objects that are still there to be opened after this command.
    """
    if not isinstance(finding, CheckError) or finding.owner not in names or commands_in(finding.hint):
        return finding
    opens = f"`configure edit {finding.owner}` opens it"
    return finding.but(hint=f"{finding.hint}; {opens}" if finding.hint else opens)


def is_fatal(finding: Diagnostic) -> bool:
    """Whether it cannot be committed by force either."""
    return isinstance(finding, CheckError) and finding.fatal


def _as_warning(finding: Diagnostic) -> Diagnostic:
    """A semantic error as the warning it is in relaxed mode; fatal ones stay."""
    if finding.severity is not Severity.ERROR or is_fatal(finding):
        return finding
    return CheckWarning(message=finding.text(), hint=finding.remedy())


def _xml_text(config: Configuration) -> str:
    from hashell.model.xmltext import pretty

    return f'<cib validate-with="{config.schema}">\n{pretty(config.configuration)}'


def _text(config: Configuration) -> bytes:
    """The CIB without its counters and status, for telling whether two are equal.

    Canonical, because others write the same attributes in another order.
    """
    from hashell.model.xmltext import canonical

    return canonical(config.configuration) + config.schema.encode()
