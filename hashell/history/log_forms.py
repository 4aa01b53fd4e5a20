"""Rewrites exported, pasted and wrapped logs, and those of services, into the form of syslog. Does no I/O."""

from __future__ import annotations

import json
import re
from collections import Counter
from collections.abc import Mapping
from contextlib import suppress
from datetime import UTC, datetime

from dateutil import parser

from hashell.model.text.control_characters import strip_controls

LONGEST_LINE = 2000
_TIME = r"\d\d:\d\d:\d\d(?:[.,]\d+)?"
_STAMP = rf"(?:[A-Z][a-z]{{2}} +\d{{1,2}} |\d{{4}}-\d\d-\d\d[T ]){_TIME}"
ZONED = re.compile(rf"\d{{4}}-\d\d-\d\dT{_TIME}(?:Z|[+-]\d\d:?\d\d)(?= )")
#: The beginning of a line that `split_line` reads.
DATED = re.compile(rf"{ZONED.pattern}|{_STAMP} (?![+-]\d|UTC |\d{{4}} )")
_QUOTATION = re.compile(r"^(?: *>)+ ?|^ *\d+\t")
_FORMS = (
    # RFC 5424
    (re.compile(r"(?:<\d+>)?1 (\d{4}-\S+ \S+ \S+) (\S+) \S+ (?:-|\[.*?\]) (.*)"), r"\1[\2]: \3"),
    # journalctl -o short-full
    (re.compile(rf"[A-Z][a-z]{{2}} (\d{{4}}-\d\d-\d\d {_TIME}) \S+ (.*)"), r"\1 \2"),
    # Heartbeat and older agents put the program first.
    (re.compile(rf"(\S+\]:)\s+(\d{{4}})/(\d\d)/(\d\d)_({_TIME}) (.*)"), r"\2-\3-\4 \5 \1 \6"),
    (re.compile(rf"(\S+\]:)\s+({_STAMP}) (.*)"), r"\2 \1 \3"),
    # indented, marked up, or preceded by a syslog priority or by the file name and line number from grep
    (re.compile(rf"(?:[\s*`|#\"-]+|<\d+>|(?:[^\s:]+:)?(?:\d+[:. -])? *)({_STAMP}.*?)[*`]*"), r"\1"),
)
#: The timestamps of services such as PostgreSQL, nginx, Apache and Redis.
_OTHER_STAMP = re.compile(
    rf"(?:\S{{1,12}} )??\[?((?:\d{{4}}[-/]\d\d[-/]\d\d[ T_]+|\d\d[ -][A-Z][a-z]{{2}}[ -]\d{{4}} )\d?\d:\d\d:\d\d"
    rf"(?:[.,]\d+)?(?:Z| UTC| ?[+-]\d\d:?\d\d)?|[A-Z][a-z]{{2}} +\d+ (?:{_TIME} \d{{4}}|\d{{4}} {_TIME}))[\]:,]*\s+(.*)"
)
_EPOCH = re.compile(r"(\d{10}\.\d+) (.*)")
_ENTRY = re.compile(r"__CURSOR=|\{$|\w{3} \S+ \S+ \S+ \[s=.*;t=([0-9a-f]+)")
_FIELD = re.compile(r'\s*"?([A-Z_][A-Z\d_]*)(?:=(.*)|" : "?(.*?)"?,?)')
#: Lines that hold no message: omissions, rules, and the headings of journalctl and supportconfig.
DECORATION = re.compile(r"\W*(?:snip\W*)?$|-- |#")
_NARROWEST, _MAIL_WIDTH = 60, 80


def normalize_lines(text: str) -> list[str]:
    """Return a log's lines in the usual form. One that continues another becomes empty, to preserve line numbers."""
    lines = text.replace("\N{NO-BREAK SPACE}", " ").split("\n")
    if "\x1b" in text:
        lines = [strip_controls(line.replace("\x1b[K", "")) for line in lines]
    if all(map(DATED.match, lines)):
        return [line[:LONGEST_LINE].rstrip() for line in lines]
    lines = _join_entries([_QUOTATION.sub("", line) for line in lines])
    return _join_wrapped([_rewrite(line)[:LONGEST_LINE] for line in lines], list(map(len, lines)))


def _rewrite(line: str) -> str:
    if DATED.match(line):
        return line
    with suppress(ValueError, KeyError, TypeError, OverflowError, OSError, RecursionError):
        if line.startswith("{"):
            return _format_entry(json.loads(line))
        line = line[:LONGEST_LINE]
        if found := _EPOCH.fullmatch(line):
            return f"{datetime.fromtimestamp(float(found[1]), UTC).isoformat()} {found[2]}"
        for pattern, replacement in _FORMS:
            if (found := pattern.fullmatch(line)) and DATED.match(usual := found.expand(replacement)):
                return usual
        if found := _OTHER_STAMP.fullmatch(line):
            return f"{parser.parse(found[1].replace('_', ' ')).isoformat()} {found[2]}"
    return line


def _format_entry(fields: Mapping[str, str]) -> str:
    """Format a journal entry as `journalctl -o short-iso-precise` does."""
    moment = datetime.fromtimestamp(int(fields["__REALTIME_TIMESTAMP"]) / 1e6, UTC)
    program = fields.get("SYSLOG_IDENTIFIER") or fields.get("_COMM", "unknown")
    process = f"[{fields['_PID']}]" if "_PID" in fields else ""
    message: str | list[int] = fields["MESSAGE"]
    text = bytes(message).decode(errors="replace") if isinstance(message, list) else str(message)
    return f"{moment.isoformat()} {fields.get('_HOSTNAME', 'localhost')} {program}{process}: {text}".replace("\n", " ")


def _join_entries(lines: list[str]) -> list[str]:
    """Reduce each entry of journalctl's formats `verbose`, `export` and `json-pretty` to one line of JSON."""
    entries: dict[int, dict[str, str]] = {}
    fields = None
    for index, line in enumerate(lines):
        if heading := _ENTRY.match(line[:LONGEST_LINE]):
            fields = entries[index] = {"__REALTIME_TIMESTAMP": str(int(heading[1], 16))} if heading[1] else {}
        elif fields is not None and (found := _FIELD.fullmatch(line)):
            fields[found[1]] = found[2] or found[3] or ""
            lines[index] = ""
    return [json.dumps(entries[index]) if index in entries else line for index, line in enumerate(lines)]


def _join_wrapped(lines: list[str], widths: list[int]) -> list[str]:
    """Append each line without a timestamp to the previous one, if that was too full to hold its first word."""
    dated = {index for index, line in enumerate(lines) if DATED.match(line)}
    loose = {index for index, line in enumerate(lines) if index not in dated and not DECORATION.match(line)}
    loose |= {index for index, line in enumerate(lines) if line.strip() in (")", "]", "|")}
    breaks = Counter(widths[index] for index in dated if index + 1 in loose)
    is_wrapped = breaks.total() > max(2, len(dated) / 3)
    # A terminal breaks every line at the same column, even within a word.
    separator = "" if is_wrapped and set(breaks) == {max(widths)} else " "
    first = None
    for index, line in enumerate(lines):
        width = widths[index - 1]
        is_full = width + len(line.partition(" ")[0]) >= _NARROWEST and (is_wrapped or width <= _MAIL_WIDTH)
        if index in loose and first is not None and (is_full or line[0].isspace()):
            lines[first] = (lines[first].rstrip(separator) + separator + line.lstrip(separator))[:LONGEST_LINE]
            lines[index] = ""
        else:
            first = index if index in dated else None
    return [line.rstrip() for line in lines]
