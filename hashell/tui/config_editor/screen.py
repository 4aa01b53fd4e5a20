"""The editor's main screen: the object tree on the left, an editor on the right, errors and a preview below."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from pathlib import Path

from textual import events
from textual.binding import Binding

from hashell.authoring.forms.catalogue import AS_TEXT
from hashell.authoring.forms.factory import form_of, new_form
from hashell.grammar.configuration import Configuration
from hashell.lightclass import dataclass
from hashell.model.diagnostics import HashellError
from hashell.prediction.impact import format_name_list
from hashell.tui.cluster_view import ClusterView
from hashell.tui.config_editor.conflict_dialog import ConflictDialog
from hashell.tui.config_editor.constraint_commands import ConstraintCommands
from hashell.tui.config_editor.draft_worker import DraftWorker
from hashell.tui.config_editor.file_dialog import FileDialog, saved_message
from hashell.tui.config_editor.form_view import FormView
from hashell.tui.config_editor.key_bindings import COMMANDS, MISTYPED
from hashell.tui.config_editor.layout import FOLLOW_SECONDS
from hashell.tui.config_editor.object_editor import Editor
from hashell.tui.config_editor.review import Review
from hashell.tui.config_editor.text_view import TextView
from hashell.tui.draft.changes import DraftConflict
from hashell.tui.draft.draft import Draft
from hashell.tui.draft.tree import RULES, Entry, descendant_ids
from hashell.tui.key_bindings import help_lines
from hashell.tui.screens.dialogs import Choose, Confirm, if_answered
from hashell.tui.screens.pages import Help
from hashell.tui.type_ahead import OPENING
from hashell.tui.widgets.grid import Grid

NOTHING_TO_UNDO = "there is nothing to undo in the draft; to roll back a commit, press Esc z"

_ALL = "*"  # the choice to delete a container with its members


@dataclass(frozen=True)
class CancelledEdit:
    """The saved state of an edit that the user cancelled, kept so that undo can restore the input."""

    editor: Editor
    about: str
    title: str
    written: Configuration


class Studio(ConstraintCommands):
    """The configuration editor screen for one cluster.

    Esc returns to the monitor's main screen and keeps the uncommitted changes.

    `wanted` lists object ids, and the cursor starts on the first one that exists. `begin` names an editor action to run
    as soon as the screen opens. `can_save` is whether the user may write the configuration to a file.
    """

    BINDINGS = [
        *(Binding(command.key, command.action, command.title) for command in COMMANDS),
        Binding("e", "edit", "Edit"),
        Binding("0,q", "leave", "Board"),
        Binding("delete", "delete", "Delete"),
    ]

    def __init__(
        self,
        desk: DraftWorker,
        view: ClusterView,
        *,
        can_edit: bool = True,
        can_save: bool = True,
        wanted: tuple[str, ...] = (),
        begin: str = "",
    ) -> None:
        super().__init__(desk, view, can_edit=can_edit)
        self._wanted, self._begin, self._can_save = wanted, begin, can_save
        self.only_passed = begin == "fencing"
        self._title = ""  # title of the open editor
        self._abandoned: CancelledEdit | None = None  #: until the draft is changed

    async def on_mount(self) -> None:
        self.run_worker(self._open(), group=OPENING)

    async def _open(self) -> None:
        if not await self.change(lambda draft: None):
            return
        if (lost := self.desk.take_resumed()) is not None:
            self.notify(lost, timeout=10, markup=False)
        await self.follow()  # a resumed draft may be based on an old CIB
        next((name for name in self._wanted if self.outline.go_to(name)), "")
        self.set_interval(FOLLOW_SECONDS, self.follow)
        if self._begin:
            await self.run_action(self._begin)

    def may_edit(self) -> bool:
        """Return whether an edit can be started; if not, show the reason."""
        if not self.can_edit:
            self.notify("cannot change the configuration: this view is read-only", severity="warning")
        elif self.editor is not None:
            self.notify("another edit is open: first accept it (Enter) or cancel it (Esc)", severity="warning")
        return self.can_edit and self.editor is None

    def on_configuration_tree_moved(self) -> None:
        if self.editor is None:
            self.show_object()

    def on_grid_chosen(self, event: Grid.Chosen) -> None:
        event.stop()  # the board would handle this message too
        self.run_worker(self.action_edit(), group=OPENING)

    # -- editing ------------------------------------------------------------------------------------------------

    async def open_editor(self, editor: Editor, about: str, title: str, written: Configuration | None = None) -> None:
        """Show an editor widget in the right pane for the object with the id `about` ('' for a new object).

        `written` is the draft configuration on which the edit is based, by default the current one. It is kept to
        detect whether another user changes the object during the edit.
        """
        self.written = written or self.desk.picture.config
        await self.close_editor()
        self.edited, self._title, self._abandoned = about, title, None
        self.query_one("#studio-look").display = False
        self.outline.can_focus = False  # keys must not act on the tree during an edit
        self.write("title", title)
        await self.query_one("#studio-work").mount(editor)
        editor.focus_first()
        self.draw()

    async def close_editor(self) -> None:
        self.outline.can_focus = True
        await self.query(Editor).remove()
        self.query_one("#studio-look").display = True
        self.outline.focus()

    async def action_edit(self) -> None:
        """Edit the selected object in the constraint editor or a form or, if neither supports it, as crm text."""
        entry = self.outline.entry
        if entry is None or entry.mark == "-":
            await self.action_text()
            return
        if not self.may_edit():
            return
        if entry.section == RULES and await self.open_rule(entry.id):
            return
        try:
            form = await self.desk.build_form(lambda config, agents: form_of(config, agents, entry.id))
        except HashellError:
            await self.action_text()
        else:
            await self.open_editor(FormView(form), entry.id, entry.title)

    async def action_text(self) -> None:
        entry = self.outline.entry
        if entry is None:
            self.outline.action_fold()
        elif entry.mark == "-":
            self.notify("this object was deleted; ^Z restores it", severity="warning")
        elif self.may_edit():
            text = self.desk.picture.text(entry.id, reveal=True).replace("\t", "    ")
            await self.open_editor(
                TextView(text, self.knowledge, self.words, entry.id), entry.id, f"{entry.title} as text"
            )

    async def action_add(self) -> None:
        if self.may_edit():
            await self.choose_new_object({})

    async def add(self, what: str, **given: str) -> None:
        """Open a form for a new object, or for an existing singleton such as the cluster options.

        `given` holds initial field values.
        """
        if what == AS_TEXT:
            await self.open_editor(TextView("", self.knowledge, self.words), "", "new")
            return
        try:
            form = await self.desk.build_form(lambda config, agents: new_form(config, agents, what))
        except HashellError as error:
            self.show_error(error)
        else:
            await self.open_editor(FormView(form, given), form.subject, form.title)

    def on_editor_changed(self, event: Editor.Changed) -> None:
        if self.editor is None:  # already accepted into the draft
            return
        ahead = self.clear_preview() if event.statement is None else self.look_ahead(event.statement)
        self.run_worker(ahead, group="check", exclusive=True)

    async def on_editor_done(self, event: Editor.Done) -> None:
        await self._put(event.statement)

    async def _put(self, text: str) -> bool:
        """Apply the edited statement to the draft and select its object. Return False after an error or conflict."""
        edited, written, overlaps = self.edited, self.written.root, list[DraftConflict | None]()
        if edited and not self._is_typed:  # unchanged, so do not create an undo step
            await self.on_editor_left()
            return True
        await self.follow()
        known = {entry.id for entry in self.desk.picture.entries}
        if not await self.change(lambda draft: overlaps.append(draft.put(text, edited, written))):
            return False
        if overlaps[0] is not None:
            self._resolve_conflict(overlaps[0], text)
            return False
        await self.close_editor()
        self.came()
        new = next((entry.id for entry in self.desk.picture.entries if entry.id not in known), edited)
        self.outline.go_to(new)
        return True

    def _resolve_conflict(self, overlap: DraftConflict, text: str) -> None:
        """Ask the user to resolve a conflict with a commit made while the object was being edited."""
        edited, written = self.edited, self.written.root

        async def settle(mine: bool) -> None:
            if not mine or await self.change(lambda draft: draft.put(text, edited, written, settled=True)):
                await self.close_editor()
                self.came()

        def decided(mine: bool | None) -> None:
            if mine is not None:
                self.run_worker(settle(mine), group=OPENING)

        self.app.push_screen(ConflictDialog(overlap, self.styles_by_word), decided)

    @property
    def _is_typed(self) -> bool:
        """Whether the open editor holds unsaved input."""
        return self.editor is not None and (self.editor.is_typed or self.editor.was_left)

    async def on_editor_left(self) -> None:
        """Close an object's editor when the user cancels it, keeping the typed input so that undo can restore it."""
        editor, left = self.editor, None
        if editor is not None and self._is_typed:
            again = editor.again()
            again.was_left = True
            left = CancelledEdit(again, self.edited, self._title, self.written)
        await self.close_editor()
        self.came()
        self._abandoned = left
        if left is not None:
            self.notify("edit cancelled; ^Z restores what you typed")

    def on_editor_explained(self, event: Editor.Explained) -> None:
        self.explain(event.text)

    # -- the draft ----------------------------------------------------------------------------------------------

    async def action_delete(self) -> None:
        entry = self.outline.entry
        if entry is None or entry.mark == "-" or not self.may_edit():
            return
        parts = descendant_ids(entry, self.desk.picture.entries)
        if not parts:
            await self._delete([entry.id])
            return

        def chosen(which: str) -> None:
            self.run_worker(self._delete([entry.id, *parts] if which == _ALL else [entry.id]))

        stay = "is kept" if len(parts) == 1 else "are kept"
        choices = [
            (_ALL, f"with {format_name_list(parts)}"),
            (entry.id, f"the {entry.keyword} only: {format_name_list(parts)} {stay}"),
        ]
        self.app.push_screen(Choose(f"Delete {entry.title}", choices), if_answered(chosen))

    async def _delete(self, names: list[str]) -> None:
        entries, here = self.desk.picture.entries, self.outline.entry
        await self.change(lambda draft: draft.delete(*names))
        self._select_neighbour(entries, here)

    def _select_neighbour(self, entries: Sequence[Entry], here: Entry | None) -> None:
        """Move the cursor to the nearest remaining object if the selected one was removed from the tree.

        `entries` and `here` are the tree's contents and selection before the change.
        """
        left = {entry.id for entry in self.desk.picture.entries}
        if here is not None and here.id not in left:
            near = [entry for entry in entries if entry.section == here.section]
            place = near.index(here)
            beside = [*near[place + 1 :], *reversed(near[:place])]
            next((entry for entry in beside if entry.id in left and self.outline.go_to(entry.id)), None)

    def action_discard(self) -> None:
        """Ask for confirmation, then reset the draft to the cluster's configuration."""
        if not self.may_edit():
            return
        count = self.desk.picture.changed
        if not count:
            self.notify("the draft has no changes")
            return
        what = "1 changed object is" if count == 1 else f"{count} changed objects are"
        effect = f"{what} reverted to the cluster's version. ^Z restores the draft."
        discard = if_answered(lambda _: self.run_worker(self.change(Draft.discard), group=OPENING))
        self.app.push_screen(Confirm("Discard the draft?", effect), discard)

    async def action_undo(self) -> None:
        if (left := self._abandoned) is not None:  # reopen the cancelled editor, with its input restored
            await self.open_editor(left.editor, left.about, left.title, left.written)
        elif self.may_edit():
            await self._step(Draft.undo, NOTHING_TO_UNDO)

    async def action_redo(self) -> None:
        if self.may_edit():
            await self._step(Draft.redo, "there is nothing to redo")

    async def change(self, work: Callable[[Draft], object]) -> bool:
        self._abandoned = None
        return await super().change(work)

    async def _step(self, step: Callable[[Draft], bool], otherwise: str) -> None:
        done: list[bool] = []
        entries, here = self.desk.picture.entries, self.outline.entry
        known = {entry.id for entry in entries}
        if await self.change(lambda draft: done.append(step(draft))) and done == [False]:
            self.notify(otherwise, severity="warning")
        new = next((entry.id for entry in self.desk.picture.entries if entry.id not in known), "")
        if not new or not self.outline.go_to(new):
            self._select_neighbour(entries, here)

    async def action_review(self) -> None:
        """Open the pre-commit review screen, first applying any edit in progress so that the commit includes it."""
        if self.editor is not None:
            text = self.editor.whole()
            if text is None or not await self._put(text):
                return
        if not self.may_edit():
            return
        await self.follow()  # the commit would refuse a preview that is based on an older CIB
        if not self.desk.picture.changed:
            self.notify("the draft has no changes")
            return
        known = self.forecast if self.is_restricted_by_acls() else self.forecaster.known(self.desk.picture.config.root)
        self.app.push_screen(Review(self.desk, self.view, self.styles_by_word, known), lambda _: self.came())

    def action_save(self) -> None:
        def named(text: str | None) -> None:
            path = Path(text or "").expanduser()
            if text and path.is_file():
                effect = f"{path.absolute()} already exists."
                self.app.push_screen(Confirm("Overwrite the file?", effect), lambda yes: save(path) if yes else None)
            elif text:
                save(path)

        def save(path: Path) -> None:
            self.run_worker(self._save(path))

        if not self._can_save:
            self.notify("cannot save to a file: this view is read-only", severity="warning")
            return
        question = "Save the whole configuration as text, to load it elsewhere:"
        self.app.push_screen(FileDialog(question, self._file(), "Save"), named)

    def _file(self) -> str:
        return f"{self.view.shown.board.cluster_name or 'cluster'}.crm"

    async def _save(self, path: Path) -> None:
        if await self.change(lambda draft: draft.save(path)):
            self.notify(saved_message(path), markup=False)

    def action_load(self) -> None:
        def named(path: str | None) -> None:
            if path:
                self.run_worker(self.change(lambda draft: draft.load(Path(path).expanduser())), group=OPENING)

        if self.may_edit():
            question = "Load a .crm file into the draft, replacing objects of the same name:"
            there = sorted(Path().glob("*.crm"), key=lambda path: (path.name != self._file(), path.name))
            self.app.push_screen(FileDialog(question, there[0].name if there else "", "Load"), named)

    # -- navigation ---------------------------------------------------------------------------------------------

    def action_next_finding(self) -> None:
        names = [finding.about for finding in self.findings if finding.about]
        here = self.outline.entry
        if not names:
            self.notify("the configuration has no errors or warnings")
            return
        place = names.index(here.id) + 1 if here is not None and here.id in names else 0
        self.outline.go_to(names[place % len(names)])

    def action_fold(self) -> None:
        self.outline.action_fold()

    def on_key(self, event: events.Key) -> None:
        """Show a hint with the correct shortcut if the user pressed its letter in the wrong case."""
        if self.editor is None and (meant := MISTYPED.get(event.key)) is not None:
            self.notify(f"key {event.key} does nothing here: press {meant.key} for {meant.title}", severity="warning")

    def action_help(self) -> None:
        self.app.push_screen(Help("The configuration", help_lines(COMMANDS)))

    async def action_leave(self) -> None:
        if self.editor is None:
            self.dismiss()
        else:
            await self.on_editor_left()
