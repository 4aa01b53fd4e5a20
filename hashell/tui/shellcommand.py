"""Runs a command of the shell for the monitor: on the cluster, or on a copy of its CIB to see what it would do."""

from __future__ import annotations

import asyncio
import contextlib
import json
import os
import shlex
import tempfile
from pathlib import Path

from lxml import etree

from hashell.authoring.draft.log import told
from hashell.client.diagnostics import Refused
from hashell.client.source import FileSource, Source
from hashell.model.diagnostics import HashellError
from hashell.model.meaning import Meaning
from hashell.model.secrets import has_secret_argument, without_secrets
from hashell.model.xmltext import parse
from hashell.stack.interpreter import python_command
from hashell.tui.settling import SECONDS

#: How long a command may take to put things back when it is broken off.
_LAST_SECONDS = 10.0


def invocation(source: Source, command: str, *options: str) -> tuple[list[str], dict[str, str]]:
    """The words and the environment of a process that runs a command of the shell. Raises HashellError."""
    environment = dict(os.environ)
    if isinstance(source, FileSource):
        environment["CIB_file"] = str(source.path)
    elif source.settings.embedded:
        options += ("-N", source.settings.name)
    return [*python_command("hashell.cli"), *options, *words_of(command)], environment


def words_of(command: str) -> list[str]:
    """Split a command into the arguments of a process. Raises HashellError for an open quote or a secret value."""
    if has_secret_argument(command):
        reason = "the value would show in the process list; use --file PATH, or the hashell prompt"
        raise HashellError(Refused(what=told(command), reason=reason))
    try:
        return shlex.split(command)
    except ValueError as error:
        raise HashellError(Refused(what=told(command), reason=str(error).lower())) from None


async def meaning_of(command: str) -> Meaning:
    """What the shell makes of a command, which is not run. Raises HashellError."""
    said = await _said([*python_command("hashell.cli"), "_means", *words_of(command)], dict(os.environ), command)
    known = json.loads(said.splitlines()[-1])
    return Meaning(**{**known, "arguments": tuple(known["arguments"])})


async def run_command(source: Source, command: str) -> str:
    """What a command says, all questions answered with yes. Raises HashellError with its complaint."""
    return await _said(*invocation(source, command, "-y"), command)


async def rehearse(command: str, cib: etree._Element) -> etree._Element:
    """The CIB as a command would leave it. Raises HashellError, also for one that may do more than change it."""
    with tempfile.TemporaryDirectory(prefix="hashell-") as folder:  # for its owner only
        path = Path(folder) / "cib.xml"
        path.write_bytes(etree.tostring(cib))
        environment = {**os.environ, "CIB_file": str(path), "XDG_STATE_HOME": folder}
        await _said([*python_command("hashell.cli"), "_rehearse", *words_of(command)], environment, command)
        return parse(path.read_bytes())


async def _said(words: list[str], environment: dict[str, str], command: str) -> str:
    process = await asyncio.create_subprocess_exec(
        *words,
        env=environment,
        stdin=asyncio.subprocess.DEVNULL,
        stdout=asyncio.subprocess.PIPE,
        stderr=asyncio.subprocess.STDOUT,
    )
    try:
        output, _ = await asyncio.wait_for(process.communicate(), SECONDS + 30)
    except BaseException as error:
        process.terminate()  # it may have something to put back: a restart lets run what it has stopped
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(process.communicate(), _LAST_SECONDS)
        if process.returncode is None:
            process.kill()
            await process.wait()
        if isinstance(error, TimeoutError):
            raise HashellError(Refused(what=told(command), reason=f"no end after {SECONDS:.0f} s")) from None
        raise
    text = output.decode("utf-8", "replace").strip()
    if process.returncode:
        raise HashellError(
            Refused(what=told(command), reason=without_secrets(text) or f"exit code {process.returncode}")
        )
    return text
