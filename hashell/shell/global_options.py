"""The global options of the `hashell` command and its `--help` text."""

from __future__ import annotations

import os
import sys
from typing import TYPE_CHECKING

from hashell.shell.command_options import (
    ACCEPT_RISK,
    FORM,
    YES,
    Arguments,
    Option,
    OptionError,
    count_leading_options,
    find_form,
    parse_arguments,
)
from hashell.shell.programs import PROGRAMS

if TYPE_CHECKING:
    from hashell.model.hazards import Hazard
    from hashell.shell.session import Options

#: Each global option, with the field of `Options` that it sets, if any.
_FIELDS = {
    Option(
        "-f --file",
        "run a script or load a configuration (- for standard input), and commit",
        "FILE",
        completer="files",
    ): "",
    Option("--strict", "check the script's syntax first, and run nothing if it has an error"): "strict",
    Option("--keep-going", "continue a script after an error, and commit the rest"): "keep_going",
    Option("--dry-run", "run on a copy of the CIB, and print the difference and the plan"): "dry_run",
    Option("-F --force", "answer yes to all prompts, and commit despite semantic errors"): "force",
    YES: "yes",
    ACCEPT_RISK: "",
    Option("-n --no", "answer no to all prompts"): "decline",
    Option("-w --wait", "wait for a change to take effect; fail if it does not"): "wait",
    Option("-c --cib", "work on the shadow CIB NAME instead of the live CIB", "NAME", completer="shadows"): "shadow",
    Option("-N --node", "connect to this node of an embedded test cluster", "NAME", completer="nodes"): "node",
    Option("-H --history", "read `history` data from this report or directory", "FILE", completer="files"): "history",
    Option("--report", "run a read-only command on these reports, not on a cluster", "PATH…", completer="files"): "",
    Option("--at", "with --report, use the cluster's state at this time", "TIME"): "at",
    Option(
        "-D --display",
        "the output style: plain, color or color-always",
        "STYLE",
        words=("plain", "color", "color-always"),
    ): "style",
    Option("-o --opt --option", "override a shell option (see `options`) for this run", "NAME=VAL"): "",
    # Scripts may use --s, which was a unique abbreviation before --strict existed.
    Option("--scriptdir --s", "also search DIR for configuration wizards", "DIR", completer="files"): "scripts",
    FORM: "form",
    Option("-R --regression --regression-tests", "print each command line before running it"): "echo",
    Option("-d --debug", "print debugging details"): "debug",
    Option("-X", "profile this run with cProfile and save the data to FILE", "FILE", completer="files"): "profile",
    Option("--version", "print the version of hashell"): "",
    Option("-h --help", "print this help; `hashell help` lists all commands"): "",
}
GLOBAL_OPTIONS = tuple(_FIELDS)
_OPTION_TABLE = "\n".join(
    f"  {'    ' * option.spellings.startswith('--') + option.usage():<19} {option.about}" for option in GLOBAL_OPTIONS
)

USAGE = f"""\
usage: hashell [OPTIONS] [COMMAND …]

With a command, hashell runs it and exits. Without one, it opens an interactive shell;
the name of a level (configure, resource, node, cluster, ra) opens the shell at that level.

{_OPTION_TABLE}

To begin:   hashell cluster start --embedded 3     three nodes on this host, no root needed
            hashell status
            hashell configure load update examples/web-cluster.crm
            hashell monitor                            also: serve (HTTP), exporter, simulate, demo
"""


def parse_options(arguments: list[str]) -> tuple[Options, str, list[str]] | int:
    """Parse the `hashell` command line into (global options, script file, remaining arguments).

    Return an exit code instead after --help, --version or a usage error.
    """
    if arguments[:1] == ["--version"]:
        print(version_text())
        return 0
    arguments = _repeat_report_option(arguments)
    count = count_leading_options(GLOBAL_OPTIONS, arguments)
    words = arguments[count:]
    try:
        given = parse_arguments(GLOBAL_OPTIONS, arguments[:count])
        if given.has("--help") or given.has("--version"):
            print(USAGE.rstrip("\n") if given.has("--help") else version_text())
            return 0
        form, used = find_form(words, argv=True)
        # The command reports a separate value that is missing or invalid, because it determines the exit code.
        if form is not None and words[0] not in PROGRAMS and (form in FORM.words or FORM.name not in words):
            given.options.append((FORM.name, form))
            words = [word for index, word in enumerate(words) if index not in used]
        return _build_options(given), given.get("--file"), words
    except OptionError as error:
        return usage_error(str(error))


def _repeat_report_option(arguments: list[str]) -> list[str]:
    """Rewrite `--report A B COMMAND` as `--report A --report B COMMAND`.

    A word is another path if it contains a dot or a slash, which no command does, or if it exists and is no command.
    """
    while "--report" in arguments[: (count := count_leading_options(GLOBAL_OPTIONS, arguments))]:
        from hashell.shell.command_definitions.root import root_level

        word = "".join(arguments[count : count + 1])
        if not ("." in word or "/" in word or (os.path.exists(word) and word not in root_level().children())):
            break
        arguments = [*arguments[:count], "--report", *arguments[count:]]
    return arguments


def _build_options(given: Arguments) -> Options:
    """Convert parsed global options to the settings of a session. Raises OptionError for an invalid value."""
    from hashell.shell.session import Options

    options = Options()
    for option, field in _FIELDS.items():
        if field and given.has(option.name):
            setattr(options, field, given.get(option.name) if option.value else True)
    options.reports = tuple(given.values("--report"))
    if given.has(ACCEPT_RISK.name):
        options.accepted = _parse_risk_names(given.values(ACCEPT_RISK.name))
    if options.at and not options.reports:
        raise OptionError("--at needs --report")
    if options.strict and options.keep_going:
        raise OptionError("--strict cannot be combined with --keep-going")
    if options.dry_run and options.reports:
        raise OptionError("--dry-run cannot be combined with --report")
    for assignment in given.values("--opt"):
        key, equals, value = assignment.partition("=")
        if not equals or "." not in key:
            raise OptionError(f"expected -o SECTION.NAME=VALUE, found {assignment}")
        options.temporary[key] = value
    if options.form not in FORM.words:
        raise OptionError(f"invalid --output-as value '{options.form}': expected text, json or xml")
    if any(s not in ("", "plain", "color", "color-always", "uppercase") for s in options.style.split(",")):
        raise OptionError(f"invalid -D value '{options.style}': expected plain, color or color-always")
    return options


def _parse_risk_names(values: list[str]) -> frozenset[Hazard]:
    from hashell.model.diagnostics import HashellError
    from hashell.operations.harm import parse_hazards

    try:
        return parse_hazards(values)
    except HashellError as error:
        raise OptionError(f"{error.diagnostics[0].text()}; {error.diagnostics[0].remedy()}") from None


def usage_error(message: str) -> int:
    from hashell.shell.diagnostics import BadOption

    print(BadOption(message=message), file=sys.stderr)
    return 64


def version_text() -> str:
    """Return the release and, on a second line, the source revision if it is known."""
    from hashell.buildinfo import read_revision
    from hashell.model.release import FEATURE_SET, VERSION

    revision = read_revision()
    return f"hashell {VERSION} (CRM feature set {FEATURE_SET})" + (f"\nbuild {revision}" if revision else "")
