"""Editor actions for constraints, groups and fencing."""

from __future__ import annotations

import os
from collections.abc import Sequence
from functools import partial

from lxml import etree

from hashell.authoring.forms.bindings import Members
from hashell.authoring.forms.collectives import sort_by_start_order
from hashell.authoring.forms.constraints.sentence import load_sentence, new_sentence
from hashell.authoring.forms.factory import form_of
from hashell.client.device_probe import probe_device_in_cluster
from hashell.client.sources import LiveSource
from hashell.grammar.configuration import Configuration
from hashell.grammar.constraint_text.dependencies import sentences_in
from hashell.grammar.editable_cib import object_id
from hashell.model.diagnostics import HashellError
from hashell.tui.config_editor.add_dialog import AddDialog, agents_of
from hashell.tui.config_editor.constraint_editor import ConstraintEditor
from hashell.tui.config_editor.fencing_page import FencingPage, FencingScreen
from hashell.tui.config_editor.form_view import FormView
from hashell.tui.config_editor.graph_view import GraphScreen
from hashell.tui.config_editor.layout import StudioBase
from hashell.tui.config_editor.object_editor import Editor
from hashell.tui.draft.draft import Draft
from hashell.tui.draft.tree import RULES, SERVICES, Entry
from hashell.tui.screens.dialogs import if_answered
from hashell.tui.screens.pick_list import PickList
from hashell.tui.type_ahead import OPENING


class ConstraintCommands(StudioBase):
    """Key handlers for constraints, groups and fencing. The subclass supplies the methods that open editors."""

    _said: tuple[Configuration | None, dict[str, str]] = (None, {})  # cached sentences of one configuration

    async def open_editor(self, editor: Editor, about: str, title: str) -> None:
        raise NotImplementedError

    async def add(self, what: str, **given: str) -> None:
        raise NotImplementedError

    def may_edit(self) -> bool:
        raise NotImplementedError

    def title_of(self, entry: Entry) -> str:
        """Return an object's label in the configuration tree. Constraints are described in plain English."""
        return self._sentence(entry) or super().title_of(entry)

    def _sentence(self, entry: Entry) -> str:
        picture = self.desk.picture
        if self._said[0] is not picture.config:
            known = sentences_in(picture.original.configuration) | sentences_in(picture.config.configuration)
            self._said = picture.config, known
        return self._said[1].get(entry.id, "") if entry.section == RULES else ""

    def _about(self, entry: Entry | None) -> str:
        """Return the help line for a configuration object.

        For a constraint, this is its full plain-English description, which the tree may truncate.
        """
        return (self._sentence(entry) if entry is not None else "") or super()._about(entry)

    async def open_rule(self, name: str) -> bool:
        """Open a constraint for editing as a fill-in-the-blanks sentence. Return False if it is too complex."""
        rule = await self.desk.build_form(lambda config, _: load_sentence(config, name))
        if rule is None:
            return False
        await self.open_editor(ConstraintEditor(rule), name, name)
        return True

    async def action_rule(self) -> None:
        """Start a new constraint for the selected resource."""
        if not self.may_edit():
            return
        entry = self.outline.entry
        about = entry.id if entry is not None and entry.section == SERVICES else ""
        rule = await self.desk.build_form(lambda config, _: new_sentence(config, about))
        await self.open_editor(ConstraintEditor(rule), "", "a new rule")

    async def action_group(self) -> None:
        """Add the selected resource to a new or existing group. If it is already in one, edit that group."""
        if not self.may_edit():
            return
        entry, config = self.outline.entry, self.desk.picture.config
        here = config.find(entry.id) if entry is not None else None
        alone = [
            each
            for each in config.objects()
            if each.tag == "primitive" and not config.query.is_fence_device(each) and config.container_of(each) is None
        ]
        groups = [each for each in config.objects() if each.tag == "group" and config.container_of(each) is None]
        holder = config.container_of(here) if here is not None and here.tag == "primitive" else here
        if holder is not None and holder.tag == "group":
            self.outline.go_to(object_id(holder))
            await self.run_action("edit")
        elif here in alone and (others := [*groups, *(one for one in alone if one is not here)]):
            self._choose_group_partner(object_id(here), others)
        else:
            await self.add("group")

    def _choose_group_partner(self, name: str, others: Sequence[etree._Element]) -> None:
        """Ask the user which resource or group to group this resource with, then open the group's form."""
        groups = {
            object_id(one): Members(self.desk.picture.config.find).read(one) for one in others if one.tag == "group"
        }

        def about(one: etree._Element) -> str:
            if one.tag == "group":
                return f"the group of {groups[object_id(one)]}"
            return self.desk.picture.config.query.agent(one).spec

        def chosen(other: str | None) -> None:
            if other is not None and other in groups:
                self.run_worker(self._join(name, other), group=OPENING)
            elif other is not None:
                members = sort_by_start_order(self.desk.picture.config, (name, other))
                self.run_worker(self.add("group", members=" ".join(members)))

        items = [(object_id(one), object_id(one), about(one)) for one in others]
        self.app.push_screen(
            PickList(f"What runs together with {name}?", lambda text: [one for one in items if text.strip() in one[0]]),
            chosen,
        )

    async def _join(self, name: str, group: str) -> None:
        """Open the edit form of `group` with the resource `name` appended to its members.

        Adding the resource at the end avoids restarting the existing members.
        """
        try:
            form = await self.desk.build_form(lambda config, agents: form_of(config, agents, group))
        except HashellError as error:
            self.show_error(error)
        else:
            self.outline.go_to(group)
            await self.open_editor(FormView(form, typed={"members": f"{form.values['members']} {name}"}), group, group)

    def action_graph(self) -> None:
        def chosen(name: str | None) -> None:
            if name and self.outline.go_to(name):
                self.run_worker(self.run_action("edit"), group=OPENING)

        entry = self.outline.entry
        wanted = entry.id if entry is not None else ""
        self.app.push_screen(GraphScreen(self.view, self.desk.picture.config, wanted), chosen)

    def came(self) -> None:
        super().came()
        for above in self.app.screen_stack:
            if isinstance(above, FencingScreen):
                above.show(self.desk.picture.config.root)
            elif isinstance(above, GraphScreen):
                above.show(self.desk.picture.config)

    def action_fencing(self) -> None:
        def chosen(found: FencingPage.Chosen | FencingPage.Wanted | FencingPage.SwitchedOn | None) -> None:
            if isinstance(found, FencingPage.Wanted):
                if self.may_edit():
                    self.run_worker(self._add_device(found.node), group=OPENING)
            elif isinstance(found, FencingPage.SwitchedOn):
                if self.may_edit():
                    self.run_worker(self._switch_fencing_on(), group=OPENING)
            elif found is not None and self.outline.go_to(found.subject):
                self.run_worker(self.run_action("edit"), group=OPENING)
            elif self.only_passed:
                self.dismiss()
            self.only_passed = False

        source = self.view.watched.source
        ask = partial(probe_device_in_cluster, source, environ=os.environ) if isinstance(source, LiveSource) else None
        self.app.push_screen(FencingScreen(self.view, self.desk.picture.config.root, ask), chosen)

    async def _switch_fencing_on(self) -> None:
        if await self.change(Draft.switch_fencing_on):
            self.notify("fencing is enabled in the draft; press ^S to review and commit it")

    async def _add_device(self, node: str) -> None:
        """Let the user choose a fence agent, then open the form for a new fence device that uses it.

        `node` is the node that the device should fence, or '' if the configuration has no nodes yet.
        """
        question = f"Which device fences {node or 'a node'}?"
        hint = "ipmi, redfish, a power switch, a shared disk …"
        given = {"pcmk_host_list": node} if node else {}
        await self.choose_new_object(given, kind="stonith:", question=question, hint=hint)

    async def choose_new_object(self, given: dict[str, str], **options: str) -> None:
        """Show the Add dialog with these options, then the chosen object's form with the `given` field values."""
        agents, here, only = await self.desk.do(agents_of)
        dialog = AddDialog(self.desk.picture.config, agents, here, only=only, **options)
        self.app.push_screen(
            dialog, if_answered(lambda what: self.run_worker(self.add(str(what), **given), group=OPENING))
        )
