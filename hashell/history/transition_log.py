"""Finds the log lines of a transition, and the resources and nodes that it acted on, without I/O."""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict

from hashell.history import legacy_logs
from hashell.history.log_parser import LogLine
from hashell.model.events import EventId

_CAUSE = 1.0  #: seconds before its input is saved in which the trigger of a transition is logged
_LONGEST = 3600.0  #: seconds that are searched for its end
_LATEST_START = 60.0  #: seconds from saving its input to its start, beyond which the name was reused
_CHANGES = ("start", "stop", "promote", "demote", "migrate_to", "migrate_from")


def is_step(line: LogLine) -> bool:
    """Return whether a log line reports one of the actions executed in a scheduler transition."""
    if not line.is_structured:
        return legacy_logs.is_step(line.text) and line.is_notable
    event = line.event
    return event is not None and (
        event.kind == "fencing" or event.id in (EventId.OPERATION_RESULT, EventId.FENCE_AGENT_FAILED)
    )


class TransitionLog:
    """Chronological log lines, indexed so that the lines of one scheduler transition can be looked up."""

    def __init__(self, lines: list[LogLine]) -> None:
        self._lines = lines
        self._named: dict[str, list[int]] = defaultdict(list)
        for index, line in enumerate(lines):
            if name := _read_input_name(line):
                self._named[name].append(index)

    def of(self, name: str, when: float) -> tuple[list[LogLine], bool]:
        """Return a transition's log lines from its trigger to its end, and whether the end was found.

        `name` is its scheduler input, such as `pe-input-7`. These names are reused, so the occurrence nearest to `when`
        is chosen.
        """
        named = self._named.get(name)
        if not named:
            return [], False
        begins = [index for index in named if not self._lines[index].match(EventId.TRANSITION_ENDED)] or named
        mark = min(begins, key=lambda index: abs(self._lines[index].when - when))
        begin = self._lines[mark].when
        first = bisect_left(self._lines, begin - _CAUSE, key=lambda line: line.when)
        number = ""
        for index in range(mark, len(self._lines)):
            line = self._lines[index]
            other, ended = _read_input_name(line), line.match(EventId.TRANSITION_ENDED)
            if ended and (other == name or (number and ended["transition"] == number)):
                return self._lines[first : index + 1], True
            if line.when > begin + _LONGEST or (other and other != name and not ended):
                return self._lines[first:index], False
            number = number or line.field(EventId.TRANSITION_STARTED, "transition")
        return self._lines[first:], False


def find_start(log: list[LogLine], name: str, saved: float) -> float:
    """Return when a transition started according to its log lines, or else when its input was `saved`.

    Pacemaker may discard a calculation and repeat it with the same input, which it saves only once. The last one runs.
    """
    starts = (line.when for line in log if line.match(EventId.TRANSITION_STARTED) and _read_input_name(line) == name)
    return max((when for when in starts if abs(when - saved) <= _LATEST_START), default=saved)


def tags(log: list[LogLine], name: str) -> list[str]:
    """Return the names of the resources and nodes that a transition acted on, plus "error" if it logged one.

    Log lines before the first mention of its scheduler input belong to the previous transition and are ignored.
    """
    own = log[next((index for index, line in enumerate(log) if _read_input_name(line) == name), 0) :]
    found = {line.field(EventId.FENCING_REQUESTED, "node") for line in own} - {""}
    for line in own:
        if not line.is_structured:
            found.update(legacy_logs.find_changed_resources(line.text))
        elif (result := line.match(EventId.OPERATION_RESULT)) and result["action"] in _CHANGES:
            found.add(result["resource"])
    # The scheduler repeats its configuration errors at every transition.
    return sorted(found) + (["error"] if any(line.is_error and "schedulerd" not in line.text for line in own) else [])


def _read_input_name(line: LogLine) -> str:
    return line.event["input"].rpartition("/")[2].removesuffix(".bz2") if line.event else ""
