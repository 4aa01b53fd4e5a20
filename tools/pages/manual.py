"""The command reference, generated from the command table."""

from __future__ import annotations

from hashell.shell.command_table import Command, Level, iter_unique_levels
from hashell.shell.global_options import USAGE
from tools.pages.markdown import GENERATED

#: Descriptions of the values of `Command.needs`.
NEEDS = {
    "cluster": "Needs a running cluster.",
    "terminal": "Needs a terminal.",
    "machine": "Modifies this host: needs root and a dedicated host.",
    "disk": "Modifies the cluster nodes that share a disk.",
    "paf": "Needs root on a node with PostgreSQL and PAF.",
}
_HEAD = f"""\
# Commands

{GENERATED}

Give a command as arguments (`hashell resource move web node2`), in [the shell](../operate/shell.md) or in a script.
The examples assume the command's level, which `hashell resource`, for instance, opens.

`help [COMMAND]`, `ls`, `cd [LEVEL]`, `up` and `quit` work at every level. Names can be shortened to any unambiguous
prefix or abbreviation, such as `cfg` or `rsc`.

"""


def sentence(text: str) -> str:
    """Capitalize a command summary and add a full stop."""
    return text[:1].upper() + text[1:] + "."


def page(root: Level) -> str:
    """Return the page with every level and visible command."""
    out = [_HEAD, "## hashell\n\n```\n", USAGE, "```\n\n"]
    for path, level in sorted(iter_unique_levels(root)):
        out.append(f"## {' '.join(path) or 'The root level'}\n\n{sentence(level.summary)}\n\n")
        if level.help:
            out.append(level.help + "\n\n")
        if level.levels:
            out.append(f"Levels below: {', '.join(f'`{below.name}`' for below in level.levels)}.\n\n")
        for command in sorted(level.commands, key=lambda c: c.name):
            if not command.hidden:
                out.append(_command(path, command))
    return "".join(out).rstrip("\n") + "\n"


def _command(path: tuple[str, ...], command: Command) -> str:
    usage, _, about = command.full_help().partition("\n\n")
    parts = [f"### {' '.join((*path, command.name))}\n\n{sentence(command.summary)}\n\n```\n{usage}\n```\n\n"]
    if about:
        parts.append(_prose(about))
    if command.aliases:
        parts.append(f"Also: {', '.join(f'`{a}`' for a in command.aliases)}.\n\n")
    if command.needs in NEEDS:
        parts.append(NEEDS[command.needs] + "\n\n")
    if command.example:
        prompt = f"hashell(live){' '.join(path)}# "
        lines = "\n".join(prompt + line for line in command.example.split("\n"))
        parts.append(f"```\n{lines}\n```\n\n")
    return "".join(parts)


def _prose(text: str) -> str:
    """Convert help text to Markdown, turning indented lines into code blocks."""
    out: list[str] = []
    code = False
    for line in text.split("\n"):
        if line.startswith("    ") != code:
            code = not code
            out.append("```" if code else "```\n")
        out.append(line[4:] if code else line)
    return "\n".join([*out, *(["```"] if code else [])]) + "\n\n"
