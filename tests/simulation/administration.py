"""The operations that run real commands: loading an old export, rolling back, deleting, and following advice."""

from __future__ import annotations

import re
from collections.abc import Callable
from copy import deepcopy
from functools import partial
from tempfile import NamedTemporaryFile

from lxml import etree

from hashell.authoring.record_keeping import keep_records
from hashell.grammar.configuration import Configuration
from hashell.model.hints import commands_in
from hashell.operations.actions import Action
from hashell.operations.harm import Harm
from hashell.stack.wire.cib import messages
from hashell.why.remedies import Effect, find_effect
from tests.simulation.choices import step
from tests.simulation.operations import Operator, heed
from tests.simulation.script import COMBINED, EXPORT_METHODS
from tests.simulation.session import Session, Waits
from tests.simulation.terminal import Terminal

#: Advice and unchanged exports must keep the data without the user's care, and a script is only warned anyway.
_TRUSTING = partial(heed, harms=(Harm.DUPLICATE,))
_FENCING_VERBS = {"node fence": "fence", "node clearstate": "confirm"}


class Administrator(Operator):
    def _open_terminal(self, name: str, session: Session, on_risks: Callable = _TRUSTING) -> Terminal:
        return Terminal(session, partial(self._announce, name), on_risks)

    @step("earlier method through", site=COMBINED)
    def load_export(self) -> None:
        """Apply, load or restore the configuration as it was before this round, or so many operations earlier."""
        method = self._pick.choice("method", EXPORT_METHODS)
        earlier = self._pick.choice("earlier", (0, 0, 0, 1, 2, 5))
        export = self.exports[-earlier:][0]
        self._begin(f"{method} of an export", partial(self._load_export, method, export))

    def _load_export(self, method: str, export: etree._Element, session: Session) -> Waits:
        terminal, text = self._open_terminal("load_export", session), Configuration(export).show()
        self.begun.append("load_export")
        if method in ("apply", "prune"):
            yield from terminal.apply(text, prune=method == "prune")
            return
        if method == "cibadmin":
            yield from self._replace_configuration(export, session)
            return
        # Besides the hosts' files, `cluster restore` does this to a running cluster.
        if method == "restore":
            method, text = "xml replace", etree.tostring(export, encoding="unicode")
        with NamedTemporaryFile("w", encoding="utf-8") as file:
            print(text, file=file, flush=True)
            yield from terminal.type(f"configure load {method} {file.name}")

    def _replace_configuration(self, export: etree._Element, session: Session) -> Waits:
        """Send an export as Pacemaker's `cibadmin --replace` does, which leaves the data records to the CIB manager.

        That tool does not stop resources in order before it deletes them, so the user does not use it for that.
        """
        current, replaced = session.read(), session.read()
        if not set(current.xpath("//primitive/@id")) <= set(export.xpath("//primitive/@id")):
            return
        replaced.replace(replaced.find("configuration"), deepcopy(export.find("configuration")))
        self._announce("load_export", current, keep_records(current, replaced).root)
        request = messages.command("cib_replace", section="configuration", data=export.find("configuration"))
        yield self._cluster.ask_cib(session.node.id, request).answers.__len__, 30.0

    @step("hits through", site=COMBINED)
    def revert(self) -> None:
        """Roll back the last changes."""
        line = f"configure rollback {self._pick.choice('hits', (1, 1, 2))}"
        self._begin(line, lambda session: self._open_terminal("revert", session).type(line))

    @step("subject through", site=COMBINED)
    def delete_running(self) -> None:
        """Delete a primitive, group or clone, unless the command warns that this endangers data."""
        line = f"resource delete {self._pick.choice('subject', self._site.list_top_ids())}"
        self._begin(line, lambda session: self._open_terminal("delete_running", session, heed).type(line))

    @step("remedy subject through", site=COMBINED)
    def follow_advice(self) -> None:
        """Run one of the commands that `status` and `why SUBJECT` suggest, even a last resort."""
        subject, number = self._pick.choice("subject", self._site.list_ids()), self._pick.choice("remedy", range(6))
        self._begin(f"advice on {subject}", partial(self._follow_advice, subject, number))

    def _follow_advice(self, subject: str, number: int, session: Session) -> Waits:
        terminal = self._open_terminal("follow_advice", session)
        status = yield from terminal.type("status")
        why = yield from terminal.type(f"why {subject} --output-as=json")
        suggested = dict.fromkeys([*re.findall(r'"remedy": ?"([^"]+)"', why), *commands_in(status)])
        lines = [line for line in suggested if find_effect(line)[0] != Effect()]  # The others only show something.
        # The model of the remote node runs only its job.
        lines = [line for line in lines if line != "configure delete only-job"]
        self._cluster.note(f"ADVICE {lines}")
        if lines:
            yield from self._follow(lines[number % len(lines)], terminal, session)

    def _follow(self, line: str, terminal: Terminal, session: Session) -> Waits:
        self._cluster.note(f"OPERATION follows `{line}`")
        self.begun.append("follow_advice")
        command, _, name = line.rpartition(" ")
        node = next((node for node in self._cluster.nodes.values() if node.name == name), None)
        if line.startswith("cluster start"):  # It would use SSH.
            if node and node.machine.has_power:
                node.boot()
        elif command in _FENCING_VERBS:  # Before a confirmation, the user switches the node off.
            if node:
                yield from self._act(Action(_FENCING_VERBS[command], name), session)
        else:
            if line.startswith("resource force-promote"):
                self._cluster.writer.forced.add(name)
            yield from terminal.type(line)
