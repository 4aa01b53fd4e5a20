"""Rewrites or refuses the values that the cluster would misread, for the tools that change the configuration.

Calls from resource agents and DRBD's handlers are never examined: a refusal or a slow import could fail a failover.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from copy import deepcopy
from typing import TYPE_CHECKING

from lxml import etree
from lxml.etree import _Element as Element

from hashell.agenttools.cib_access import is_agent_call
from hashell.agenttools.errors import ToolError
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.exit_codes import ExitCode

if TYPE_CHECKING:
    from hashell.grammar.editable_cib import Cib


def guard_pair(section: str, tag: str, name: str, value: str) -> tuple[str, str]:
    """Return the name and value to store for one attribute or option. Raises ToolError."""
    if is_agent_call() or value.startswith(("value++", "value+=")):
        return name, value
    from hashell.grammar.checks.exact_values import require_exact_pair

    with _refusing():
        name, value, notes = require_exact_pair("nodes" if section == "status" else section, tag, name, value)
    _print_notes(notes)
    return name, value


def guard_dampening(delay: str | None) -> str | None:
    """Return a node attribute's dampening in a form that the attribute manager reads as meant. Raises ToolError."""
    if not delay or is_agent_call():
        return delay
    from hashell.model.values.misreadings import check_timeout

    found = check_timeout(delay)
    if found and not found.exact:
        raise ToolError(f"{found.describe('--delay', delay)}; {found.hint}", ExitCode.USAGE)
    return found.exact if found else delay


@contextmanager
def guard_edit(cib: Cib) -> Iterator[None]:
    """Rewrite the values that a `with` block gives a CIB. Raises ToolError."""
    if is_agent_call():
        yield
        return
    from hashell.grammar.checks.exact_values import require_exact_values

    before = deepcopy(cib.root)
    yield
    told = len(cib.notes)
    with _refusing():
        require_exact_values(before, cib)
    _print_notes(cib.notes[told:])
    _check_servers(before, cib.root)


def guard_request(
    before: Element, after: Element, data: Element | None, repeat: Callable[[], Element | None]
) -> Element:
    """Rewrite the values in the XML `data` of a request that turns the CIB `before` into `after`. Raises ToolError.

    `repeat` executes the request again, and returns the resulting CIB or None. Return the CIB that the request now
    produces. If the request cannot express the rewrite, as with a patch that has a digest, it is refused.
    """
    if is_agent_call():
        return after
    from hashell.grammar.checks.exact_values import MisreadValue, judge_values, require_exact_values
    from hashell.grammar.editable_cib import Cib
    from hashell.model.cib.merge import are_elements_equal

    wanted = Cib(deepcopy(after))
    parts = {(part.tag, part.get("id")): part for part in wanted.configuration.iterfind(".//*[@id]")}
    written = {part: dict(part.attrib) for part in parts.values()}
    with _refusing():
        require_exact_values(before, wanted)
    _check_servers(before, wanted.root)
    if not wanted.notes:
        return after
    for given in [] if data is None else list(data.iter(etree.Element)):
        if (part := parts.get((given.tag, given.get("id")))) is not None:
            _repeat_rewrite(given, part, written, wanted.root)
    result = repeat()
    if result is not None and are_elements_equal(result.find("configuration"), wanted.configuration):
        _print_notes(wanted.notes)
        return result
    errors = [each for each in judge_values(before, after) if isinstance(each, MisreadValue)]
    raise _build_error(errors or wanted.notes)


def _check_servers(before: Element, after: Element) -> None:
    from hashell.operations.server_checks import check_servers

    with _refusing():
        _print_notes(check_servers(before, after))


def _repeat_rewrite(given: Element, part: Element, written: dict[Element, dict[str, str]], root: Element) -> None:
    """Change the element `given` of a request as its counterpart `part` in the CIB `root` was rewritten."""
    parent = given.getparent()
    if root not in part.iterancestors():
        if parent is not None:
            parent.remove(given)
        return
    for name in written[part].keys() - part.attrib.keys():
        given.attrib.pop(name, "")
    given.attrib.update({name: value for name, value in part.items() if written[part].get(str(name)) != value})
    given.extend(deepcopy(pair) for pair in part.iterfind("nvpair[@id]") if pair not in written)


@contextmanager
def _refusing() -> Iterator[None]:
    try:
        yield
    except HashellError as error:
        raise _build_error(error.diagnostics) from None


def _build_error(found: Iterable[Diagnostic]) -> ToolError:
    return ToolError("\n".join(map(str, found)), ExitCode.CONFIG)


def _print_notes(notes: Iterable[Diagnostic]) -> None:
    for note in notes:
        print(note, file=sys.stderr)
