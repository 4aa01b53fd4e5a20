"""Shell output: results and notes go to stdout, warnings and errors to stderr, in colour on terminals."""

from __future__ import annotations

import io
import os
import re
import sys
from collections.abc import Callable, Collection, Iterable
from contextlib import suppress
from typing import TextIO, TypeVar

from hashell.lightclass import dataclass, field
from hashell.model.diagnostics import Diagnostic, HashellError, Severity, printable
from hashell.model.hints import commands_in
from hashell.model.text.control_characters import show_controls
from hashell.shell.diagnostics import OutputLost

T = TypeVar("T")
# Matches the first column of a table row, up to its description.
_COLUMN = re.compile(r" *\S+ {2,}(?=\S)")
# Matches the indentation of a report's line, with its bullet, number or health verdict if it has one.
_BULLET = re.compile(r" *([*|-] |\d+\. |(?:ok {6}|note {4}|PROBLEM |UNKNOWN ))?")
#: Stands for a space at which a line must not be broken. It is a noncharacter, which no real text contains.
_GLUE = "\ufdd0"
_MIN_WIDTH = 40
_COLOURS = {Severity.ERROR: "31", Severity.WARNING: "33", Severity.NOTE: "32"}


def wrap_to_terminal(text: str, stream: TextIO) -> str:
    """Wrap text to the width of the stream's terminal, keeping the indentation on continuation lines."""
    if not stream.isatty():
        return text
    width = _read_width(stream)
    lines: list[str] = []
    left = text.split("\n")
    while left:
        line = left.pop(0)
        while len(line) > width and left and left[0][:1].strip():  # a paragraph written for a wider terminal
            line = f"{line} {left.pop(0)}"
        column = _COLUMN.match(line)
        lines += _wrap_line(line, width, len(column[0]) if column is not None else len(line) - len(line.lstrip()))
    return "\n".join(lines)


def _read_width(stream: TextIO) -> int:
    """Return the width of the terminal, also if standard output is redirected and only `stream` is on it."""
    import shutil

    size = (80, 24)
    with suppress(OSError):
        size = (os.get_terminal_size(stream.fileno()).columns or size[0], size[1])
    return shutil.get_terminal_size(fallback=size).columns


def _wrap_item(line: str, width: int, commands: Collection[str]) -> list[str]:
    """Wrap one line of a report, so that it continues after its bullet, or else two columns further in."""
    if len(line.expandtabs()) <= width:
        return [line]
    bullet = _BULLET.match(line)
    assert bullet is not None
    indent = len(bullet[0]) + (0 if bullet[1] else 2)
    return _wrap_line(re.sub(r"\t ?", " ", line), width, indent, commands)


def _wrap_line(line: str, width: int, indent: int, commands: Collection[str] = ()) -> list[str]:
    """Break a line between words, and indent the continuation lines.

    A command is never broken, so that it can be copied. If it is too long, the terminal wraps it without a newline.
    """
    import textwrap

    width = max(_MIN_WIDTH, width)
    if len(line) <= width:
        return [line]
    for command in sorted({*commands, *(f"`{each}`" for each in commands_in(line))}, key=len, reverse=True):
        line = line.replace(command, command.replace(" ", _GLUE))
    rows = textwrap.wrap(
        line,
        width,
        subsequent_indent=" " * indent,
        break_long_words=False,
        break_on_hyphens=False,
        replace_whitespace=False,
    )
    return [row.replace(_GLUE, " ") for row in rows]


def format_table(rows: Iterable[tuple[str, str]], least: int = 18, margin: str = "  ") -> list[str]:
    """Format (name, description) rows as two aligned columns."""
    listed = list(rows)
    width = max(least, *(len(name) + 2 for name, _ in listed)) if listed else least
    return [f"{margin}{name:<{width}}{about}".rstrip() for name, about in listed]


@dataclass
class Output:
    """Prints the shell's command results, warnings and errors.

    `style` is plain, color (on terminals only) or color-always. `form` is the output format, such as text or json.
    """

    style: str = "color"
    form: str = "text"
    stdout: TextIO = field(default_factory=lambda: sys.stdout)
    stderr: TextIO = field(default_factory=lambda: sys.stderr)
    collecting: bool = False  # output is being captured for a JSON or XML document, so notes go to stderr
    has_json_errors: bool = False  #: a diagnostic was printed as JSON, so a program may be parsing stderr
    fields: dict[str, object] = field(default_factory=dict)  #: structured results to add to the next JSON document
    has_progress: bool = False  #: the cursor is on a progress line, which the next output erases

    def uses_colour(self, stream: TextIO) -> bool:
        if "color-always" in self.style:
            return True
        if "plain" in self.style or os.environ.get("NO_COLOR") or os.environ.get("TERM", "dumb") == "dumb":
            return False
        return stream.isatty()

    def out(self, text: str = "") -> None:
        self._write(self.stdout, text)

    def print_value(self, value: str) -> None:
        """Print a single value without any formatting.

        If stdout is not a terminal, control characters are left unchanged, so that scripts receive the exact value.
        """
        self._write(self.stdout, value, exact=not self.stdout.isatty())

    def redact_on_terminal(self, name: str, value: str) -> str:
        """Return a value that the user asked for by name: redacted for a terminal, and exact for a program.

        A script cannot tell a mask from a password, and would pass the mask on.
        """
        from hashell.model.secrets import redact_value

        return redact_value(name, value) if self.stdout.isatty() else value

    def print_wrapped(self, text: str) -> None:
        """Print text, word-wrapped on a terminal."""
        self._write(self.stdout, wrap_to_terminal(text, self.stdout))

    def print_report(self, text: str, commands: Collection[str] = ()) -> None:
        """Print a report with one item per line. On a terminal, wrap each item with a hanging indent.

        `commands` are those that the text suggests without backticks. No command is broken.
        """
        self._write(self.stdout, self.wrap_report(text, commands))

    def wrap_report(self, text: str, commands: Collection[str] = ()) -> str:
        """Return a report as `print_report` prints it."""
        if not self.stdout.isatty():
            return text
        width = _read_width(self.stdout)
        return "\n".join(row for line in text.split("\n") for row in _wrap_item(line, width, commands))

    def show_progress(self, message: str) -> None:
        """Replace the progress line on a terminal. An empty message erases it."""
        if not (self.has_progress or (message and self.form == "text" and self.stderr.isatty())):
            return
        width = _read_width(self.stderr) - 1  # some terminals wrap as soon as the last column is written
        line = show_controls(" ".join(message.split()))
        if len(line) > width - len("^C"):
            line = f"{line[: width - len('^C') - 1]}…"
        self.has_progress = bool(line)
        with suppress(OSError, UnicodeError):  # a lost terminal must not abort the action
            print(f"\r{' ' * width}\r{line}", end="", file=self.stderr, flush=True)

    def capture(self, work: Callable[[], T]) -> tuple[T, list[str]]:
        """Call a function with standard output captured, and return its result and the captured lines."""
        kept, self.stdout = self.stdout, io.StringIO()
        was_collecting, self.collecting = self.collecting, True
        try:
            result = work()
            return result, self.stdout.getvalue().splitlines()
        finally:
            self.stdout, self.collecting = kept, was_collecting

    def document(self, command: str, code: int, lines: list[str], changed: bool | None = None) -> None:
        """Print a command's exit code and output lines as one JSON or XML document.

        The `changed` field is omitted if it is None.
        """
        fields, self.fields = self.fields, {}
        if self.form == "json":
            import json

            effect = {} if changed is None else {"changed": changed}
            text = json.dumps({"command": command, "code": code, **effect, "lines": lines, **fields}, indent=2)
        else:
            from xml.sax.saxutils import escape, quoteattr

            rows = "".join(f"  <line>{escape(line)}</line>\n" for line in lines)
            flag = "" if changed is None else f' changed="{str(changed).lower()}"'
            text = f'<hashell command={quoteattr(command)} code="{code}"{flag}>\n{rows}</hashell>'
        self._write(self.stdout, text)

    def tell(self, diagnostic: Diagnostic, directed: Callable[[str], str] = str, *, stderr: bool = False) -> None:
        """Print a diagnostic. Errors and warnings go to stderr, and notes normally go to stdout.

        With `stderr`, a note goes to stderr too. `directed` is a callback that adapts the suggested remedy to the
        user's current shell level.
        """
        note = diagnostic.severity is Severity.NOTE and not self.collecting and not stderr
        stream = self.stdout if note else self.stderr
        if self.form == "json":
            import json

            self.has_json_errors = True
            self._write(stream, json.dumps(diagnostic.as_json(), default=str))
            return
        text, remedy = str(diagnostic), printable(diagnostic.remedy())
        if remedy:
            text = text.replace(f" ({remedy})", f" ({directed(remedy)})", 1)
        text = wrap_to_terminal(text, stream)
        if self.uses_colour(stream):
            word = str(diagnostic.severity)
            text = text.replace(f"{word}:", f"\x1b[{_COLOURS[diagnostic.severity]}m{word}\x1b[0m:", 1)
        self._write(stream, text)

    def _write(self, stream: TextIO, text: str, *, exact: bool = False) -> None:
        self.show_progress("")
        if not exact:
            text = show_controls(text, keep_colours=self.uses_colour(stream))
        try:
            print(text.encode("utf-8", "replace").decode("utf-8"), file=stream, flush=True)
        except BrokenPipeError:
            raise
        except OSError as error:
            # Buffered output would fail again when it is flushed at exit.
            os.dup2(os.open(os.devnull, os.O_WRONLY), stream.fileno())
            raise HashellError(OutputLost(reason=error.strerror or str(error))) from None
