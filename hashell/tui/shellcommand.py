"""Execution of hashell commands in a child process, against the cluster or as a dry run on a copy of the CIB."""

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

# Seconds that an interrupted command gets to clean up.
_LAST_SECONDS = 10.0


def invocation(source: Source, command: str, *options: str) -> tuple[list[str], dict[str, str]]:
    """Return the argv and environment that run a hashell command against `source`. Raises HashellError."""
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
    """Resolve and classify a hashell command without running it. Raises HashellError."""
    said = await _said([*python_command("hashell.cli"), "_means", *words_of(command)], dict(os.environ), command)
    known = json.loads(said.splitlines()[-1])
    return Meaning(**{**known, "arguments": tuple(known["arguments"])})


async def run_command(source: Source, command: str) -> str:
    """Run a command with -y and return its output. Raises HashellError with that output if it fails."""
    return await _said(*invocation(source, command, "-y"), command)


async def rehearse(command: str, cib: etree._Element) -> etree._Element:
    """Run a command on a copy of the CIB and return the copy. Raises HashellError if it fails or is not CIB-only."""
    with tempfile.TemporaryDirectory(prefix="hashell-") as folder:  # mode 0700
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
        process.terminate()  # allow cleanup: an interrupted restart re-enables the resources it stopped
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(process.communicate(), _LAST_SECONDS)
        if process.returncode is None:
            process.kill()
            await process.wait()
        if isinstance(error, TimeoutError):
            raise HashellError(Refused(what=told(command), reason=f"timed out after {SECONDS:.0f} s")) from None
        raise
    text = output.decode("utf-8", "replace").strip()
    if process.returncode:
        raise HashellError(
            Refused(what=told(command), reason=without_secrets(text) or f"exit code {process.returncode}")
        )
    return text
