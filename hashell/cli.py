"""Entry point of `hashell`: parses options, then runs a subprogram, a command, a script or the prompt."""

from __future__ import annotations

import errno
import gc
import io
import os
import sys
from typing import TYPE_CHECKING

from hashell.model.text.control_characters import sanitize_stream
from hashell.shell.global_options import parse_options, usage_error
from hashell.shell.programs import PROGRAMS, run_program
from hashell.system.launcher import python_command, sanitize_path

if TYPE_CHECKING:
    from hashell.model.exit_codes import ExitCode
    from hashell.shell.session import Options, Session

# Subprograms whose threads may still be running when they return.
_WITH_THREADS = ("monitor", "exporter", "demo")
# Garbage collection threshold. It is high because most objects live until the command exits.
_COLLECT_AFTER = 100_000

_UNWRITABLE = (errno.ENOSPC, errno.EIO, errno.EDQUOT, errno.EBADF)


def main(argv: list[str] | None = None) -> int:
    """Run the hashell command line and return the exit code.

    Exceptions are converted to exit codes. Only SystemExit propagates, which the option parser of a subcommand may
    raise.
    """
    prepare_streams()
    sanitize_path(os.environ)
    arguments = [decode_argument(word) for word in (sys.argv[1:] if argv is None else argv)]
    for number, word in enumerate(arguments, start=1):
        if not word.isascii() and any("\ud800" <= c <= "\udfff" for c in word):
            return usage_error(f"argument {number} is not UTF-8 text: {word!a}")
    if argv is None and arguments[:1] == ["simulate"]:
        gc.disable()  # a simulation produces no garbage before it exits
    elif argv is None:
        gc.set_threshold(_COLLECT_AFTER)
    try:
        code = _main(arguments)
        sys.stdout.flush()
        if argv is None and not any(program in arguments for program in _WITH_THREADS):
            sys.stderr.flush()
            os._exit(code)  # skips the slow interpreter teardown
        return code
    except KeyboardInterrupt:
        print("Ctrl-C, leaving", file=sys.stderr)
        return 130
    except BrokenPipeError:
        discard_output()
        return 1
    except Exception as error:  # noqa: BLE001
        if isinstance(error, OSError) and error.errno in _UNWRITABLE and error.filename is None:
            discard_output()
            print(
                f"error: the output cannot be written: {error.strerror} (free space at its destination)",
                file=sys.stderr,
            )
            return 74
        from hashell.shell.crash_reports import report_crash

        print(report_crash(error), file=sys.stderr)
        return 70


def prepare_streams() -> None:
    """Redirect closed standard streams to /dev/null, and escape characters that the locale cannot encode.

    Terminal output is also filtered, so that text from other cluster users cannot control the terminal.
    """
    if sys.stdin is None:
        sys.stdin = open(os.devnull)  # noqa: SIM115
    for name in ("stdout", "stderr"):
        stream = getattr(sys, name)
        if stream is None:
            setattr(sys, name, open(os.devnull, "w"))  # noqa: SIM115
        elif isinstance(stream, io.TextIOWrapper):
            stream.reconfigure(errors="backslashreplace")
            if stream.isatty():
                sanitize_stream(stream)


def discard_output() -> None:
    """Redirect standard output to /dev/null, so that flushing buffered output at exit cannot fail again."""
    os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())


def decode_argument(word: str) -> str:
    """Decode a command-line argument as UTF-8 regardless of the locale. Invalid bytes become surrogate escapes."""
    return os.fsencode(word).decode("utf-8", "surrogateescape") if not word.isascii() else word


def _main(arguments: list[str]) -> int:
    if arguments[:1] == ["_complete"]:
        from hashell.shell.completion import print_candidates

        return print_candidates(arguments[1:])
    if arguments[:1] == ["_commands"]:
        from hashell.shell.completion import print_commands

        return print_commands()
    if arguments[:1] == ["_means"]:
        from hashell.shell.command_traits import print_classification

        return print_classification(arguments[1:])
    if arguments[:1] == ["_rehearse"]:
        from hashell.shell.dry_run import enter_sandbox

        if code := enter_sandbox(arguments[1:]):
            return code
        from hashell.model.hazards import Hazard

        reported = sorted(set(Hazard) - {Hazard.MISREAD_VALUE})  # the preview reports these itself
        arguments = ["-y", f"--accept-risk={','.join(reported)}", *arguments[1:]]
    if is_from_monitor := arguments[:1] == ["_await"]:
        arguments = ["-w", *arguments[1:]]
    if arguments[:1] == ["crm"]:  # a command pasted from crmsh documentation
        arguments = arguments[1:]
    if arguments[:1] and arguments[0] in PROGRAMS and not _simulates_shadow(arguments):
        return run_program(arguments[0], arguments[1:])
    parsed = parse_options(arguments)
    if isinstance(parsed, int):
        return parsed
    options, script, words = parsed
    options.is_from_monitor = is_from_monitor
    if options.reports:
        from hashell.shell.report_mode import run_on_report

        return run_on_report(options, words)
    if options.scripts:
        os.environ["HASHELL_SCRIPTS"] = options.scripts
    runs_on_shadow = options.shadow and words[:1] in (["monitor"], ["simulate"])  # the session selects it
    if words and words[0] in PROGRAMS and not (runs_on_shadow or _simulates_shadow(words) or options.dry_run):
        if options.node:
            os.environ["HASHELL_TALK_TO"] = options.node
        return run_program(words[0], words[1:])
    if options.profile:
        import cProfile

        with cProfile.Profile() as profile:
            code = run_shell(options, script, words)
        profile.dump_stats(options.profile)
        return code
    return run_shell(options, script, words)


def _simulates_shadow(words: list[str]) -> bool:
    """Return whether a command simulates the shadow CIB of the environment, which needs a session for its status."""
    return words[0] == "simulate" and "CIB_shadow" in os.environ


def reexec_as_user(user: str) -> None:
    """Re-execute hashell through sudo as `user` (the core.user preference), if necessary."""
    if not user or "SUDO_USER" in os.environ:
        return
    import pwd

    if pwd.getpwuid(os.geteuid()).pw_name != user:
        try:
            os.execvp("sudo", ["sudo", "-E", "-u", user, "--", *python_command("hashell.cli"), *sys.argv[1:]])
        except OSError as error:
            print(
                f"warning: sudo to {user} failed: {error.strerror} (to stop using sudo: options user '')",
                file=sys.stderr,
            )


def run_shell(options: Options, script: str, words: list[str]) -> int:
    """Run a script, a single command or the interactive prompt, and return the exit code."""
    from hashell.client.sources import check_node
    from hashell.model.diagnostics import HashellError
    from hashell.shell.command_results import report_errors
    from hashell.shell.session import Session

    terminal = sys.stdin is not None and sys.stdin.isatty()
    try:
        if options.node:
            check_node(options.node, os.environ)
        session = Session(options, interactive=False)
        session.terminal, session.one_line = terminal, bool(words)
    except HashellError as error:
        print(error, file=sys.stderr)
        return 64
    session.tell(*session.preferences.problems)
    try:
        reexec_as_user(session.preferences.get("core.user"))
        if not options.dry_run:
            return int(_run_input(session, script, words))
        return int(report_errors(session, lambda: _preview_input(session, script, words)))
    finally:
        session.close()


def _preview_input(session: Session, script: str, words: list[str]) -> ExitCode:
    import shlex

    from hashell.authoring.input_files import read_source
    from hashell.model.diagnostics import HashellError
    from hashell.model.exit_codes import ExitCode
    from hashell.shell.script_preview import preview

    text = None
    if not words and (script or not sys.stdin.isatty()):
        try:
            text = read_source(script or "-", urls=False)
        except HashellError as error:
            raise HashellError(*error.diagnostics, exit_code=ExitCode.INVALID_PARAM) from None
    commands = shlex.join(words) if words else text or ""
    if "prepare=" in commands:
        from hashell.shell.commands.cluster.site_scripts import preview_site

        if (code := preview_site(session, commands, "" if words else script or "stdin")) is not None:
            return code
    return preview(session, lambda copy: _run_input(copy, script, words, text))


def _run_input(session: Session, script: str, words: list[str], text: str | None = None) -> ExitCode:
    from hashell.model.diagnostics import HashellError
    from hashell.shell import batch_mode
    from hashell.shell.diagnostics import BadOption

    if words:
        code, at_level = batch_mode.run_arguments(session, words)
        if not at_level:
            return code
        session.one_line = False
    if script or not sys.stdin.isatty():
        return batch_mode.run_file(session, script or "-", text)
    if session.options.dry_run:
        raise HashellError(BadOption(message="--dry-run needs a command, or a script with -f"))
    from hashell.shell.interactive import run_interactive

    session.interactive = True
    return run_interactive(session)


if __name__ == "__main__":
    sys.exit(main())
