"""Handlers of `configure edit` and `filter`, which change the configuration with an external program.

See docs/protocols/crm-language.md 5.1.
"""

from __future__ import annotations

import os
import shlex
import shutil
import subprocess
import tempfile
from pathlib import Path

from lxml.etree import _Element as Element

from hashell.authoring.declarative_config.secret_masking import require_restored_secrets
from hashell.authoring.input_files import read_source
from hashell.client.diagnostics import failed
from hashell.grammar.edit import objects
from hashell.grammar.edit.legacy_syntax import convert_legacy
from hashell.grammar.edit.statements import Mode, apply_statements
from hashell.grammar.editable_cib import Cib, object_id
from hashell.grammar.selectors import select
from hashell.grammar.syntax_tree import Statement
from hashell.model.diagnostics import HashellError
from hashell.model.text.xml_format import pretty
from hashell.operations.commit import commit_workspace
from hashell.operations.deletions import refuse_deleting_running, refuse_empty_input
from hashell.shell.commands.configure.load_command import xml_statements
from hashell.shell.commit_preview import preview_if_disruptive
from hashell.shell.session import Session


def chosen_editor(preferred: str = "") -> str:
    """Return the editor from the preference, $VISUAL or $EDITOR, or ""."""
    return preferred or os.environ.get("VISUAL") or os.environ.get("EDITOR") or ""


def editor_command(preferred: str = "") -> list[str]:
    """Return the command line of the user's editor or of a default one. Raises HashellError if there is none."""
    chosen = chosen_editor(preferred)
    if chosen:
        return shlex.split(chosen)
    for name in ("vim", "vi", "emacs", "nano"):
        if shutil.which(name):
            return [name]
    raise failed("no editor found", "set EDITOR, or: options set editor PROGRAM", reason="not-installed")


def edit(session: Session, words: list[str]) -> None:
    """Open the selected objects in an editor, repeating until the text is valid or the user discards it."""
    if not session.terminal:
        raise failed("edit needs a terminal", "use load, filter or set in scripts", reason="terminal-required")
    as_xml, elements, text = _selection(session, words)
    command = editor_command(session.preferences.get("core.editor"))
    current = text
    while True:
        current = _edit_text(command, current, as_xml)
        if current == text:
            return
        before = session.workspace.config.root
        try:
            replace_selection(session, elements, current, as_xml)
            if not session.interactive:
                preview_if_disruptive(session)
                commit_workspace(session, session.workspace)  # commit here, so that rejected text can be edited again
            return
        except HashellError as error:
            session.workspace.config.root = before
            if session.options.force or session.options.yes:
                raise  # the prompt below would be answered with yes forever
            session.tell(*error.diagnostics)
            if not session.ask("Edit or discard changes (yes to edit, no to discard)?"):
                return


def filter_(session: Session, words: list[str]) -> None:
    """Pipe the selected objects through a shell command, and replace them with its output."""
    as_xml, elements, text = _selection(session, words[1:], for_program=True)
    try:
        result = subprocess.run(  # noqa: S602
            words[0], shell=True, input=text + "\n", capture_output=True, errors="surrogateescape"
        )
    except OSError as error:
        raise failed(f"filter: {words[0]}: {error.strerror}", reason="program-failed") from None
    if result.returncode != 0:
        reason = (result.stderr.strip().splitlines() or [f"exit status {result.returncode}"])[-1]
        raise failed(f"filter: {words[0]}: {reason}", reason="program-failed")
    if elements and not result.stdout.strip():
        raise failed(
            f"filter: {words[0]} printed nothing, so nothing was changed",
            "the filter must print the edited configuration; to delete objects, use `configure delete`",
            reason="empty-configuration",
        )
    if result.stdout.strip() != text.strip():
        replace_selection(session, elements, result.stdout, as_xml)


def _selection(session: Session, words: list[str], *, for_program: bool = False) -> tuple[bool, list[Element], str]:
    """Return whether XML was asked for, the selected objects and their text. Only a program gets the secrets."""
    space = session.workspace
    as_xml = words[:1] == ["xml"]
    chosen = select(space.config, words[1:] if as_xml else words, space.original)
    elements = space.config.objects() if chosen is None else chosen
    if as_xml:
        return True, elements, pretty(space.config.show_xml(chosen, reveal=for_program))
    if for_program:
        return False, elements, space.config.show(elements, reveal=True, one_line=True)
    return False, elements, space.config.show_both(elements)[1]


def run_editor(command: list[str], path: str) -> None:
    """Open a file in the editor. Raises HashellError if the editor fails."""
    try:
        status = subprocess.run([*command, path]).returncode
    except OSError as error:
        raise failed(
            f"{command[0]}: {error.strerror}", "set the environment variable EDITOR", reason="program-failed"
        ) from None
    if status != 0:
        raise failed(f"{command[0]} ended with status {status}; nothing was changed", reason="program-failed")


def _edit_text(command: list[str], text: str, as_xml: bool) -> str:
    modeline = "#vim:set syntax=pcmk\n" if Path(command[0]).name.startswith("vi") and not as_xml else ""
    handle, path = tempfile.mkstemp(prefix="hashell-", suffix=".xml" if as_xml else ".crm")
    try:
        with os.fdopen(handle, "w", encoding="utf-8", errors="surrogateescape") as file:
            file.write(text + "\n" + modeline)
        run_editor(command, path)
        edited = read_source(path)
    finally:
        os.unlink(path)
    return edited.removesuffix(modeline).rstrip("\n")


def replace_selection(session: Session, elements: list[Element], text: str, as_xml: bool) -> None:
    """Replace the selected objects with those in the edited text, deleting any that it omits."""
    space = session.workspace
    statements = (
        xml_statements(text, "the edited text") if as_xml else space.parser.parse_text(text, "(edited text)").check()
    )
    if elements and len(elements) == len(space.config.objects()):
        refuse_empty_input(statements)
    known = [(e.tag == "node", object_id(e)) for e in elements]
    with space.change(is_explicit=True) as before:
        _refuse_unselected_ids(session, known, statements)
        statements = convert_legacy(space.config, statements)
        apply_statements(space.config, statements, Mode.EDIT)
        require_restored_secrets(space.config, before)
        kept = {(s.is_node, s.id or "fencing_topology") for s in statements}
        gone = [name for is_node, name in known if (is_node, name) not in kept]
        cib = Cib(space.config.root)
        objects.delete(cib, [name for name in gone if cib.find(name) is not None])
        space.config.notes += [note for note in cib.notes if note.severity == "warning"]
        refuse_deleting_running(session, session.workspace, before)
        if not as_xml:
            space.keep_order(before)


def _refuse_unselected_ids(session: Session, known: list[tuple[bool, str]], statements: list[Statement]) -> None:
    config = session.workspace.config
    outside = [
        s.id
        for s in statements
        if s.id
        and (s.is_node, s.id) not in known
        and (config.find_node(s.id) if s.is_node else config.find(s.id)) is not None
    ]
    if outside:
        raise failed(
            f"elements {', '.join(outside)} already exist outside the edited selection",
            "include these ids in the selection, or use other ids",
            reason="id-in-use",
        )
