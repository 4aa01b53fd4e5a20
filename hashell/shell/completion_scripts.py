"""Completion scripts for bash, zsh and fish. All get their candidates from `hashell _complete`."""

from __future__ import annotations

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


def completion_script(shell: str) -> str:
    """Return the completion script for one of SHELLS."""
    head = _HEAD.format(shell=shell)
    return {"bash": head + _BASH, "zsh": "#compdef hashell\n" + head + _ZSH, "fish": head + _FISH}[shell]
