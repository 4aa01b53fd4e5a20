"""Applies a script's consecutive configuration statements, such as `primitive`, in bulk.

Normally each statement copies the whole CIB, so that it can fail or be undone on its own. Without bulk processing, a
script's run time would therefore grow quadratically with its length.
"""

from __future__ import annotations

import re
from collections import deque
from collections.abc import Iterable, Iterator
from itertools import groupby, islice

from hashell.grammar.tokenizer import LogicalLine, split_words
from hashell.model.diagnostics import HashellError
from hashell.shell.session import Session

_UNDO = re.compile(r"\bun?d?o?\b", re.IGNORECASE)  # with its abbreviations
_KEYWORDS = frozenset(
    {"primitive", "rsc_template", "monitor", "group", "clone", "ms", "location", "colocation", "order", "tag"}
)


def apply_definitions(session: Session, lines: Iterable[LogicalLine]) -> Iterator[LogicalLine]:
    """Apply a script's consecutive configuration statements in bulk, and yield the remaining lines.

    The caller must run each yielded line, including invalid statements, before requesting the next.
    """
    lines = iter(lines)
    for line in lines:  # a file without definitions may be no script at all, so it is not read ahead
        yield line
        if _is_definition(line) and not (session.options.echo or session.options.debug):
            break
    rest = list(lines)
    may_undo = any(_UNDO.search(line.text) for line in rest if not _is_definition(line))
    for is_definition, run in groupby(rest, _is_definition):
        if not is_definition or session.level.name != "configure":
            yield from run
            continue
        pending = deque(run)
        while pending:
            yield pending.popleft()  # reads the CIB, or reports the error that ended the last bulk
            for _ in range(_apply_valid_prefix(session, pending, may_undo=may_undo)):
                pending.popleft()


def _is_definition(line: LogicalLine) -> bool:
    return line.text.split(maxsplit=1)[0] in _KEYWORDS


def _apply_valid_prefix(session: Session, lines: deque[LogicalLine], *, may_undo: bool) -> int:
    """Apply the configuration lines before the first invalid one as a single change, and return their number.

    `may_undo` means that the script may contain an `undo` command. The last UNDO_DEPTH lines are then left for the
    caller to run one by one, so that each can be undone separately.
    """
    from hashell.authoring.cib_working_copy import UNDO_DEPTH
    from hashell.grammar.checks.order_cycles import list_order_cycles
    from hashell.grammar.edit.statements_to_cib import create_in_order
    from hashell.grammar.editable_cib import Cib

    space = session.working_copy
    count = len(lines) - (UNDO_DEPTH if may_undo else 0)
    while space is not None and count > 0:
        statements = (space.parser.parse_words(split_words(line)) for line in islice(lines, count))
        applied = 0
        try:
            with space.change() as before:
                for _ in create_in_order(space.config, statements):
                    applied += 1
                # The commit checks which statement closed an ordering cycle, so bisect until that one runs alone.
                cycles = list_order_cycles(Cib(space.config.root))
                if cycles and cycles != list_order_cycles(Cib(before)):
                    applied //= 2
                    raise HashellError(*cycles)
        except HashellError as error:
            if applied < count:  # otherwise the change stands, and only printing its notes failed
                count = applied
                continue
            session.tell(*error.diagnostics)
        return count
    return 0
