"""Handlers of `configure template`. A template is a file of wizard parameters that can be edited and applied later."""

from __future__ import annotations

import configparser
import re
import subprocess
from pathlib import Path

from hashell.authoring.wizards import Wizard, is_wizard, load_wizard, wizard_names
from hashell.client.diagnostics import failed
from hashell.grammar.edit.statements import Mode
from hashell.model.secrets import redact_configuration
from hashell.shell.commands.configure.external_editor import editor_command
from hashell.shell.commands.configure.load_command import apply_loaded
from hashell.shell.commands.script.wizards import parse_assignments
from hashell.shell.preferences import preferences_file
from hashell.shell.session import Session
from hashell.system.atomicfile import write_atomically
from hashell.system.limited_reads import read_settings_text


def template_directory() -> Path:
    """Return the directory of saved templates, inside the user's configuration directory."""
    return preferences_file().parent / "templates"


def saved_names() -> list[str]:
    return sorted(path.stem for path in template_directory().glob("*.conf"))


def _path(name: str, *, there: bool = True) -> Path:
    if not re.fullmatch(r"[A-Za-z0-9_][\w.-]*", name):
        raise failed(f"invalid template name '{name}'", "use letters, digits, . _ -", reason="invalid-name")
    path = template_directory() / f"{name}.conf"
    if there and not path.is_file():
        known = saved_names()
        raise failed(
            f"there is no template {name}",
            f"available: {' '.join(known)}" if known else "template new …",
            reason="no-such-template",
        )
    return path


def _write(path: Path, text: str) -> None:
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        write_atomically(path, text)
    except OSError as error:
        raise failed(f"cannot write {path}: {error.strerror}", reason="cannot-write") from None


def new(session: Session, words: list[str]) -> None:
    """Create a template file that holds the parameters of one or more wizards.

    If the user gives only a wizard's name, the template gets that name. A number is appended if the name is already in
    use.
    """
    cut = words.index("params") if "params" in words else len(words)
    head, given = words[:cut], parse_assignments(words[cut + 1 :], "new [NAME] SCRIPT… [params NAME=VALUE…]")
    alone = len(head) == 1 and is_wizard(head[0])
    name, scripts = (_free_name(head[0]), head) if alone else ("".join(head[:1]), head[1:])
    if not scripts:
        raise failed(
            f"no wizard script was specified for template {name}",
            f"scripts: {' '.join(wizard_names())}",
            reason="missing-argument",
        )
    path = _path(name, there=False)
    if path.exists() and not session.options.force:
        raise failed(
            f"template {name} already exists",
            f"template edit {name}, or template delete {name}",
            reason="template-exists",
        )
    wizards = [load_wizard(script) for script in dict.fromkeys(scripts)]
    if len(wizards) == 1 and not alone and wizards[0].has("id"):
        given.setdefault("id", name)
    unknown = [key for key in given if not any(wizard.has(key) for wizard in wizards)]
    if unknown:
        raise failed(
            f"none of the specified scripts has a parameter {' '.join(unknown)}",
            f"`script show {scripts[0]}` lists its parameters",
            reason="no-such-parameter",
        )
    _write(path, "\n".join(line for wizard in wizards for line in _section(wizard, given)))
    session.template = name
    session.note(f"template {name} created; `template edit {name}` to fill it in, `template apply {name}` to use it")


def _free_name(name: str) -> str:
    taken = saved_names()
    return next(free for free in (name, *(f"{name}-{n}" for n in range(1, len(taken) + 2))) if free not in taken)


def _section(wizard: Wizard, given: dict[str, str]) -> list[str]:
    """Return the lines in which a user fills in one wizard's parameters in a `configure template` file.

    Each `name = value` line is prefilled from `given` or with the parameter's default.
    """
    lines = [f"# {wizard.summary}", f"[{wizard.name}]"]
    for parameter in wizard.parameters:
        value = next((given[key] for key in (parameter.name, *parameter.names) if key in given), parameter.default)
        lines += [
            f"# {parameter.about}{' (required)' if parameter.required else ''}",
            f"{parameter.name} = {value}".rstrip(),
        ]
    return [*lines, ""]


def list_(session: Session, words: list[str]) -> None:
    if words != ["configs"]:
        session.out("scripts:   " + " ".join(wizard_names()))
    if words != ["templates"]:
        session.out("templates: " + (" ".join(saved_names()) or "none"))


def _selected_name(session: Session, words: list[str]) -> str:
    """Return the named template, or else the current one. Raises HashellError if there is neither."""
    name = words[0] if words else session.template
    if not name:
        raise failed("no template was specified, and none is loaded", "template load NAME", reason="missing-argument")
    return name


def _read(path: Path) -> str:
    try:
        return read_settings_text(path)
    except OSError as error:
        raise failed(f"{path}: {error.strerror}", f"template edit {path.name}", reason="invalid-file") from None


def generate(name: str) -> str:
    """Return the configuration statements that a template generates. Raises HashellError."""
    parser = configparser.ConfigParser(interpolation=None)
    parser.optionxform = str  # type: ignore[assignment,method-assign]
    path = _path(name)
    try:
        parser.read_string(_read(path), str(path))
    except configparser.Error as error:
        raise failed(f"{path}: {str(error).splitlines()[0]}", f"template edit {name}", reason="invalid-file") from None
    if not parser.sections():
        raise failed(
            f"the template file {path} has no section such as [SCRIPT], so it generates no configuration",
            f"recreate the template: template delete {name}, then template new {name} SCRIPT",
            reason="invalid-file",
        )
    return "".join(load_wizard(section).generate(dict(parser.items(section))) for section in parser.sections())


def show(session: Session, words: list[str]) -> None:
    session.out(redact_configuration(generate(_selected_name(session, words))).rstrip("\n"))


def load(session: Session, words: list[str]) -> None:
    """Print a template (a file of wizard parameters), and select it for later `configure template` commands.

    Without a name, clear the selection.
    """
    if not words:
        session.template = ""
        return
    session.out(_read(_path(words[0])).rstrip("\n"))
    session.template = words[0]


def edit(session: Session, words: list[str]) -> None:
    name = _selected_name(session, words)
    path = _path(name)
    command = editor_command(session.preferences.get("core.editor"))
    if subprocess.run([*command, str(path)]).returncode != 0:
        raise failed(
            f"the editor {command[0]} ended with an error",
            "any changes that the editor saved remain in the template",
            reason="program-failed",
        )
    generate(name)


def apply(session: Session, words: list[str]) -> None:
    """Apply a template to the working copy, without committing: `apply [replace|update] [NAME]`."""
    if words[1:] in (["replace"], ["update"]) and words[0] not in ("replace", "update"):
        words = words[::-1]  # crmsh would ignore a late `update`, and replace the whole configuration
    named = words[:1] in (["replace"], ["update"])
    method = words[0] if named else "replace"
    name = _selected_name(session, words[1:] if named else words)
    statements = session.workspace.parser.parse_text(generate(name), f"(template {name})").check()
    if method == "replace":
        apply_loaded(session, statements, method)
    else:
        session.workspace.apply(statements, Mode.UPDATE)
    session.note(f"template {name} applied; `commit` activates it")


def delete(session: Session, words: list[str]) -> None:
    path = _path(words[0])
    try:
        path.unlink()
    except OSError as error:
        raise failed(f"cannot delete {path}: {error.strerror}", reason="cannot-delete") from None
    session.template = "" if session.template == words[0] else session.template
    session.note(f"template {words[0]} deleted")
