"""The crmsh migration guide, generated from each command's compatibility note."""

from __future__ import annotations

from hashell.shell.command_table import Level, iter_unique_levels
from tools.pages.markdown import GENERATED

#: Valid prefixes of `Command.crmsh`, and their labels on the page.
VERDICTS = {"same": "same", "better": "extended", "other": "different", "new": "new"}
_REASONED = ("better", "other")
_HEAD = f"""\
# Migrating from crmsh

{GENERATED}

hashell has the levels, commands, abbreviations and configuration language of crmsh 5.0, and runs its scripts with a few
[limitations](../reference/limitations.md#shell-and-scripting).

- **same**: the same effect; the output may be worded differently.
- **extended**: the same effect, with additions.
- **different**: deliberately behaves differently.
- **new**: not in crmsh.
- **refused**: not supported; the note gives the reason or an alternative.

**A script stops at its first error**, discards its pending changes, and exits with that line's code. crmsh continues,
commits the rest, and exits with 0 if the last line is `quit`. `--keep-going` continues as crmsh does. Input that ends \
after a backslash is an error, and so is an address that cannot exist.

**`configure load` and `cib commit` \
[keep a later stop, standby, maintenance or ban](../operate/shell.md#what-a-file-leaves-alone)**,
unless the file or shadow CIB states it. crmsh ends them.

**A change with a [risk](../operate/shell.md#risks) is refused**, even with `-F`, unless `--accept-risk` names it. crmsh
commits it, such as a cloned guest, two resources with one address, or, without fencing, a local file system or a
promotable clone of any agent but `Stateful`.

## Forms that crmsh's manual omits

| Form | Effect |
| --- | --- |
| `set NAME=VALUE` | As `set NAME VALUE`, for the parameters, secrets and attributes of resources and nodes |
| `resource stop 'web*'` | A pattern selects resources, but no tags. Also for `start`, `restart`, `manage`, \
`unmanage` and `maintenance` |
| `status --as-xml`, `--node`, `--resource`, `--include`, `--exclude` | As in `crm_mon` |
| Extra words after `status`, `verify`, `ra info` and `graph` | Ignored with a warning. `status node1` shows all nodes |
| `core.dot`, `core.dotty`, `core.ptest`, `core.ignore_missing_metadata` | These options are ignored with a warning |

crmsh also accepts the following forms. hashell refuses them, because the result would differ from what was typed.

| Form | What crmsh does |
| --- | --- |
| `resource param web set list=a b` | Drops `b`. Quote the value |
| `resource move web node1 WORD`, `resource ban web WORD` | Drops a word that is neither a node nor a lifetime, so a \
mistyped node bans the current one |
| `resource trace web 10` | Drops the interval, and traces all operations |
| `resource restart`, `configure delete` or `default-timeouts` without a name | Reports success |
| `sbd purge WORD` | Removes SBD, even if the word is a mistyped `crashdump` |
| Extra words after `cluster geo_init` and the other geo commands | Drops them, such as a second ticket without quotes |
| Extra words after `resource cleanup`, `refresh` and `trace`, `maintenance action` and `cib use` | Drops some of \
them, such as a second node |
| An unknown global option | Drops it, even a mistyped `--cib=NAME` |
| `core.no_ssh`, `path.*` and other options that hashell lacks | Follows them; hashell cannot |
| `history transition WORD` | Shows the latest transition |
| A [setting that the cluster would misread or ignore](../reference/language.md#values), such as two monitors with one \
interval | Stores it. If its meaning is clear, as with `1m30s`, hashell stores an exact form instead |

These are not supported:

- The options of `crm_mon` that read or write files, run agents or repeat the output, and `--output-as=none`.
- An abbreviated `--all` at the `node` level, `NAME:IP` for a geo site, and `cluster crash_test --check-conf`.
- From crmsh 5.1: `--now` for `cluster enable` and `disable`, `cluster health sbd`, and `-F` after an `sbd` command.

## Commands

"""


def verdict(words: str) -> tuple[str, str]:
    """Split a command's crmsh note into kind and reason. Raise ValueError if it is malformed."""
    kind, _, reason = words.partition(": ")
    if kind not in VERDICTS or (kind in _REASONED and not reason):
        raise ValueError(f"expected `same`, `better: WHAT`, `other: REASON` or `new`, not {words!r}")
    return kind, reason


def page(root: Level) -> str:
    """Return the page with one table per level. Raise ValueError if a command has no valid crmsh note."""
    out, counts = [], dict.fromkeys((*VERDICTS, "refused"), 0)
    for path, level in sorted(iter_unique_levels(root)):
        rows = [(name, "refused", reason) for name, reason in level.refused]
        for command in level.commands:
            if not command.hidden:
                try:
                    rows.append((command.name, *verdict(command.crmsh)))
                except ValueError as error:
                    raise ValueError(f"{' '.join((*path, command.name))}: {error}") from None
        out.append(f"## {' '.join(path) or 'The root level'}\n\n| Command | Status | Notes |\n| --- | --- | --- |\n")
        for name, kind, reason in sorted(rows):
            counts[kind] += 1
            out.append(f"| `{name}` | {VERDICTS.get(kind, kind)} | {reason.replace('|', chr(92) + '|')} |\n")
        out.append("\n")
    total = ", ".join(f"{count} {VERDICTS.get(kind, kind)}" for kind, count in counts.items() if count)
    return f"{_HEAD}Commands: {total}.\n\n{''.join(out)}".rstrip("\n") + "\n"
