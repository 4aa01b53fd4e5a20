"""Execution of hashell commands in a child process, against the cluster or as a dry run on a copy of the CIB."""

from __future__ import annotations

import asyncio
import contextlib
import json
import os
import shlex
import tempfile
from collections.abc import Callable, Collection
from pathlib import Path

from lxml import etree

from hashell.client.diagnostics import Refused
from hashell.client.sources import FileSource, Source
from hashell.client.transition_progress import DEFAULT_SECONDS, Deadline
from hashell.model.command_traits import CommandTraits
from hashell.model.diagnostics import HashellError
from hashell.model.hazards import Hazard
from hashell.model.secrets import has_secret_argument, redact_command, redact_configuration
from hashell.model.text.xml_format import parse
from hashell.system.launcher import python_command

# Seconds that an interrupted command gets to clean up.
_CLEANUP_SECONDS = 10.0
#: Added to the timeout of a command, so that its own wait ends first.
_MARGIN_SECONDS = 30.0
_POLL_SECONDS = 1.0


def invocation(source: Source, command: str, *options: str) -> tuple[list[str], dict[str, str]]:
    """Return the argv and environment that run a hashell command on a cluster or CIB file (`source`).

    Raises HashellError.
    """
    environment = dict(os.environ)
    if isinstance(source, FileSource):
        environment["CIB_file"] = str(source.path)
    elif source.settings.embedded:
        options += ("-N", source.settings.name)
    return [*python_command("hashell.cli"), *options, *split_command(command)], environment


def split_command(command: str) -> list[str]:
    """Split a hashell command line into arguments for a subprocess.

    Raises HashellError for an unclosed quote, or if the command contains a secret, which would show in the process
    list.
    """
    if has_secret_argument(command):
        reason = "the value would show in the process list; use --file PATH, or the hashell prompt"
        raise HashellError(Refused(what=redact_command(command), reason=reason))
    try:
        return shlex.split(command)
    except ValueError as error:
        raise HashellError(Refused(what=redact_command(command), reason=str(error).lower())) from None


async def classify_command(command: str) -> CommandTraits:
    """Resolve and classify a hashell command without running it. Raises HashellError."""
    said = await _run_and_capture(
        [*python_command("hashell.cli"), "_means", *split_command(command)], dict(os.environ), command
    )
    known = json.loads(said.splitlines()[-1])
    return CommandTraits(**{**known, "arguments": tuple(known["arguments"])})


async def run_command(
    source: Source, command: str, on_operations: Callable[[str], None] | None = None, accepted: Collection[Hazard] = ()
) -> str:
    """Run a command with -y and return its output. Raises HashellError with that output if it fails.

    With `on_operations`, the command also waits for its goals, and the callback receives the pending operations.
    """
    options = ["-y", *(f"--accept-risk={hazard}" for hazard in accepted)]
    words, environment = invocation(source, command, *(["_await"] if on_operations else []), *options)
    return await _run_and_capture(words, environment, command, source, on_operations)


async def dry_run_command(command: str, cib: etree._Element) -> etree._Element:
    """Preview a hashell command by running it on a copy of the CIB, and return the modified copy.

    Raises HashellError if the command fails or would do more than edit the CIB.
    """
    with tempfile.TemporaryDirectory(prefix="hashell-") as folder:  # mode 0700
        path = Path(folder) / "cib.xml"
        path.write_bytes(etree.tostring(cib))
        environment = {**os.environ, "CIB_file": str(path), "XDG_STATE_HOME": folder}
        await _run_and_capture(
            [*python_command("hashell.cli"), "_rehearse", *split_command(command)], environment, command
        )
        return parse(path.read_bytes())


async def _run_and_capture(
    words: list[str],
    environment: dict[str, str],
    command: str,
    source: Source | None = None,
    on_operations: Callable[[str], None] | None = None,
) -> str:
    """Run a program and return its output. It may run for as long as the operations of the cluster `source` may."""
    process = await asyncio.create_subprocess_exec(
        *words,
        env=environment,
        stdin=asyncio.subprocess.DEVNULL,
        stdout=asyncio.subprocess.PIPE,
        stderr=asyncio.subprocess.STDOUT,
    )
    deadline, reading = Deadline(DEFAULT_SECONDS + _MARGIN_SECONDS), asyncio.ensure_future(process.communicate())
    try:
        while (await asyncio.wait({reading}, timeout=_POLL_SECONDS))[1]:
            if source is not None and (on_operations or deadline.needs_cib):
                pending = await deadline.observe(source)
                if on_operations:
                    on_operations(pending)
            if deadline.left <= 0:
                raise TimeoutError
        output, _ = reading.result()
    except BaseException as error:
        process.terminate()  # allow cleanup: an interrupted restart re-enables the resources it stopped
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(reading, _CLEANUP_SECONDS)
        if process.returncode is None:
            process.kill()
            await process.wait()
        if isinstance(error, TimeoutError):
            raise HashellError(
                Refused(what=redact_command(command), reason=f"timed out after {deadline.seconds:.0f} s")
            ) from None
        raise
    text = output.decode("utf-8", "replace").strip()
    if process.returncode:
        raise HashellError(
            Refused(
                what=redact_command(command), reason=redact_configuration(text) or f"exit code {process.returncode}"
            )
        )
    return text
