"""The command line of `hashell` itself: its options, and what `--help` prints."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from hashell.shell.session import Options

USAGE = """\
usage: hashell [OPTIONS] [COMMAND …]

Without a command hashell is an interactive shell; a command is done and hashell ends;
the name of a level (configure, resource, node, cluster, ra) opens the shell at that level.

  -f, --file FILE     run the commands in FILE (- is standard input); its end commits what it configures
  -F, --force         answer questions with yes, commit in spite of semantic errors
  -y, --yes           answer questions with yes
  -n, --no            answer questions with no
  -w, --wait          wait for a change to take effect; fail if it does not
  -c, --cib NAME      work on the shadow CIB of that name
  -N, --node NAME     talk to this embedded node
  -H, --history FILE  a report or folder that `history` looks into
  -D, --display STYLE plain, color or color-always
  -o, --opt NAME=VAL  set an option of the level `options` for this time
      --scriptdir DIR look for scripts there, too
      --output-as F   text, json or xml for commands that show something
  -R, --regression    echo each line before it is run
  -d, --debug         more details
      --version       print the version
  -h, --help          print this help; `hashell help` lists all commands

To begin:   hashell cluster start --embedded 3     three nodes on this machine, no root needed
            hashell status
            hashell configure load update examples/web-cluster.crm
            hashell monitor                            also: exporter (metrics), simulate, demo
"""

_FLAGS = {"-F": "force", "--force": "force", "-y": "yes", "--yes": "yes", "-n": "decline", "--no": "decline",
          "-w": "wait", "--wait": "wait", "-d": "debug", "--debug": "debug", "-R": "echo", "--regression": "echo",
          "--regression-tests": "echo"}  # fmt: skip
#: Options with a value -> the field of Options that it is.
VALUES = {"-c": "shadow", "--cib": "shadow", "-N": "node", "--node": "node", "-D": "style", "--display": "style",
           "-H": "history", "--history": "history", "-X": "profile", "--scriptdir": "scripts",
           "--output-as": "form"}  # fmt: skip
_SCRIPT = ("-f", "--file")
_SETTING = ("-o", "--opt", "--option")
OTHERS = (*_SCRIPT, *_SETTING)  #: with a value, too


def option_names() -> list[str]:
    """Every option of `hashell` itself."""
    return [*_FLAGS, *VALUES, *OTHERS, "-h", "--help", "--version"]


def parse_options(arguments: list[str]) -> tuple[Options, str, list[str]] | int:
    """Options, script file and words; or an exit code when there is nothing more to do."""
    if arguments == ["--version"]:
        print(version_text())
        return 0
    from hashell.shell.session import Options

    options, script, rest = Options(), "", list(arguments)
    while rest and rest[0].startswith("-") and rest[0] != "-":
        name, equals, value = rest.pop(0).partition("=")
        if name in ("-h", "--help"):
            print(USAGE, end="")
            return 0
        if name == "--version":
            print(version_text())
            return 0
        if name in _FLAGS:
            setattr(options, _FLAGS[name], True)
            continue
        if name not in VALUES and name not in OTHERS:
            return usage_error(f"unknown option {name}")
        if not equals:
            if not rest:
                return usage_error(f"option {name} needs a value")
            value = rest.pop(0)
        if name in _SCRIPT:
            script = value
        elif name in _SETTING:
            key, sign, setting = value.partition("=")
            if not sign or "." not in key:
                return usage_error(f"expected -o SECTION.NAME=VALUE, found {value}")
            options.temporary[key] = setting
        else:
            setattr(options, VALUES[name], value)
    return _checked(options, script, rest)


def _checked(options: Options, script: str, words: list[str]) -> tuple[Options, str, list[str]] | int:
    for index, word in enumerate(words):
        if word.startswith("--output-as="):
            options.form = word.partition("=")[2]
            words = words[:index] + words[index + 1 :]
            break
    if options.form not in ("text", "json", "xml"):
        return usage_error(f"--output-as is text, json or xml, not {options.form}")
    if any(s not in ("", "plain", "color", "color-always", "uppercase") for s in options.style.split(",")):
        return usage_error(f"-D is plain, color or color-always, not {options.style}")
    return options, script, words


def usage_error(message: str) -> int:
    from hashell.shell.diagnostics import BadOption

    print(BadOption(message=message), file=sys.stderr)
    return 64


def version_text() -> str:
    from hashell.model.release import FEATURE_SET, VERSION

    return f"hashell {VERSION} (CRM feature set {FEATURE_SET})"
