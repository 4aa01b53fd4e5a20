"""The corosync.conf parser, which yields typed cmap keys and errors with line numbers.

See docs/protocols/totem.md 6.1.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from difflib import get_close_matches
from itertools import islice

from hashell.model.diagnostics import Diagnostic, HashellError, Place
from hashell.model.text.input_limits import MAX_ERRORS, MAX_NESTING
from hashell.model.text.suspicious_characters import check_lines
from hashell.stack.corosyncconf.diagnostics import ConfSyntax, ConfValue, UnknownKey
from hashell.stack.corosyncconf.keys import FREE_SECTIONS, SECTIONS, KeyRule
from hashell.stack.corosyncconf.line_syntax import Kind, read_line
from hashell.stack.wire.corosync.cmap import CmapType, CmapValue, number, text

MAX_LINE = 510
_SHOWN = 160


@dataclass(slots=True)
class Conf:
    """A parsed corosync.conf: its values by cmap key, and the line number of each."""

    file: str = ""
    values: dict[str, CmapValue] = field(default_factory=dict)
    lines: dict[str, int] = field(default_factory=dict)
    warnings: list[Diagnostic] = field(default_factory=list)

    def number(self, key: str, default: int = 0) -> int:
        value = self.values.get(key)
        found = value.python() if value else default
        return int(found) if isinstance(found, int | float) else default

    def text(self, key: str, default: str = "") -> str:
        value = self.values.get(key)
        return str(value.python()) if value else default

    def has(self, key: str) -> bool:
        return key in self.values

    def place(self, key: str = "") -> Place:
        """Return the file and line of a corosync.conf key, for an error message. The line is 0 for an absent key."""
        return Place(file=self.file, line=self.lines.get(key, 0))


@dataclass(slots=True)
class _Section:
    name: str
    line: int
    items: list[tuple[str, str, int]] = field(default_factory=list)


class _Parser:
    def __init__(self, file: str) -> None:
        self.conf = Conf(file)
        self.errors: list[Diagnostic] = []
        self.stack: list[_Section] = []
        self.nodes = 0

    def place(self, line: int) -> Place:
        return Place(file=self.conf.file, line=line)

    def syntax(self, line: int, problem: str, expected: str = "") -> None:
        problem, expected = printable(problem), printable(expected)
        self.errors.append(ConfSyntax(place=self.place(line), problem=problem, expected=expected))

    def feed(self, line: int, raw: str) -> None:
        if len(raw.rstrip("\n")) > MAX_LINE:
            self.syntax(line, "Line too long", f"at most {MAX_LINE} characters")
            return
        kind, name, rest = read_line(raw)
        if kind is Kind.SECTION:
            self.open(line, name, rest)
        elif kind is Kind.VALUE:
            self.item(line, name, rest)
        elif kind is Kind.END:
            self.close(line, alone=not name and not rest)
        elif kind is Kind.UNKNOWN:
            self.syntax(line, "Line is not opening or closing section or key value", "`section {`, `key: value` or `}`")

    def open(self, line: int, name: str, rest: str) -> None:
        if not name:
            self.syntax(line, "Missing section name before opening bracket '{'", "a name before it, as in `totem {`")
        elif rest:
            self.syntax(line, "Extra characters after opening bracket '{'", "the rest on lines of its own")
        self.stack.append(_Section(name, line))

    def close(self, line: int, *, alone: bool) -> None:
        if not alone:
            self.syntax(line, "Extra characters before or after closing bracket '}'", "`}` on a line of its own")
        if not self.stack:
            self.syntax(line, "Unexpected closing brace", "a section that is open here")
            return
        path = ".".join(s.name for s in self.stack)
        self.store(path, self.stack.pop())

    def item(self, line: int, key: str, value: str) -> None:
        if self.stack:
            self.stack[-1].items.append((key, value, line))
        else:
            self.put(key, "", key, value, line)

    def store(self, path: str, section: _Section) -> None:
        """Store the items of a completed section under their full cmap key names."""
        plain = {k: v for k, v, _ in section.items}
        prefix = path + "."
        if path == "nodelist.node":
            prefix = f"nodelist.node.{self.nodes}."
            self.nodes += 1
            self.conf.lines[prefix] = section.line
        elif path == "totem.interface":
            prefix = f"totem.interface.{self.link(plain.get('linknumber', '0'), section)}."
        elif path == "logging.logger_subsys":
            prefix = f"logging.logger_subsys.{plain.get('subsys', '')}."
        elif path == "logging.logging_daemon":
            prefix = f"logging.logging_daemon.{plain.get('name', '')}."
        for key, value, line in section.items:
            if path == "uidgid":
                self.uidgid(key, value, line)
            else:
                self.put(prefix + key, path, key, value, line)

    def link(self, word: str, section: _Section) -> str:
        if not word.isdecimal() or int(word) > 7:
            problem = f"interface ring number {word} is bigger than allowed maximum 7"
            self.syntax(section.line, problem, "a linknumber from 0 to 7")
            return "0"
        return str(int(word))

    def uidgid(self, key: str, value: str, line: int) -> None:
        if key not in ("uid", "gid"):
            self.syntax(line, "uidgid: Only uid and gid are allowed items", "uid or gid")
            return
        name = f"uidgid.config.{key}.{value}"
        self.conf.values[name] = number(CmapType.U8, 1)
        self.conf.lines[name] = line

    def put(self, name: str, path: str, key: str, value: str, line: int) -> None:
        keys = SECTIONS.get(path)
        rule = keys.get(key) if keys is not None else None
        if rule is None:
            self.unknown(name, path, key, line)
            rule = KeyRule()
        self.conf.lines[name] = line
        stored = self.convert_value(name, rule, value, line)
        if stored is not None:
            self.conf.values[name] = stored

    def unknown(self, name: str, path: str, key: str, line: int) -> None:
        if (path or key).startswith(FREE_SECTIONS):
            return
        if len(self.conf.warnings) >= MAX_ERRORS:
            return
        keys = SECTIONS.get(path)
        options = [*keys] if keys else [p.rpartition(".")[2] for p in SECTIONS]
        close = get_close_matches(key, options, 1)
        self.conf.warnings.append(
            UnknownKey(place=self.place(line), key=printable(name), suggestion=close[0] if close else "")
        )

    def convert_value(self, name: str, rule: KeyRule, value: str, line: int) -> CmapValue | None:
        limits = rule.range
        if limits is not None:
            is_integer = value.isascii() and value.removeprefix("-").isdigit()
            if is_integer and limits[0] <= int(value) <= limits[1]:
                return number(rule.type, int(value))
            expected = f"an integer in range ({limits[0]}..{limits[1]})"
            self.errors.append(ConfValue(place=self.place(line), key=name, value=printable(value), expected=expected))
            return None
        if rule.words and value not in rule.words:
            expected = f"one of {', '.join(rule.words)}"
            near = "".join(get_close_matches(value, rule.words, 1))
            self.errors.append(
                ConfValue(
                    place=self.place(line),
                    key=name,
                    value=printable(value),
                    expected=expected,
                    suggestion=near,
                    problem=rule.error,
                )
            )
            return None
        return text(value)


def printable(words: str) -> str:
    """Sanitize file content for an error message: replace unprintable characters with ? and truncate it."""
    shown = "".join(c if c.isprintable() else "?" for c in words[:_SHOWN])
    return shown + ("…" if len(words) > _SHOWN else "")


def parse_conf(content: str, file: str = "") -> Conf:
    """Parse the text of a corosync.conf. Raises HashellError with all errors, in line order."""
    parser = _Parser(file)
    line = 0
    for line, raw in enumerate(content.split("\n"), start=1):
        parser.feed(line, raw)
        if len(parser.stack) > MAX_NESTING:
            parser.syntax(line, "Sections are nested too deeply", f"at most {MAX_NESTING} levels")
            break
        if len(parser.errors) >= MAX_ERRORS:
            parser.syntax(line, f"Stopped after {MAX_ERRORS} errors", "a file in the format of corosync.conf")
            break
    else:
        for section in parser.stack:
            parser.syntax(section.line, "Missing closing brace", f"a `}}` that ends section {section.name}")
    # These are warnings, so that a node still starts with a file that has worked so far.
    suspects = list(islice(check_lines(content.replace("\r\n", "\n"), file, refuse=False), MAX_ERRORS))
    if parser.errors:
        raise HashellError(*sorted(parser.errors, key=lambda e: e.place.line if e.place else 0), *suspects)
    parser.conf.warnings += suspects
    return parser.conf
