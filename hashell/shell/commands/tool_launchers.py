"""Handlers that launch `monitor`, `simulate` and `demo`, or print a completion script."""

from __future__ import annotations

import os

from hashell.model.exit_codes import ExitCode
from hashell.shell.command_options import Arguments
from hashell.shell.diagnostics import usage_error
from hashell.shell.programs import run_program
from hashell.shell.session import Session


def _run(session: Session, name: str, words: list[str]) -> ExitCode:
    """Run a program on the CIB that the session uses, which -c or `cib use` may have selected."""
    session.end_line()
    original = dict(os.environ)
    _replace_environment(session.environ())
    try:
        code = run_program(name, words)
    finally:
        _replace_environment(original)
    return ExitCode(code) if code in ExitCode._value2member_map_ else ExitCode.ERROR


def _replace_environment(variables: dict[str, str]) -> None:
    for name in os.environ.keys() - variables.keys():
        del os.environ[name]
    os.environ.update(variables)


def monitor(session: Session, words: list[str]) -> ExitCode:
    return _run(session, "monitor", words)


def simulate(session: Session, words: list[str]) -> ExitCode:
    from hashell.client.sources import find_source
    from hashell.shell.simulate import main

    environ = session.environ()
    if environ.get("CIB_shadow"):
        return ExitCode(main(words, find_source(environ), session))
    return _run(session, "simulate", words)


def demo(session: Session, words: Arguments) -> ExitCode:
    return _run(session, "demo", [*dict(words.options), *words])


def completion(session: Session, words: list[str]) -> None:
    from hashell.shell.completion_scripts import SHELLS, completion_script

    if words[0] not in SHELLS:
        raise usage_error("", "completion bash|zsh|fish", f"no completion for {words[0]}")
    session.out(completion_script(words[0]).rstrip("\n"))
