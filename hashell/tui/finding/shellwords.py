"""What the shell would propose for a command that is being typed: the same as at its prompt."""

from __future__ import annotations

import asyncio
import os
from collections.abc import Callable

from hashell.client.source import FileSource, Source
from hashell.stack.interpreter import python_command
from hashell.tui.allowlist import allows_prefix

#: A proposal that takes longer, in seconds, comes too late.
_PATIENCE = 10.0
#: What follows this is a level.
LEVELS = "cd"
#: For this come the commands of all levels, in place of a next word.
ALL = "*"


class ShellWords:
    """Proposals for the next word, by what stands before it. Each is asked for once."""

    def __init__(self, source: Source | None, *, restricted: bool = False) -> None:
        """source: None where no command can be run. restricted: complete only the commands of `allowlist`."""
        self._restricted = restricted
        self._source = source
        self._asked: set[str] = set()
        self._known: dict[str, list[tuple[str, str]]] = {} if source is not None else {"": [], ALL: []}

    def after(self, head: str) -> list[tuple[str, str]]:
        """Words and what they are; none while nobody has asked."""
        return self._known.get(" ".join(head.split()), [])

    def is_command(self, text: str) -> bool:
        """Whether a text begins as a command does."""
        return text.partition(" ")[0] in dict(self.after(""))

    def is_level(self, command: str) -> bool:
        """Whether it is a level of the shell, in which commands are; also while nobody knows."""
        levels = dict(self.after(LEVELS))
        return " " not in command and (command in levels or not levels)

    def wants(self, head: str) -> bool:
        """Whether it is worth asking what comes after these words."""
        words = " ".join(head.split())
        return words not in (*self._known, *self._asked) and (words in ("", ALL) or self.is_command(words))

    async def ask(self, head: str, then: Callable[[], None]) -> None:
        """Find out what comes after these words, and call `then`."""
        words = " ".join(head.split())
        self._asked.add(words)
        try:
            async with asyncio.timeout(_PATIENCE):
                self._known[words] = await self._proposals(words)
        except (OSError, TimeoutError):
            self._asked.discard(words)  # the next key asks again
            return
        then()

    async def _proposals(self, words: str) -> list[tuple[str, str]]:
        if not self._restricted or words in ("", LEVELS):
            return await self._complete(words)
        head = "" if words == ALL else words
        if not allows_prefix(head):
            return []  # completion lists directories and runs agents
        return [(word, about) for word, about in await self._complete(words) if allows_prefix(f"{head} {word}")]

    async def _complete(self, words: str) -> list[tuple[str, str]]:
        environment = dict(os.environ)
        if isinstance(self._source, FileSource):
            environment["CIB_file"] = str(self._source.path)
        elif self._source is not None and self._source.settings.embedded:
            environment["HASHELL_TALK_TO"] = self._source.settings.name
        process = await asyncio.create_subprocess_exec(
            *python_command("hashell.cli"),
            *(["_commands"] if words == ALL else ["_complete", f"hashell {words} ".replace("  ", " ")]),
            env=environment,
            stdin=asyncio.subprocess.DEVNULL,
            stdout=asyncio.subprocess.PIPE,
            stderr=asyncio.subprocess.DEVNULL,
        )
        try:
            output, _ = await process.communicate()
        except BaseException:
            process.kill()
            raise
        lines = (line.partition("\t") for line in output.decode(errors="replace").splitlines())
        return [(word, about) for word, _, about in lines]
