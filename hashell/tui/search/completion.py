"""Completion of hashell commands in the monitor, identical to that at the shell prompt."""

from __future__ import annotations

import asyncio
import os
from collections.abc import Callable

from hashell.client.sources import FileSource, Source
from hashell.system.launcher import python_command
from hashell.tui.child_process import read_output

# Timeout for a completion request, in seconds.
_TIMEOUT = 10.0
# The completions of this command are the shell's levels.
LEVELS = "cd"
# Special prefix that lists the commands of all levels.
ALL = "*"


class CommandCompletions:
    """A cache of next-word completions by command prefix, filled on demand by a child process."""

    def __init__(self, source: Source | None) -> None:
        """Create an empty cache of command completions. `source` is the cluster, or None if commands cannot run."""
        self._source = source
        self._asked: set[str] = set()
        self._known: dict[str, list[tuple[str, str]]] = {} if source is not None else {"": [], ALL: []}

    def after(self, head: str) -> list[tuple[str, str]]:
        """Return the cached (word, description) completions for a partial command; empty if not yet fetched."""
        return self._known.get(" ".join(head.split()), [])

    def is_command(self, text: str) -> bool:
        """Return whether `text` starts with a known command or level."""
        return text.partition(" ")[0] in dict(self.after(""))

    def is_level(self, command: str) -> bool:
        """Return whether a command names a sublevel of the shell, such as `resource`.

        Until the list of levels has been loaded, any single word counts as one.
        """
        levels = dict(self.after(LEVELS))
        return " " not in command and (command in levels or not levels)

    def wants(self, head: str) -> bool:
        """Return whether the completions for a partial command still need to be fetched."""
        words = " ".join(head.split())
        return words not in (*self._known, *self._asked) and (words in ("", ALL) or self.is_command(words))

    async def ask(self, head: str, then: Callable[[], None]) -> None:
        """Fetch and cache the completions for a partial command, and invoke the callback on success."""
        words = " ".join(head.split())
        self._asked.add(words)
        try:
            async with asyncio.timeout(_TIMEOUT):
                self._known[words] = await self._complete(words)
        except (OSError, TimeoutError):
            self._asked.discard(words)  # retry on the next key press
            return
        then()

    async def _complete(self, words: str) -> list[tuple[str, str]]:
        environment = dict(os.environ)
        if isinstance(self._source, FileSource):
            environment["CIB_file"] = str(self._source.path)
        elif self._source is not None and self._source.settings.embedded:
            environment["HASHELL_TALK_TO"] = self._source.settings.name
        request = ["_commands"] if words == ALL else ["_complete", f"hashell {words} ".replace("  ", " ")]
        output = await read_output([*python_command("hashell.cli"), *request], environment)
        lines = (line.partition("\t") for line in output.decode(errors="replace").splitlines())
        return [(word, about) for word, _, about in lines]
