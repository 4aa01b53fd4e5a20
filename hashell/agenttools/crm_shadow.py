"""`crm_shadow`: prepare changes in a copy of the CIB, and commit them at once. The shell uses the same files."""

from __future__ import annotations

import argparse
import asyncio
import os
import shlex
import subprocess
import sys
from collections.abc import Iterator
from contextlib import suppress
from copy import deepcopy
from pathlib import Path

from lxml import etree

from hashell.agenttools.cib_access import CibAccess, open_cib, query_all, select_base_source
from hashell.agenttools.errors import ToolError
from hashell.agenttools.hazard_gate import add_risk_option, read_accepted, rehearse
from hashell.agenttools.options import Options
from hashell.agenttools.output import Output, add_document, add_text
from hashell.agenttools.schema_validation import validate_request
from hashell.agenttools.xml_io import read_xml
from hashell.client.sources import find_shadow
from hashell.model.cib import patchset
from hashell.model.cib.document import empty_cib
from hashell.model.cib.sections import HIGHEST_SCHEMA
from hashell.model.exit_codes import ExitCode
from hashell.model.schema import schema_names
from hashell.model.text.xml_format import pretty
from hashell.operations.shadows import base_path, keep_later_state, read_base, record_base
from hashell.settings import NodeSettings
from hashell.system.atomicfile import write_atomically

_TOOL = "crm_shadow"
_LOSSES = {
    "commit": "overwrites the cluster's configuration",
    "delete": "discards the shadow CIB",
    "reset": "discards the changes in the shadow CIB",
}


def _parse(words: list[str]) -> argparse.Namespace:
    options = Options(_TOOL, "Prepare changes in a shadow CIB. The variable CIB_shadow selects the active one.")
    options.command("-w", "--which", text="show the name of the active shadow CIB")
    options.command("-F", "--file", text="show the path of the active shadow CIB")
    options.command("-p", "--display", text="show the active shadow CIB")
    options.command("-d", "--diff", text="show how the active shadow CIB differs from the cluster's; exit with 1 if so")
    options.command("-E", "--edit", text="open the active shadow CIB in $EDITOR")
    options.command("-c", "--create", operand="NAME", text="create a shadow CIB as a copy of the cluster's")
    options.command("-e", "--create-empty", operand="NAME", text="create an empty shadow CIB")
    options.command("-r", "--reset", operand="NAME", text="replace a shadow CIB with a copy of the cluster's")
    options.command("-s", "--switch", operand="NAME", text="start a shell in which a shadow CIB is active")
    options.command("-C", "--commit", operand="NAME", text="replace the cluster's configuration with a shadow CIB's")
    options.command("-D", "--delete", operand="NAME", text="delete a shadow CIB")
    options.switch("-f", "--force", text="confirm --commit, --delete, --reset, or overwriting a shadow CIB")
    add_risk_option(options)
    options.switch("-b", "--batch", text="do not start a shell")
    options.switch("-a", "--all", text="with --commit: replace the status section too")
    schemas = (*schema_names(), "none")
    options.value("-v", "--validate-with", text="schema for --create-empty", choices=schemas, default=HIGHEST_SCHEMA)
    options.add_output()
    given = options.parse(words)
    if not given.command:
        options.error("a command such as --create NAME is required")
    if given.operand is not None and (not given.operand or "/" in given.operand):
        options.error("the name of a shadow CIB must not be empty or contain a slash")
    return given


def run(settings: NodeSettings, words: list[str]) -> int:
    given = _parse(words)
    with Output(_TOOL, words, given) as out:
        active = os.environ.get("CIB_shadow")  # noqa: SIM112
        name = given.operand or active
        if not name:
            raise ToolError("no shadow CIB is active; select one with `export CIB_shadow=NAME`", ExitCode.NOSUCH)
        if given.command in _LOSSES and not given.force:
            raise ToolError(f"--{given.command} {_LOSSES[given.command]}; add --force to confirm it")
        path = find_shadow(os.environ, name)
        match given.command:
            case "create" | "create-empty" | "reset":
                _create(settings, path, given, out)
                _enter(name, given, out)
            case "switch":
                _read(path)
                _enter(name, given, out)
            case "commit":
                asyncio.run(_commit(settings, path, given))
            case "delete":
                path.unlink(missing_ok=True)
                _record_base(path, None)
                if name == active:
                    _instruct(out, "Leave the deleted shadow CIB with:\n\tunset CIB_shadow")
            case "edit":
                out.code = _edit(path)
            case _:
                _show(settings, name, path, given.command, out)
    return out.code


def _require_file(path: Path) -> str:
    if not path.exists():
        raise ToolError(f"the shadow CIB {path} does not exist; --create makes one", ExitCode.NOSUCH)
    return str(path)


def _read(path: Path) -> etree._Element:
    return read_xml(file=_require_file(path), code=ExitCode.CONFIG)


async def _read_cluster(settings: NodeSettings) -> etree._Element:
    async with open_cib(settings, _TOOL, source=select_base_source(settings)) as cib:
        return await query_all(cib)


def _create(settings: NodeSettings, path: Path, given: argparse.Namespace, out: Output) -> None:
    if path.exists() and not given.force:
        raise ToolError(f"the shadow CIB {path} exists; add --force to overwrite it", ExitCode.CANTCREAT)
    is_empty = given.command == "create-empty"
    cib = empty_cib(given.validate_with) if is_empty else asyncio.run(_read_cluster(settings))
    try:
        path.parent.mkdir(mode=0o700, exist_ok=True)
        write_atomically(path, pretty(cib), mode=0o600)
    except OSError as error:
        raise ToolError(f"cannot write {path}: {error.strerror}", ExitCode.CANTCREAT) from None
    _record_base(path, None if is_empty else cib)
    if is_empty:
        out.print(f"Created new {given.validate_with} configuration")


def _record_base(path: Path, live: etree._Element | None) -> None:
    try:
        record_base(path, live)
    except OSError as error:
        raise ToolError(f"cannot write {base_path(path)}: {error.strerror}", ExitCode.CANTCREAT) from None


async def _commit(settings: NodeSettings, path: Path, given: argparse.Namespace) -> None:
    shadow = _read(path)
    stored = deepcopy(shadow)
    section = None if given.all else "configuration"
    data = shadow if given.all else shadow.find("configuration")
    if shadow.tag != "cib" or data is None:
        raise ToolError("the shadow CIB has no configuration; --reset restores it", ExitCode.CONFIG)
    async with open_cib(settings, _TOOL, source=select_base_source(settings)) as cib:
        for message in keep_later_state(shadow, read_base(path), await query_all(cib)):
            print(message, file=sys.stderr)
        await validate_request(cib, "cib_replace", section, data, accepted=read_accepted(given))

        async def replace(client: CibAccess) -> None:
            await client.call("cib_replace", section=section, data=data)

        await rehearse(cib, select_base_source(settings), given, replace, always_forced=True)
        await replace(cib)
    with suppress(ToolError):  # the directory may be another user's
        _record_base(path, stored)


def _instruct(out: Output, text: str) -> None:
    out.print(text)
    add_text(out.root, "instruction", text)


def _enter(name: str, given: argparse.Namespace, out: Output) -> None:
    """Replace this process with a shell in which a shadow CIB is active, or print how to activate it."""
    shell = os.environ.get("SHELL")
    if given.batch or out.is_xml or not shell:
        _instruct(out, f"To use the shadow CIB, run:\n\texport CIB_shadow={shlex.quote(name)}")
        return
    print(f"The shadow CIB {name} is active in this new shell. Leave it with Ctrl-D.", flush=True)
    # Bash's start-up files would replace the prompt.
    command = [shell, "--norc", "--noprofile"] if Path(shell).name == "bash" else [shell]
    os.execvpe(shell, command, {**os.environ, "CIB_shadow": name, "PS1": "shadow[$CIB_shadow] # "})


def _edit(path: Path) -> ExitCode:
    file = _require_file(path)
    editor = os.environ.get("EDITOR")
    if not editor:
        raise ToolError("no editor is selected; set EDITOR", ExitCode.NOT_CONFIGURED)
    return ExitCode.ERROR if subprocess.call(f"{editor} {shlex.quote(file)}", shell=True) else ExitCode.OK


def _show(settings: NodeSettings, name: str, path: Path, command: str, out: Output) -> None:
    element = etree.Element("shadow", instance=name)
    if command == "which":
        out.print(name)
    elif command == "file":
        out.print(str(path))
        element.set("file", str(path))
    elif command == "display":
        text = pretty(_read(path))
        out.print(text.rstrip())
        add_document(element, "content", text)
    else:
        shadow = _read(path)
        patch = patchset.create(asyncio.run(_read_cluster(settings)), shadow)
        if patch is not None:
            out.print(*_describe_patch(patch))
            add_document(element, "xml-patchset", pretty(patch))
            out.code = ExitCode.ERROR
    out.root.append(element)


def _describe_patch(patch: etree._Element) -> Iterator[str]:
    """Yield the lines of a patchset in the format of Pacemaker's logs."""
    versions = ["{admin_epoch}.{epoch}.{num_updates}".format_map(side.attrib) for side in patch.iterfind("version/*")]
    if len(set(versions)) == 2:
        yield f"Diff: --- {versions[0]} 2"
        yield f"Diff: +++ {versions[1]} (null)"
    for change in patch.iterfind("change"):
        path = change.get("path", "")
        match change.get("operation"):
            case "create":
                first, *rest = pretty(change[0]).splitlines()
                yield f"++ {path}:  {first}"
                yield from (f"++ {' ' * len(path)}   {line}" for line in rest)
            case "modify":
                changed = change.findall("change-list/change-attr[@operation='set']")
                removed = change.findall("change-list/change-attr[@operation='unset']")
                if changed:
                    yield f"+  {path}:  " + ", ".join(f"@{each.get('name')}={each.get('value')}" for each in changed)
                if removed:
                    yield f"-- {path}:  " + ", ".join(f"@{each.get('name')}" for each in removed)
            case "move":
                yield f"+~ {path} moved to offset {change.get('position')}"
            case _:
                yield f"-- {path}"
