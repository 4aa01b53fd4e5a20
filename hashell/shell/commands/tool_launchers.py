"""Handlers that launch `monitor`, `simulate` and `demo`, or print a completion script."""

from __future__ import annotations

import os

from hashell.model.exit_codes import ExitCode
from hashell.shell.command_options import Arguments
from hashell.shell.diagnostics import usage_error
from hashell.shell.programs import run_program
from hashell.shell.session import Session

SHELLS = ("bash", "zsh", "fish")
_HEAD = "# Completion of hashell for {shell}, printed by `hashell completion {shell}`.\n"

_BASH = """
_hashell() {
    local IFS=$'\\n' current="${COMP_WORDS[COMP_CWORD]}" line="${COMP_LINE:0:COMP_POINT}" word
    COMPREPLY=()
    for word in $(hashell _complete "$line" 2>/dev/null); do
        COMPREPLY+=("${word%%$'\\t'*}")
        [[ "$word" == *$'\\t'file ]] && compopt -o filenames 2>/dev/null
    done
    # bash splits words at : and =, and takes only what follows the last of them.
    word="${line##*[[:space:]]}"
    if [[ "$word" == *[:=]* && "$COMP_WORDBREAKS" == *[:=]* ]]; then
        COMPREPLY=("${COMPREPLY[@]#"${word%"${word##*[:=]}"}"}")
    fi
    [[ ${#COMPREPLY[@]} -eq 1 && "${COMPREPLY[0]}" == *[=:/] ]] && compopt -o nospace 2>/dev/null
    return 0
}

complete -o default -F _hashell hashell
"""

_ZSH = """
_hashell() {
    local -a finished unfinished
    local line word
    for line in ${(f)"$(hashell _complete "${words[1,CURRENT-1]} $PREFIX" 2>/dev/null)"}; do
        word="${line%%$'\\t'*}"
        line="${word//:/\\\\:}:${line#*$'\\t'}"
        if [[ "$word" == *[=:/] ]]; then unfinished+=("$line"); else finished+=("$line"); fi
    done
    if [[ "$PREFIX" != '~'* ]] && (( ${#finished} + ${#unfinished} )); then
        _describe hashell finished -- unfinished -S ''
    else
        _files
    fi
}

# When zsh loads this file from $fpath, it is already completing a word.
if [[ "$funcstack[1]" == _hashell ]]; then _hashell "$@"; else compdef _hashell hashell; fi
"""

_FISH = """
function __hashell_complete
    hashell _complete (commandline -cp | string collect) 2>/dev/null | string match '*'
    or __fish_complete_path (commandline -ct)
end

complete -c hashell -f -a '(__hashell_complete)'
"""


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

    if words[0] not in SHELLS:
        raise usage_error("", "completion bash|zsh|fish", f"no completion for {words[0]}")
    session.out(completion_script(words[0]).rstrip("\n"))


def completion_script(shell: str) -> str:
    """Return the completion script for one of SHELLS."""
    head = _HEAD.format(shell=shell)
    return {"bash": head + _BASH, "zsh": "#compdef hashell\n" + head + _ZSH, "fish": head + _FISH}[shell]
