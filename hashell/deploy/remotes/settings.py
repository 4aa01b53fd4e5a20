"""The settings of Pacemaker's daemons, which ours read as well: the PCMK_* variables (pure)."""

from __future__ import annotations

import re
import shlex
from collections.abc import Mapping

from hashell.lightclass import dataclass
from hashell.stack.wire.remote.credentials import CERTIFICATES

PORT = "PCMK_remote_port"
_LINE = re.compile(r"(?m)^[ \t]*(?:export[ \t]+)?(PCMK_\w+)=(.*)$")


@dataclass(frozen=True)
class Settings:
    """The text of the file."""

    text: str

    def get(self, name: str) -> str:
        """The value of a variable, "" when it is not set; the last one counts."""
        found = [value for key, value in _LINE.findall(self.text) if key == name]
        try:
            return "".join(shlex.split(found[-1], comments=True)[:1]) if found else ""
        except ValueError:  # a quotation mark is open
            return ""

    @property
    def certificates(self) -> tuple[str, ...]:
        """The files of the authority, the certificate and its key; none when keys are shared instead."""
        files = tuple(map(self.get, CERTIFICATES))
        return files if all(files) else ()

    def with_values(self, values: Mapping[str, str]) -> Settings:
        """The same with other values; all else stays as it is. An empty value takes the variable out."""
        lines = [line for line in self.text.splitlines(keepends=True) if _name(line) not in values]
        if lines and lines[-1][-1] != "\n":
            lines[-1] += "\n"
        return Settings(
            "".join([*lines, *(f"{name}={shlex.quote(value)}\n" for name, value in values.items() if value)])
        )


def _name(line: str) -> str:
    found = _LINE.match(line)
    return found[1] if found else ""
