"""The data class for a problem or notice in the cluster status, and its formatting for display."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from hashell.lightclass import dataclass
from hashell.model.hints import Advice, Remedy
from hashell.status.time_formats import format_clock


@dataclass(frozen=True)
class Problem:
    """A problem or notice in the cluster status, with a suggested remedy.

    `kind` and `subject` identify the affected object. Times are epoch seconds, or 0 if unknown.
    """

    what: str
    advice: Advice
    kind: str = "cluster"  #: cluster, node, resource, constraint
    subject: str = ""
    node: str = ""
    since: int = 0
    severe: bool = True
    last: int = 0  # latest occurrence of a repeated event whose start is unknown
    down: bool = False  # a resource that should run is down
    notice: bool = False  # intentional; no action is needed
    strands: bool = False  # an intentional stop keeps other resources down, which should run
    resolved: bool = False  # the cluster has recovered from it, and only the record remains
    by: str = ""  # the user responsible
    state: str = ""  # the subject's state, used to date the problem from the matching event
    has_countdown: bool = False  # its text includes the time that remains, and so keeps changing
    cause: str = ""  # of a diagnosis, the id of the CIB element that it blames

    @property
    def remedy(self) -> Remedy:
        """The action to take next."""
        return self.advice.remedy

    @property
    def sign(self) -> str:
        """The bullet that distinguishes problems from notices in a list."""
        return "·" if self.notice else "!"

    @property
    def style_name(self) -> str:
        """The name of the colour style in which to display this problem's severity."""
        return "bad" if self.severe else "mark" if self.notice else "warn"

    @property
    def text(self) -> str:
        """The problem's full message, including the shell command suggested to fix it."""
        return self.advice.after(self.what)

    def render_message(self, called: Callable[[Remedy], str]) -> str:
        """Return the problem's description and advice, with each suggested command formatted by the given callback."""
        return self.advice.after(self.what, called)

    def time(self, now: float) -> str:
        """Format when the problem began, when it last occurred and which user caused it, omitting unknown parts."""
        times = [
            f"{word} {format_clock(when, now)}"
            for word, when in (("since", self.since), ("last at", self.last))
            if when
        ]
        return ", ".join([*times, *([f"by {self.by}"] if self.by else [])])


def abbreviate_names(names: Sequence[str], most: int = 4, separator: str = " ") -> str:
    """Join the first `most` names and append the number of remaining ones."""
    return separator.join(names[:most]) + (f" and {len(names) - most} more" if len(names) > most else "")
