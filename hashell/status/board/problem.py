"""One thing that needs attention or is worth knowing, and the words in which every face tells it."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from hashell.lightclass import dataclass
from hashell.model.advice import advised
from hashell.status.times import clock


@dataclass(frozen=True)
class Problem:
    """`kind` and `subject` say whose story tells more.

    `remedy` is the command of the shell to type next, and `advice` the words around it: `: {} ends it`. Times are epoch
    seconds, 0 = unknown.
    """

    what: str
    remedy: str
    advice: str
    kind: str = "cluster"  #: cluster, node, resource, constraint
    subject: str = ""
    node: str = ""
    since: int = 0
    grave: bool = True
    last: int = 0  #: of what happened several times, nobody knows since when
    down: bool = False  #: something that is to run does not
    notice: bool = False  #: it was done on purpose, and nobody has to repair it
    by: str = ""  #: who did that
    state: str = ""  #: of the subject, of which this tells: it dates from the event that brought it

    @property
    def sign(self) -> str:
        """What stands before it in a list of both."""
        return "·" if self.notice else "!"

    @property
    def word(self) -> str:
        """Of a palette."""
        return "bad" if self.grave else "mark" if self.notice else "warn"

    @property
    def text(self) -> str:
        """In the words of the shell."""
        return self.worded(lambda command: f"`{command}`")

    def worded(self, called: Callable[[str], str]) -> str:
        """With the remedy as it is called where this is read."""
        return self.what + advised(self.advice.replace("{}", f"`{self.remedy}`"), called)

    def time(self, now: float) -> str:
        """`since 12:30:00, last at 12:40:00`, `since 12:30:00, by anna`, one of them, or nothing."""
        times = [f"{word} {clock(when, now)}" for word, when in (("since", self.since), ("last at", self.last)) if when]
        return ", ".join([*times, *([f"by {self.by}"] if self.by else [])])


def some(names: Sequence[str]) -> str:
    """The first names, and how many there are besides."""
    return " ".join(names[:4]) + (f" and {len(names) - 4} more" if len(names) > 4 else "")
