"""Selection of the lines of a program's output that explain its failure.

Lines are ranked only by position and by their log level, if they have one. Apart from the form of a Python traceback,
no particular message is recognized.
"""

from __future__ import annotations

import re
from collections.abc import Callable

from hashell.model.text.control_characters import strip_controls
from hashell.model.text.xml_format import replace_invalid_xml

MAX_LINES = 10
MAX_LENGTH = 1200
_LINE_LENGTH = 240
_SCANNED_LINES = 200
_SCANNED_LENGTH = 2000

_TIMESTAMP = r"^(?:[A-Z][a-z]{2} [ \d]\d|\d{4}[-/]\d\d[-/]\d\d)[ T]\d\d:\d\d:\d\d(?:[.,]\d+)?Z? ?"
_ERROR = r"(?i)(?<![\w/.-])(?:emerg|alert|crit|critical|fatal|panic|err|error)[:\]]|level=(?:error|fatal)"
_ROUTINE = r"(?i)^(?:\S+ ){0,3}\[?(?:debug|info|notice|note)[:\]]|level=(?:debug|info)|^\++ "
_LABEL = r"^(?:ocf-exit-reason|ERROR): ?"
_FRAME = r' +File ".*", line \d+'
_EXCEPTION = r"[\w.]+(?:Error|Exception|error|timeout)(?::|$)"
_TRACEBACK_HEADINGS = ("Traceback (most", "During handling of", "The above exception")


def extract_excerpt(output: str, redact: Callable[[str], str] = str) -> str:
    """Return a short excerpt of a program's output, preferring error lines, then the most recent lines.

    Duplicates are dropped, and routine log lines rank last. The limits are MAX_LINES and MAX_LENGTH. `redact` is
    applied to each line before it is shortened, because half a secret is no longer recognizable.
    """
    tail = output.splitlines()[-_SCANNED_LINES:]
    cleaned = (
        re.sub(_TIMESTAMP, "", replace_invalid_xml(strip_controls(line[:_SCANNED_LENGTH]))).rstrip() for line in tail
    )
    lines = list(dict.fromkeys(filter(None, cleaned)))
    errors = [line for line in lines if re.search(_ERROR, line)]
    newest_first = sorted(lines[::-1], key=_is_routine)  # noqa: C415 (the sort is stable)
    kept: dict[str, str] = {}
    room = MAX_LENGTH
    for line in list(dict.fromkeys([*errors[:1], *errors[-2:], *newest_first]))[:MAX_LINES]:
        shown = _shorten(redact(line))
        if len(shown) < room:
            kept[line] = shown
            room -= len(shown) + 1
    return "\n".join(kept[line] for line in lines if line in kept)


def summarize(reason: str, excerpt: str) -> str:
    """Summarize a failure in one line: the agent's exit reason, plus up to two relevant lines of output.

    The first line marked as an error is preferred, because later errors are usually its effects. The next choice is the
    last line that is not marked as an error, because the tools that an agent calls print their errors without a log
    level.
    """
    lines = [line for line in _drop_tracebacks(excerpt) if not _is_routine(line) and not _repeats(line, reason)]
    errors = [line for line in lines if re.search(_ERROR, line)]
    unindented = [line for line in lines if line not in errors and not line[:1].isspace()]
    chosen = list(dict.fromkeys([*errors[:1], *reversed(unindented), *reversed(errors)]))[:2] or lines[-1:]
    quoted = " / ".join(_strip_label(line) for line in lines if line in chosen)
    return f"{reason}; output: {quoted}" if reason and quoted else reason or quoted


def find_further_lines(summary: str, excerpt: str) -> tuple[str, ...]:
    """Return the lines of a failed program's output, or nothing if the failure summary already quotes them all."""
    lines = tuple(excerpt.splitlines())
    return () if all(_strip_label(line) in summary for line in lines) else lines


def _drop_tracebacks(excerpt: str) -> list[str]:
    """Return the lines of an excerpt, with a Python traceback reduced to the statement of its exception."""
    lines = excerpt.splitlines()
    if not any(re.match(_FRAME, line) for line in lines):
        return lines
    # An excerpt lacks the traceback's heading if the traceback was long.
    kept = [line for line in lines if not line.startswith((" ", *_TRACEBACK_HEADINGS))]
    return [f"the program crashed with {line}" if re.match(_EXCEPTION, line) else line for line in kept]


def _repeats(line: str, reason: str) -> bool:
    return bool(reason) and (_strip_label(line) in reason or _strip_label(line).startswith(reason))


def _strip_label(line: str) -> str:
    return re.sub(_LABEL, "", line.strip())


def _is_routine(line: str) -> bool:
    return re.search(_ROUTINE, line) is not None and re.search(_ERROR, line) is None


def _shorten(line: str) -> str:
    """Shorten a long line by cutting out its middle.

    The end is kept because an error message often ends with the root cause.
    """
    half = _LINE_LENGTH // 2
    return line if len(line) <= _LINE_LENGTH else f"{line[: half - 5]} ... {line[-half:]}"
