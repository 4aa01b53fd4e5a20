"""Execution of one command line: level navigation, command lookup, argument parsing and help.

See docs/protocols/crm-language.md 1.2 and 8.
"""

from __future__ import annotations

import itertools
import re
import sys
import time
from collections.abc import Callable
from contextlib import nullcontext
from functools import partial

from hashell.client.diagnostics import Note, Warned, failed
from hashell.grammar.parse.character_checks import check_characters
from hashell.grammar.tokenizer import LogicalLine, Word, check_complete, split_words
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.text.spelling import closest_match
from hashell.shell.command_options import ACCEPT_RISK, FORM, find_form
from hashell.shell.command_results import Work, report_change, report_errors, run_and_wait
from hashell.shell.command_suggestions import find_at_other_levels
from hashell.shell.command_table import Command, Level, iter_unique_levels, load_handler
from hashell.shell.diagnostics import AmbiguousCommand, BadOption, UnknownCommand, WrongArguments
from hashell.shell.output import format_table
from hashell.shell.programs import format_program_help
from hashell.shell.session import Session

HELP = ("help", "?", "-h", "--help", "ls")
_UP = ("up", "end", "back")
_QUIT = ("quit", "bye", "exit")
_PROGRAMS = ("crm", "hashell")
#: Levels whose commands act on the cluster unless they are declared read-only.
_CHANGING_LEVELS = frozenset({"configure", "resource", "node"})
# Help for the commands available at every level, keyed by name and aliases.
_GLOBAL_COMMAND_HELP = {
    _QUIT: "leave the shell; if interactive, asks about uncommitted changes",
    _UP: "go up one level and commit pending changes; if interactive, asks first",
    ("cd",): "go to a level: `cd resource`, `cd ..`",
    (
        "help",
        "?",
        "ls",
    ): "show help for a command, as in `help configure primitive`, or list the commands of this level",
}


def run_line(session: Session, line: LogicalLine) -> ExitCode:
    """Run one line of shell input, print any errors, and return the exit code.

    A command such as `resource start web` runs without moving the shell into the `resource` level.
    """
    if session.options.echo:
        session.out(f".INP: {_redact(line)}")
    began = time.monotonic()
    code = run_reporting_errors(session, partial(_run_complete_line, session, line))
    if session.options.debug:
        session.tell(
            Note(
                message=f"{_redact(line).strip()[:60]}: {code.name} after {time.monotonic() - began:.2f} s, "
                f"on {session.cib_name()}"
            )
        )
    return code


def _run_complete_line(session: Session, line: LogicalLine) -> ExitCode:
    check_complete(line)
    return run_words(session, split_words(line))


def _redact(line: LogicalLine) -> str:
    from hashell.model.secrets import redact_command  # most commands never print their line

    return redact_command(line.text)


def run_reporting_errors(session: Session, work: Callable[[], ExitCode]) -> ExitCode:
    """Run a command's function, print any error, and close the cluster connection.

    An unexpected exception leaves a crash file; only KeyboardInterrupt propagates.
    """
    try:
        return report_errors(session, work)
    finally:
        session.end_line()


def run_words(session: Session, words: list[Word]) -> ExitCode:
    """Run a command line that is already split into words.

    A level name alone, such as `configure`, enters that level. After a command, the previous level is restored.
    """
    words = strip_program_name(words)
    start = list(session.stack)
    session.standing = [level.name for level in start[1:]]
    if not session.level.is_borrowed(session.root, [word.text for word in words]):
        return _run_from(session, words, start)
    session.stack[:] = [session.root]
    try:
        with session.set_workspace_aside():
            return _run_from(session, words, [session.root])
    finally:
        session.stack[:] = start


def _run_from(session: Session, words: list[Word], start: list[Level]) -> ExitCode:
    """Look up a line's command, beginning at the last of the levels `start`, and run it."""
    session.connection.purpose = _summarize_command([level.name for level in start[1:]] + [word.text for word in words])
    index = 0
    while index < len(words):
        text = words[index].text
        if text in HELP:
            try:
                if text == "ls":
                    list_children(session)
                else:
                    show_help(session, [w.text for w in words[index + 1 :]])
            finally:
                return_to(session, start)  # asking for a level's help does not enter it
            break
        if is_navigation(text) and (text not in _UP or len(session.stack) > 1):
            return _navigate(session, text, [w.text for w in words[index + 1 :]])
        child = match_child(session.level, text, session.note)
        if isinstance(child, Level):
            check_skill(session, child)
            session.stack.append(child)
            index += 1
            continue
        if child is None:
            unknown = _describe_unknown(session, [word.text for word in words[index:]])
            session.stack[:] = start
            check_characters([words[index]])
            raise HashellError(unknown)
        return _run_accepting(session, child, words[index:], start)
    return ExitCode.OK


def _describe_unknown(session: Session, words: list[str]) -> UnknownCommand:
    """Return the error for an unknown command, with a suggestion.

    If the user typed a pcs command, the error suggests its hashell equivalent. Otherwise it suggests similar commands.
    """
    from hashell.shell.pcs_equivalents import find_equivalent

    word, path, known = words[0], session.path(), tuple(session.level.children())
    unknown = UnknownCommand(level=path.replace(" ", "."), word=word, known=known)
    if equivalent := find_equivalent([*path.split(), *words]) or find_equivalent(words):
        return unknown.copy_with(equivalent=equivalent)
    near = closest_match(word, known)
    return unknown.copy_with(
        near="" if word == f"un{near}" else near, elsewhere=find_at_other_levels(session.root, path, word)
    )


def _run_accepting(session: Session, command: Command, words: list[Word], start: list[Level]) -> ExitCode:
    """Run a command, and any commit that ends its line, with the risks that its `--accept-risk` options name."""
    is_named = any(word.text.partition("=")[0] == ACCEPT_RISK.name for word in words)
    if not is_named or command.is_program or any(argument.name == "COMMAND" for argument in command.args):
        return _run_in_form(session, command, words, start)
    from hashell.operations.harm import parse_hazards

    others, values, rest = [], [], iter(words)
    for word in rest:
        name, equals, value = word.text.partition("=")
        if name == ACCEPT_RISK.name:
            values.append(value if equals else next(rest, word.named("")).text)
        else:
            others.append(word)
    try:
        hazards = parse_hazards(values)
    except HashellError:
        session.stack[:] = start
        raise
    with session.accepting(hazards):
        code = _run_in_form(session, command, others, start)
    if code == ExitCode.OK and (command.statement or command.edits) and session.pending:
        option = f"{ACCEPT_RISK.name} {','.join(sorted(hazards))}"
        message = f"{ACCEPT_RISK.name} has no effect on a line that commits nothing"
        session.tell(Warned(message=message, hint=f"commit with `configure commit {option}`"))
    return code


def _run_in_form(session: Session, command: Command, words: list[Word], start: list[Level]) -> ExitCode:
    """Run a command in the output format that its `--output-as` option selects.

    The format applies to its result and errors, but to no later command.
    """
    typed = [word.text for word in words]
    form, used = find_form(typed)
    if form is None or command.statement or command.is_program:
        return _run_command(session, command, words, start)
    words = [word for index, word in enumerate(words) if index not in used]
    if form not in FORM.words:
        if form == "html" and any(form in argument.words for argument in command.args):
            return _run_command(session, command, [*words, words[0].named(form)], start)
        session.stack[:] = start
        raise HashellError(
            BadOption(message=f"invalid --output-as value '{form}': expected text, json or xml"),
            exit_code=command.choose_misuse_code(typed[1:]),
        )
    before = session.options.form, session.output.form
    session.options.form = session.output.form = form
    try:
        return report_errors(session, lambda: _run_command(session, command, words, start))
    finally:
        session.options.form, session.output.form = before


def _run_command(session: Session, command: Command, words: list[Word], start: list[Level]) -> ExitCode:
    """Run a shell command, report its result in the selected output format, and return the exit code.

    After the command, the shell returns to the level where the user typed it. Only then does -w wait for the cluster to
    settle, because leaving the `configure` level may commit changes.
    """

    def run() -> ExitCode:
        code = ExitCode.ERROR
        try:
            code = call(session, command, words)
            return code
        except HashellError as error:
            from hashell.shell.pcs_equivalents import find_equivalent

            match error.diagnostics:
                case [WrongArguments() as wrong]:
                    equivalent = find_equivalent([*session.path().split(), *(word.text for word in words)])
                    if equivalent == f"{session.path()} {command.usage()}":  # the user typed hashell's own command
                        raise
                    raise HashellError(wrong.copy_with(equivalent=equivalent), exit_code=error.exit_code) from None
            raise
        finally:
            if code is not ExitCode.OK and session.stops_at_errors and not any(level.leave for level in start):
                session.drop_workspace()  # leaving `configure` would commit the part of the command that succeeded
            return_to(session, start)

    if _asks_for_help(command, words):
        return run()
    levels = [level.name for level in session.stack[1:]]
    name = " ".join([*levels, command.name])
    commits = not command.read_only and any(level.leave for level in session.stack[len(start) :])
    work: Work = partial(run_and_wait, session, run, always=command.changes) if command.changes or commits else run
    session.output.fields = {}
    has_own_form = _has_own_form(command, words)
    if session.output.form == "text" or has_own_form or (command.statement and not commits):
        return work()
    modifies = command.changes or command.changes_hosts or command.edits
    if modifies or (not command.read_only and _CHANGING_LEVELS.intersection(levels)):
        return report_change(session, name, work)
    code, lines = session.output.capture(work)
    session.output.document(name, int(code), lines)
    return code


def _has_own_form(command: Command, words: list[Word]) -> bool:
    """Return whether a command, run with these arguments, produces its own JSON or XML output.

    For example, commands that modify the cluster's hosts can do so only with `--check`.
    """
    if command.formats_output and command.changes_hosts:
        try:
            return command.parse([word.text for word in words[1:]], command.name).has("--check")
        except HashellError:
            return False
    return command.formats_output or command.is_program


def _asks_for_help(command: Command, words: list[Word]) -> bool:
    return words[-1].text in ("--help", "-h") and not command.is_program


def strip_program_name(words: list[Word]) -> list[Word]:
    """Remove a leading `crm` or `hashell`, so that a pasted line such as `crm status` works."""
    return words[1:] if words and words[0].text in _PROGRAMS else words


def _summarize_command(words: list[str]) -> str:
    """Return the first words of a command for the change log: its name and object, but no values."""
    most = 4 if words[:1] in (["resource"], ["node"]) else 3
    return " ".join(itertools.takewhile(lambda word: re.fullmatch(r"[\w.:-]+", word), words[:most]))


def is_navigation(word: str) -> bool:
    """Return whether a word changes the level or exits the shell."""
    return word in (*_UP, *_QUIT, "cd")


def _navigate(session: Session, word: str, arguments: list[str]) -> ExitCode:
    """Run `up`, `cd` or `quit`."""
    session.standing = session.standing[:-1]
    if word in _QUIT:
        try:
            return leave_all(session)
        finally:
            session.left = len(session.stack) == 1  # the user may have cancelled
    path = arguments[0] if word == "cd" and arguments else ".."
    return _run_navigation(session, lambda: change_level(session, path), ups=path.split("/").count(".."))


def leave_all(session: Session) -> ExitCode:
    """Return to the shell's top level, committing any pending `configure` changes. Raises HashellError."""
    return _run_navigation(session, lambda: leave(session, 1), ups=len(session.stack))


def _run_navigation(session: Session, move: Callable[[], object], *, ups: int) -> ExitCode:
    """Run a shell navigation command such as `up`, which may commit pending changes by leaving `configure`.

    Such a commit is reported like an explicit one, and honours the -w (wait) option. The callback `move` does the
    navigation, which exits `ups` command levels.
    """
    space = session.working_copy
    if space is None or not any(level.leave for level in session.stack[::-1][:ups]):
        move()
        return ExitCode.OK

    def run() -> ExitCode:
        count = session.connection.change_count
        move()
        if session.connection.change_count > count and not (session.interactive or session.hides_notes):
            message = "pending changes were committed without `commit`; to preview a script, use --dry-run"
            session.output.tell(Note(message=message), stderr=True)
        return ExitCode.OK

    work = partial(run_and_wait, session, run)
    if session.output.form == "text" or session.interactive:
        return work()
    if space.pending and not space.is_previewed and not space.was_refused:
        return report_change(session, "configure commit", work)
    return session.output.capture(work)[0]  # keeps notes off standard output


def match_child(level: Level, text: str, note: Callable[[str], None] = lambda _: None) -> Command | Level | None:
    """Look up a command or sublevel by name, alias or unique abbreviation; return None if none matches.

    An abbreviation that skips letters may be at most half as long as the name. A longer one is treated as a typo.
    """
    found: Command | Level | None = level.command(text) or level.level(text)
    if found is None and text != text.lower():
        text = text.lower()
        found = level.command(text) or level.level(text)
    if found is not None or len(text) < 2 or text.startswith("-"):
        return found
    matches = _prefer_crmsh_names(level, [name for name in level.children() if name.startswith(text)])
    if len(matches) > 1:
        raise HashellError(AmbiguousCommand(word=text, matches=tuple(matches)))
    matches = matches or _prefer_crmsh_names(level, [name for name in level.children() if _is_abbreviation(text, name)])
    if len(matches) == 1 and (matches[0].startswith(text) or 2 * len(text) <= len(matches[0])):
        note(f'"{text}" is accepted as "{matches[0]}"')
        return level.command(matches[0]) or level.level(matches[0])
    return None


def _prefer_crmsh_names(level: Level, names: list[str]) -> list[str]:
    """Narrow the commands that match an ambiguous abbreviation to those that crmsh also has, if any.

    Familiar abbreviations thus keep their meaning.
    """
    commands = {name: level.command(name) for name in names}
    old = [name for name, command in commands.items() if command is None or not command.crmsh.startswith("new")]
    return old if len(names) > 1 and old else names


def _is_abbreviation(text: str, name: str) -> bool:
    """Return whether `text` is a subsequence of `name` with the same first letter, such as `cfg` or `rsc`."""
    rest = iter(name)
    return text[0] == name[0] and all(letter in rest for letter in text)


def call(session: Session, command: Command, words: list[Word]) -> ExitCode:
    """Run one hashell command with the typed arguments, or print its help, and return the exit code."""
    if session.one_line and session.has_raw_quotes and (command.statement or command.edits):
        words = [word.named(_unquote(word.text)) for word in words]
    given = [w.text for w in words[1:]]
    if _asks_for_help(command, words):
        if command.explains and len(given) > 1:
            load_handler(command.explains)(session, given[:-1])
        else:
            session.output.print_wrapped(help_text(command))
        return ExitCode.OK
    if session.has_failed_switch and not (command.read_only or command.switches_cib or command.spares_cib):
        raise failed(
            f"{command.name} was not run on {session.cib_name()}: an earlier command failed to switch the CIB",
            "correct that command, or select the CIB first: cib use NAME",
            reason="cib-switch-failed",
        )
    if not command.statement and not _takes_raw_arguments(command):
        session.tell(*check_characters(words, strict=False))
    arguments = command.parse(given, ".".join([*(level.name for level in session.stack[1:]), command.name]))
    _refuse_late_dry_run(command, [*arguments, *arguments.ignored])
    session.warn_of_ignored(arguments.ignored)
    if command.statement and words[0].text.lower() not in command.aliases:
        words = [words[0].named(command.name), *words[1:]]  # the user may have typed an abbreviation
    with session.agreeing() if command.confirmed and arguments.has("--yes") else nullcontext():
        result = session.invoke(command, words if command.statement else arguments)
    if isinstance(result, ExitCode):
        return result
    return ExitCode.ERROR if result is False else ExitCode.OK


def _refuse_late_dry_run(command: Command, given: list[str]) -> None:
    """Raise HashellError if --dry-run follows a command, unless it is a value or belongs to another program.

    A command such as `configure delete` would take it for one more name, and act on the other names.
    """
    option = next((word for word in given if re.fullmatch(r"--?dry[-_]?run(=.*)?", word)), None)
    if option is None or command.statement or command.is_program:
        return
    named = {argument.name: word for argument, word in zip(command.args, given, strict=False)}
    is_value = named.get("VALUE") == option and "set" in (command.name, *given)
    if is_value or "COMMAND" in named:
        return
    raise failed(
        f"{command.name} was not run: --dry-run must precede the command",
        "begin the command line with `hashell --dry-run`",
        reason="unexpected-argument",
    )


def _unquote(argument: str) -> str:
    """Remove quotes that the login shell left around a value without blanks, as in `'ip="192.0.2.1"'`.

    crmsh removes them too. Unlike crmsh, this keeps quotes inside a value, such as those of JSON.
    """
    match = re.fullmatch(r"""([\w$#.:-]+=)?(["'])((?:(?!\2)\S)*)\2""", argument)
    return (match[1] or "") + match[3] if match else argument


def _takes_raw_arguments(command: Command) -> bool:
    """Return whether a command's arguments may contain arbitrary bytes.

    That applies to secrets, file names and arguments passed to another program.
    """
    names = " ".join(argument.name for argument in command.args)
    return command.is_program or "secret:" in command.handler or "FILE" in names or "COMMAND" in names


def return_to(session: Session, stack: list[Level]) -> None:
    """Return the shell to an earlier command level, exiting deeper levels as `up` does.

    If the user cancels an exit, the shell stays at that level. After Ctrl-C, exiting `configure` commits nothing.
    """
    if isinstance(sys.exception(), KeyboardInterrupt) and not any(level.leave for level in stack):
        session.drop_workspace()
    error: HashellError | None = None
    while len(session.stack) > len(stack):
        try:
            if not leave(session, len(session.stack) - 1):
                return
        except HashellError as problem:
            error = error or problem
            session.stack.pop()
    session.stack[:] = stack
    if error is not None and sys.exc_info()[0] is None:
        raise error
    if error is not None:
        session.tell(*error.diagnostics)


def leave(session: Session, depth: int) -> bool:
    """Exit nested shell levels, such as `configure`, down to the given depth, running their exit handlers.

    Return False if a handler cancels the exit.
    """
    while len(session.stack) > depth:
        level = session.stack[-1]
        if level.leave and not load_handler(level.leave)(session):
            return False
        session.stack.pop()
    return True


def change_level(session: Session, path: str) -> None:
    for step in path.split("/"):
        if step in ("", "."):
            continue
        if step == "..":
            leave(session, max(1, len(session.stack) - 1))
            continue
        child = session.level.level(step)
        if child is None:
            raise HashellError(
                UnknownCommand(level=session.path(), word=step, known=tuple(x.name for x in session.level.levels))
            )
        check_skill(session, child)
        session.stack.append(child)


def check_skill(session: Session, level: Level) -> None:
    """Raise HashellError if the user's `skill-level` preference is too low for a group of commands.

    This is not access control; ACLs are.
    """
    order = ("operator", "administrator", "expert")
    own = session.preferences.get("core.skill_level")
    if order.index(own) < order.index(level.skill):
        raise failed(
            f"{level.name}: skill level {level.skill} is needed, yours is {own}",
            f"options skill-level {level.skill}",
            reason="skill-level-too-low",
        )


def list_children(session: Session) -> None:
    names = ([".."] if len(session.stack) > 1 else []) + session.level.children()
    rows, width = -(-len(names) // 3), max(26, *(len(name) + 2 for name in names))
    for row in range(rows):
        session.out("".join(f"{name:<{width}}" for name in names[row::rows]).rstrip())


def help_text(command: Command) -> str:
    text = f"{command.name}: {command.summary}\n\n{command.full_help()}"
    if command.example:
        text += "\n\nExample:\n" + "\n".join(f"    {line}" for line in command.example.split("\n"))
    return text + (f"\n\nAliases: {', '.join(command.aliases)}" if command.aliases else "")


def level_help(level: Level) -> str:
    """Return the help page of a shell level such as `resource`, listing its commands with their summaries."""
    lines = [f"{level.name}: {level.summary}", ""]
    if level.help:
        lines += [level.help, ""]
    lines += format_table((name, level.summary_of(name)) for name in level.children())
    if level.name != "hashell":
        return "\n".join([*lines, "", "At every level: help ls cd up quit"])
    lines += ["", "From your login shell: hashell serve (HTTP API), hashell exporter (metrics)"]
    return "\n".join([*lines, "At every level: help ls cd quit", "Topics such as Fencing and Remote: help topics"])


def show_help(session: Session, topic: list[str]) -> None:
    """Print help for a command, level or topic. Search the current level, the root, the topics, then all levels."""
    for start in (session.level, session.root):
        found: Level | Command | None = start
        for word in topic:
            found = (found.command(word) or found.level(word)) if isinstance(found, Level) else None
        if found is not None:
            session.output.print_wrapped(help_text(found) if isinstance(found, Command) else level_help(found))
            return
    text = format_program_help(topic) or _topic_text(session, " ".join(topic))
    text = text or _find_help_at_any_level(session.root, topic)
    if not text:
        raise HashellError(UnknownCommand(level="help", word=" ".join(topic), known=tuple(session.level.children())))
    session.output.print_wrapped(text)


def _topic_text(session: Session, words: str) -> str:
    from hashell.shell.help_topics import find_topic, topic_list

    if words.lower() in ("topics", "topic"):
        return topic_list()
    if words.lower() in ("overview", "reference"):
        return "\n\n".join(level_help(level) for _, level in iter_unique_levels(session.root))
    if words.lower() == "commandline":
        from hashell.shell.global_options import USAGE

        return USAGE.rstrip("\n")
    for names, text in _GLOBAL_COMMAND_HELP.items():
        if words in names:
            return f"{', '.join(names)}: {text}"
    found = find_topic(words)
    return found.page() if found else ""


def _find_help_at_any_level(root: Level, words: list[str]) -> str:
    """Return the help of every command with the given name, at any level."""
    found = [
        (path, command)
        for path, level in iter_unique_levels(root)
        if len(words) == 1
        for command in (level.command(words[0]),)
        if command is not None and not command.hidden
    ]
    return "\n\n".join(f"{' '.join(path)} {help_text(command)}".lstrip() for path, command in found)
