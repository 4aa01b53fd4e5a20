"""The state of a shell session: options, cluster connection, current level and working copy."""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Any

from hashell.client.connection import Connection
from hashell.client.diagnostics import HostChanged, Note, Progress, Warned
from hashell.lightclass import dataclass, field, replace
from hashell.model.diagnostics import Diagnostic, HashellError, Place, Severity, printable
from hashell.operations.context import Context
from hashell.shell.command_definitions.root import root_level
from hashell.shell.command_table import Command, Level
from hashell.shell.diagnostics import NotConfirmed
from hashell.shell.output import Output, wrap_to_terminal
from hashell.shell.preferences import UNUSED_PREFERENCES, Preferences

if TYPE_CHECKING:
    from hashell.authoring.workspace import Workspace, WorkspaceOptions
    from hashell.client.sources import Source
    from hashell.grammar.syntax_tree import Statement
    from hashell.history.history_files import Records
    from hashell.model.hazards import Hazard
    from hashell.operations.goals import Goal
    from hashell.operations.harm import Risk
    from hashell.prediction.trial_status import TrialStatus


@dataclass
class Options:
    """The options of the `hashell` command (docs/protocols/crm-language.md 7)."""

    force: bool = False
    yes: bool = False
    decline: bool = False
    accepted: frozenset[Hazard] = frozenset()
    wait: bool = False
    strict: bool = False
    keep_going: bool = False
    dry_run: bool = False
    is_from_monitor: bool = False  #: the command was typed in the monitor, which shows the progress of -w itself
    debug: bool = False
    echo: bool = False
    style: str = ""
    form: str = "text"
    shadow: str = ""
    node: str = ""
    history: str = ""
    reports: tuple[str, ...] = ()
    at: str = ""  # the time in the reports to look at
    profile: str = ""  # the file to write a Python profile to
    scripts: str = ""  # additional wizard directories, separated by ;
    temporary: dict[str, str] = field(default_factory=dict)


class Session(Context):
    """A shell session, passed to every command handler as its first argument."""

    def __init__(
        self, options: Options | None = None, output: Output | None = None, *, interactive: bool = False
    ) -> None:
        self.options = options or Options()
        self.output = output or Output(self.options.style or "color", self.options.form)
        self.preferences = Preferences()
        self.interactive = interactive  #: lines are typed at the prompt
        self.terminal = interactive  # there is a terminal for prompts and editors
        self.one_line = False  # a single command was given as arguments, so session state does not outlive it
        self.has_raw_quotes = False  # quotes in those arguments have not been parsed yet
        super().__init__(Connection(self.environ, self._warn_if_asked), self.options.accepted)
        self.connection.while_delayed = self._report_stalled_ring
        self.root = root_level()
        self.stack: list[Level] = [self.root]
        self.left = False
        self.hides_notes = False
        self.standing: list[str] = []  # the level path that the user will be at after the current line
        self.ignore_shadow = False  # `cib use live` has overridden CIB_shadow
        self.has_failed_switch = False  #: a script failed to select the CIB that its next commands are meant for
        self.expects_fencing = False  #: a wizard of the running script will configure fencing
        self.early_wizards: list[list[str]] = []  #: the arguments of its wizards that prepare a host before it joins
        self.host_change_count = 0  #: how many of the connection's changes were made to hosts, not to the CIB
        self.place: Place | None = None  #: the line of a script that is running
        self.definitions: dict[str, Place] = {}  # the line at which a script defined each id
        self.trial: TrialStatus | None = None  #: what the cibstatus level has loaded and changed
        self.history: Records | None = None  #: the source and limits of the history level
        self.template = ""  #: the template in use, for commands that name none
        self.goals: list[Goal] = []  #: the states that the current command requests; -w checks them
        self.results: list[str] | None = None  #: the results that are held back while -w waits
        self._workspace: Workspace | None = None
        self._given = (self.options.force, self.options.wait, self.options.debug, self.options.style)
        for name, value in self.options.temporary.items():
            self.set_preference(name, value)
        self.apply_preferences()

    def set_preference(self, name: str, value: str) -> None:
        """Set a preference for this session, or warn that it has no effect. Raises HashellError."""
        if name in UNUSED_PREFERENCES:
            self.warn_of_ignored([name], "hashell does not have this option of crmsh")
        else:
            self.preferences.set(name, value)

    def apply_preferences(self) -> None:
        """Apply the preferences to all settings that the command line did not specify."""
        force, wait, debug, style = self._given
        self.options.force = force or self.preferences.on("core.force")
        self.options.wait = wait or self.preferences.on("core.wait")
        self.options.debug = debug or self.preferences.on("core.debug")
        self.output.style = style or self.preferences.get("color.style")
        if self._workspace is not None:
            self._workspace.choose(self._choices())

    def _choices(self) -> WorkspaceOptions:
        """Build the options for editing the configuration from the user's preferences and command-line flags."""
        from hashell.authoring.workspace import WorkspaceOptions

        return WorkspaceOptions(
            sort=self.preferences.on("core.sort_elements"),
            hidden=self.obscure_patterns(),
            checked=self.preferences.get("core.check_frequency") == "always",
            relaxed=self.preferences.get("core.check_mode") == "relaxed",
            forced=self.options.force,
            at_once=self.interactive,
        )

    @property
    def stops_at_errors(self) -> bool:
        """Whether a failed command ends the run and discards the pending changes."""
        return not (self.interactive or self.options.keep_going)

    @property
    def checks_scripts_first(self) -> bool:
        """Whether a script is parsed completely before its first command runs."""
        return self.stops_at_errors and (self.options.strict or self.preferences.on("core.strict"))

    def invoke(self, command: Command, arguments: list[Any]) -> object:
        """Call a command's handler. The sessions of `check` and --dry-run override this to skip commands."""
        return command.load()(self, arguments)

    # -- the level -----------------------------------------------------------------------------------------

    @property
    def level(self) -> Level:
        return self.stack[-1]

    def path(self) -> str:
        return " ".join(level.name for level in self.stack[1:])

    def prompt(self) -> str:
        """Return the prompt, such as `hashell(live/node1)configure# `."""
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

    def print_lines(self, lines: Iterable[str]) -> None:
        for line in lines:
            self.out(line)

    def page(self, text: str) -> None:
        """Print a long text: on a terminal through the pager when it does not fit."""
        from hashell.shell.pager import page

        pages = self.interactive or (self.one_line and self.terminal)
        if not (pages and page(text, self.preferences.get("core.pager"), self.output.stdout)):
            self.out(text)

    @property
    def shows_progress(self) -> bool:
        """Whether a person is reading the messages as they appear."""
        return self.output.stderr.isatty()

    def report_result(self, message: str) -> None:
        """Report what an action has done. With -w, this follows the wait and replaces the wait's own result."""
        if self.results is None:
            self.note(message)
        else:
            self.results.append(message)

    def show_progress(self, message: str) -> None:
        if not (message and self.hides_notes):
            self.output.show_progress(message)

    async def _report_stalled_ring(self) -> None:
        if self.shows_progress and (cluster := self.connection.opened) is not None:
            from hashell.shell.wait_progress import report_stalled_ring

            await report_stalled_ring(self.tell, cluster.source)

    def tell(self, *diagnostics: Diagnostic) -> None:
        for diagnostic in diagnostics:
            if isinstance(diagnostic, HostChanged):
                self.connection.count_change()
                self.host_change_count += 1
            elif isinstance(diagnostic, Progress):
                if self.shows_progress:
                    self.output.tell(diagnostic, stderr=True)
            elif not (self.hides_notes and diagnostic.severity is Severity.NOTE):
                self.output.tell(self.locate(diagnostic), self.adapt_hint)

    def warn_of_ignored(self, words: list[str], hint: str = "--help shows the usage") -> None:
        """Warn that the running command ignores these arguments, if there are any."""
        if words:
            self.warn_once(Warned(message=f"ignoring {', '.join(map(repr, words))}", hint=hint))

    def record_definition(self, statement: Statement) -> None:
        """Remember where a file defines an object, so that a later commit can report errors at that line."""
        if statement.id and statement.place is not None and statement.place.line and not self.interactive:
            self.definitions[statement.id] = statement.place

    def locate(self, diagnostic: Diagnostic) -> Diagnostic:
        """Give a script's error a location if it has none: the definition of its object, or else the current line."""
        if diagnostic.place is not None or diagnostic.severity is not Severity.ERROR:
            return diagnostic
        place = self.definitions.get(getattr(diagnostic, "owner", ""), self.place)
        return diagnostic if place is None else diagnostic.copy_with(place=place)

    def adapt_hint(self, hint: str) -> str:
        """Rewrite the commands that a message suggests, so that the user can type them exactly as shown.

        The right form depends on the current shell level, such as `configure`, and on whether the shell is interactive.
        """
        from hashell.shell.command_suggestions import adapt_hint_to_batch, adapt_hint_to_level

        hint = hint if self.interactive else adapt_hint_to_batch(hint)
        return adapt_hint_to_level(hint, self.root, self.standing, outside=self.one_line)

    def ask(self, question: str, default: bool = False) -> bool:
        """Ask a yes/no question. -F and -y answer yes, -n and Ctrl-D no; without a terminal the answer is `default`."""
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
            return False

    def insist(self, question: str) -> bool:
        """Ask the user whether to proceed despite an error, and return the answer.

        The option -y never overrides an error, so with -y this returns False without asking.
        """
        return not self.options.yes and self.ask(question)

    def answer(self, question: str, answers: Sequence[str]) -> str:
        """Prompt until the user types one of `answers` or its first letter, and return that answer.

        Matching is exact so that a command typed ahead is not taken for an answer. Raises EOFError and
        KeyboardInterrupt.
        """
        if "\n" in (wrapped := wrap_to_terminal(question, self.output.stdout)):
            question = f"{wrapped.rstrip()} "
        while True:
            typed = self.read_line(question).lower()
            for answer in answers:
                if typed in (answer, answer[0]):
                    return answer
            if typed:
                self.out(f"'{printable(typed)}' is not a valid answer and was not run; type {' or '.join(answers)}")

    def read_line(self, prompt: str) -> str:
        """Prompt for one line and return it stripped. Raises EOFError and KeyboardInterrupt."""
        try:
            return input(prompt).strip()
        except (EOFError, KeyboardInterrupt):
            self.out()  # neither key ends the prompt's line
            raise

    @property
    def has_agreed(self) -> bool:
        """Whether the user has confirmed prompts in advance with -F or -y.

        Callers can then skip the cluster queries needed to prepare a prompt. Those queries could hang on a broken
        cluster.
        """
        return self.options.force or self.options.yes

    @contextmanager
    def agreeing(self) -> Iterator[None]:
        """Act as with -y inside a `with` block."""
        options, self.options = self.options, replace(self.options, yes=True)
        try:
            yield
        finally:
            self.options = options

    def confirm(self, question: str, *, yes: bool = False) -> None:
        """Ask for confirmation of an irreversible action, and raise HashellError unless it is given.

        The action is confirmed without asking if the user gave -F or -y, or if the argument `yes` is true. Without a
        terminal, one of these is required.
        """
        if yes or self.has_agreed:
            return
        if not self.terminal and not self.options.decline:
            raise HashellError(NotConfirmed(question=question))
        if not self.ask(question):
            raise HashellError(Note(message="nothing was done"))

    @property
    def is_typed(self) -> bool:
        """Whether a user typed the command at a terminal. A script may have a terminal too, but expects no question."""
        return self.terminal and (self.interactive or self.one_line)

    @property
    def may_ask_about_hazards(self) -> bool:
        """Whether a person will answer a question. Automation passes -F and -y routinely, so they accept no hazard."""
        return self.is_typed and not (self.has_agreed or self.options.decline)

    def confirm_risks(self, risks: Iterable[Risk], *, in_scripts: bool = False) -> None:
        """Print each new risk, or ask about it if its hazard or harm requires that. Raises HashellError on a refusal.

        With `in_scripts`, a script also fails for an outage unless it has -y. Otherwise, it is only warned of that.
        """
        risks = list(risks)
        if not self.may_ask_about_hazards:
            self.require_accepted(risks)
        asked = self.list_unaccepted(risks)
        for risk in [each for each in risks if each not in asked and each.message not in self.announced]:
            asks = risk.needs_confirmation(is_attended=self.terminal, in_scripts=in_scripts)
            if asks and risk.hazard is None and not self.has_agreed:
                asked.append(risk)
            else:
                self.warn_once(risk.as_diagnostic())
        if asked:
            # A hazard's sentence fills several lines, so it gets a paragraph.
            separator = ".\n\n" if self.terminal and any(risk.hazard for risk in asked) else ". "
            self.confirm(separator.join([*(risk.as_question() for risk in asked), "Continue anyway"]))
            self.announced.update(risk.message for risk in asked)
            self.confirmed.update(risk.message for risk in asked)

    # -- the cluster ---------------------------------------------------------------------------------------

    @property
    def command(self) -> str:
        """A summary of the running shell command that omits parameter values, or "" before the first command."""
        return self.connection.purpose

    def _warn_if_asked(self, warning: Diagnostic) -> None:
        """Print a warning only while a user's command is running, so that background queries stay quiet."""
        if self.command:
            self.tell(warning)

    def environ(self) -> dict[str, str]:
        """Return the environment, with CIB_shadow set from -c."""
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
        """Return the environment without CIB_shadow, so that it selects the cluster itself."""
        return {name: value for name, value in self._environ().items() if name != "CIB_shadow"}

    def find_base_source(self) -> Source:
        """Return the live cluster or CIB file that the session would use without a shadow CIB. Raises HashellError."""
        from hashell.client.sources import find_source

        return find_source(self.base_environ())

    def _environ(self) -> dict[str, str]:
        """Return the process environment, with HASHELL_TALK_TO naming the node to connect to if -N selected one."""
        return {**os.environ, **({"HASHELL_TALK_TO": self.options.node} if self.options.node else {})}

    @property
    def workspace(self) -> Workspace:
        """The working copy of the configure level, read on first use."""
        if self._workspace is None:
            from hashell.authoring.workspace import Workspace

            self._workspace = Workspace(self.connection, self, self._choices())
        return self._workspace

    @property
    def working_copy(self) -> Workspace | None:
        """The session's editable copy of the configuration, or None if it has not been loaded yet."""
        return self._workspace

    @property
    def pending(self) -> bool:
        """Whether there are uncommitted changes. Does not read the CIB."""
        return self._workspace is not None and self._workspace.pending

    def drop_workspace(self) -> None:
        self._workspace = None

    @contextmanager
    def set_workspace_aside(self) -> Iterator[None]:
        """Hide the working copy from a command of another level, and afterwards add that command's changes to it."""
        space, self._workspace = self._workspace, None
        count = self.connection.change_count
        try:
            if space is not None and space.pending and not self.hides_notes:
                self.output.tell(Note(message="this command does not see or commit the pending changes"), stderr=True)
            yield
        finally:
            self._workspace = space
            if space is not None and self.connection.change_count > count:
                space.catch_up()

    def end_line(self) -> None:
        """Close the cluster connection after a command line has run.

        The working copy of the configuration is discarded too, unless the shell is inside the configure level.
        """
        if all(level.name != "configure" for level in self.stack):
            self._workspace = None
        self.forget_risks()
        cluster = self.connection.opened
        if cluster is not None and cluster.unrecorded and self.terminal:
            self.tell(Warned(message=f"the change was applied, but cannot be rolled back: {cluster.unrecorded}"))
        self.connection.end()

    def disconnect(self) -> None:
        self.end_line()

    def close(self) -> None:
        self.end_line()
        self.connection.close()
