"""The state of one shell session: options, where the cluster is, the stack of levels, the working copy."""

from __future__ import annotations

import os
from collections.abc import Coroutine, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeVar

from hashell.client.connection import Connection
from hashell.client.diagnostics import HostChanged, Note, Warned
from hashell.lightclass import dataclass, field
from hashell.model.diagnostics import Diagnostic, HashellError, printable
from hashell.shell.commandtable.root import root_level
from hashell.shell.commandtypes import Level
from hashell.shell.diagnostics import NotConfirmed
from hashell.shell.output import Output
from hashell.shell.preferences import Preferences

if TYPE_CHECKING:
    from hashell.authoring.workspace import Choices, Workspace
    from hashell.client.cluster import Cluster
    from hashell.grammar.cib import Cib
    from hashell.shell.goals import Goal
    from hashell.status.board.views import Board
    from hashell.status.history.records import Records
    from hashell.status.simulation.trial import TrialStatus

T = TypeVar("T")


@dataclass
class Options:
    """The options of the `hashell` command (docs/reference/crm-language.md 7)."""

    force: bool = False
    yes: bool = False
    decline: bool = False
    wait: bool = False
    debug: bool = False
    echo: bool = False
    style: str = ""
    form: str = "text"
    shadow: str = ""
    node: str = ""
    history: str = ""
    profile: str = ""  #: a file for what took how long
    scripts: str = ""  #: folders with scripts of one's own, joined by ;
    temporary: dict[str, str] = field(default_factory=dict)


class Session:
    """One session. Handlers get it as their first argument."""

    def __init__(
        self,
        options: Options | None = None,
        output: Output | None = None,
        *,
        interactive: bool = False,
        root: Level | None = None,
    ) -> None:
        self.options = options or Options()
        self.output = output or Output(self.options.style or "color", self.options.form)
        self.preferences = Preferences()
        self.interactive = interactive  #: lines are typed at the prompt
        self.terminal = interactive  #: somebody at a terminal can be asked, and edit
        self.one_line = False  #: a single command was given as arguments: what lasts as long as the session is lost
        self.connection = Connection(self.environ, self._warn_if_asked)
        self.connection.before_change = self._confirm_without_quorum
        self.root = root or root_level()
        self.stack: list[Level] = [self.root]
        self.left = False
        self.standing: list[str] = []  #: names of the levels where the user is once the present line is done
        self.ignore_shadow = False  #: `cib use live` was said, whatever CIB_shadow is
        self.trial: TrialStatus | None = None  #: what the cibstatus level has loaded and changed
        self.history: Records | None = None  #: the source and limits of the history level
        self.template = ""  #: the template in use, for commands that name none
        self.goals: list[Goal] = []  #: the states that the current command requests; -w checks them
        self._workspace: Workspace | None = None
        self._given = (self.options.force, self.options.wait, self.options.debug, self.options.style)
        for name, value in self.options.temporary.items():
            self.preferences.set(name, value)
        self.apply_preferences()

    def apply_preferences(self) -> None:
        """Let the preferences decide what the command line left open."""
        force, wait, debug, style = self._given
        self.options.force = force or self.preferences.on("core.force")
        self.options.wait = wait or self.preferences.on("core.wait")
        self.options.debug = debug or self.preferences.on("core.debug")
        self.output.style = style or self.preferences.get("color.style")
        if self._workspace is not None:
            self._workspace.choose(self._choices())

    def _choices(self) -> Choices:
        """What the preferences say of the configure level."""
        from hashell.authoring.workspace import Choices

        return Choices(
            sort=self.preferences.on("core.sort_elements"),
            hidden=self.obscure_patterns(),
            checked=self.preferences.get("core.check_frequency") == "always",
            relaxed=self.preferences.get("core.check_mode") == "relaxed",
            forced=self.options.force,
            at_once=self.interactive,
        )

    # -- the level -----------------------------------------------------------------------------------------

    @property
    def level(self) -> Level:
        return self.stack[-1]

    def path(self) -> str:
        return " ".join(level.name for level in self.stack[1:])

    def prompt(self) -> str:
        """`hashell(live/node1)configure# `, docs/reference/crm-language.md's form."""
        return f"hashell({self.cib_name()}){self.path()}# "

    def cib_name(self) -> str:
        if self.options.shadow:
            return self.options.shadow
        environ = self.environ()
        if environ.get("CIB_file"):
            return Path(environ["CIB_file"]).name
        if environ.get("CIB_shadow"):
            return environ["CIB_shadow"]
        return f"live/{self.options.node}" if self.options.node else "live"

    # -- output and questions ------------------------------------------------------------------------------

    def obscure_patterns(self) -> tuple[str, ...]:
        """Return the user's globs for names whose values are redacted."""
        return tuple(self.preferences.get("core.obscure_pattern").replace("|", " ").split())

    def out(self, text: str = "") -> None:
        self.output.out(text)

    def page(self, text: str) -> None:
        """Print a long text: on a terminal through the pager when it does not fit."""
        from hashell.shell.pager import page

        pages = self.interactive or (self.one_line and self.terminal)
        if not (pages and page(text, self.preferences.get("core.pager"), self.output.stdout)):
            self.out(text)

    def tell(self, *diagnostics: Diagnostic) -> None:
        for diagnostic in diagnostics:
            if isinstance(diagnostic, HostChanged):
                self.connection.count_change()
            else:
                self.output.tell(diagnostic, self.directed)

    def directed(self, hint: str) -> str:
        """A text whose commands work where the user is."""
        from hashell.shell.directions import from_here, without_prompt

        hint = hint if self.interactive else without_prompt(hint)
        return from_here(hint, self.root, self.standing, outside=self.one_line)

    def note(self, message: str) -> None:
        self.tell(Note(message=message))

    def ask(self, question: str, default: bool = False) -> bool:
        """A yes/no question. -F and -y answer yes, -n no; without a terminal the answer is `default`."""
        question = question.rstrip("?")
        if self.options.yes:
            return True
        if self.options.force:
            self.note(f"{question} [YES]")
            return True
        if self.options.decline:
            return False
        if not self.terminal:
            return default
        try:
            return self.answer(f"{question} (y/n)? ", ("yes", "no")) == "yes"
        except EOFError:
            return default

    def insist(self, question: str) -> bool:
        """Ask about something that is wrong, to which -y does not agree."""
        return not self.options.yes and self.ask(question)

    def answer(self, question: str, answers: Sequence[str]) -> str:
        """Which of the answers is typed, in full or by its first letter alone; anything else is asked about again.

        What was typed ahead for another prompt must not count. Raises EOFError and KeyboardInterrupt.
        """
        while True:
            typed = input(question).strip().lower()
            for answer in answers:
                if typed in (answer, answer[0]):
                    return answer
            if typed:
                self.out(f"'{printable(typed)}' is no answer and was not carried out; type {' or '.join(answers)}")

    @property
    def has_agreed(self) -> bool:
        """Whoever says yes beforehand does not wait for an answer of a cluster that may be sick."""
        return self.options.force or self.options.yes

    def confirm(self, question: str, *, yes: bool = False) -> None:
        """Ask before something is lost for good. Raises HashellError unless somebody agreed.

        -F, -y or `yes` agree; without a terminal nobody else can.
        """
        if yes or self.has_agreed:
            return
        if not self.terminal and not self.options.decline:
            raise HashellError(NotConfirmed(question=question))
        if not self.ask(question):
            raise HashellError(Note(message="nothing was done"))

    # -- the cluster ---------------------------------------------------------------------------------------

    @property
    def command(self) -> str:
        """What is being done, in short and without values; "" while nothing was typed."""
        return self.connection.purpose

    def run(self, work: Coroutine[Any, Any, T]) -> T:
        """Run one piece of asynchronous work to its end."""
        return self.connection.run(work)

    def cluster(self) -> Cluster:
        """The connection, opened on first use and kept until the command line ends. Raises HashellError."""
        return self.connection.cluster()

    def cib(self) -> Cib:
        """The CIB as it is now. Raises HashellError."""
        return self.connection.cib()

    def board(self) -> Board:
        """What the cluster looks like now. Raises HashellError."""
        from hashell.status.board.build import read_board

        return self.connection.result_of(read_board(self.cluster()))

    def troubled_board(self) -> Board:
        """The same for whoever tells or counts problems: with what the ring knows of some. Raises HashellError."""
        from hashell.status.board.build import read_with_ring

        return self.connection.result_of(read_with_ring(self.cluster()))

    def _confirm_without_quorum(self) -> None:
        """Ask at a terminal before a change without quorum. Scripts go on, and get a warning afterwards."""
        if self.terminal and not self.has_agreed and self.connection.result_of(self.cluster().lacks_quorum()):
            self.confirm("There is no quorum, so the change may be discarded when other nodes rejoin. Make it anyway")

    def _warn_if_asked(self, warning: Diagnostic) -> None:
        """Nobody is warned of what the prompt reads by itself."""
        if self.command:
            self.tell(warning)

    def environ(self) -> dict[str, str]:
        """The environment, with the shadow CIB of -c in it."""
        environ = self.base_environ() if self.ignore_shadow else self._environ()
        if self.options.shadow:
            environ.pop("CIB_file", None)
            environ["CIB_shadow"] = self.options.shadow
        return environ

    @contextmanager
    def bypass_shadow(self) -> Iterator[None]:
        """Connect to the cluster itself inside this block, even if a shadow CIB is in use."""
        saved = self.options.shadow, self.ignore_shadow
        self.connection.end()
        self.options.shadow, self.ignore_shadow = "", True
        try:
            yield
        finally:
            self.connection.end()
            self.options.shadow, self.ignore_shadow = saved

    def base_environ(self) -> dict[str, str]:
        """The environment without shadow CIBs: where the cluster itself is."""
        return {name: value for name, value in self._environ().items() if name != "CIB_shadow"}

    def _environ(self) -> dict[str, str]:
        """The environment, with the node of -N in it."""
        return {**os.environ, **({"HASHELL_TALK_TO": self.options.node} if self.options.node else {})}

    @property
    def is_file(self) -> bool:
        """Whether the cluster is a CIB file."""
        return not self.cluster().live

    @property
    def workspace(self) -> Workspace:
        """The working copy of the configure level, read on first use."""
        if self._workspace is None:
            from hashell.authoring.workspace import Workspace

            self._workspace = Workspace(self.connection, self, self._choices())
        return self._workspace

    @property
    def working_copy(self) -> Workspace | None:
        """The working copy if one has been read already."""
        return self._workspace

    @property
    def pending(self) -> bool:
        """Whether the working copy differs from what was read, without reading anything."""
        return self._workspace is not None and self._workspace.pending

    def drop_workspace(self) -> None:
        self._workspace = None

    def end_line(self) -> None:
        """After a line: close the connection, and outside the configure level forget the working copy."""
        if all(level.name != "configure" for level in self.stack):
            self._workspace = None
        cluster = self.connection.opened
        if cluster is not None and cluster.unrecorded and self.terminal:
            self.tell(Warned(message=f"the change is made, but cannot be rolled back: {cluster.unrecorded}"))
        self.connection.end()

    def close(self) -> None:
        self.end_line()
        self.connection.close()
