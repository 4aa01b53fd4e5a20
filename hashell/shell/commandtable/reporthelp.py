"""The help and the options of `report`."""

from hashell.shell.commandoptions import Option

REPORT_USAGE = "report [OPTION]… [DEST]"
REPORT_HELP = f"""\
{REPORT_USAGE}

Collects from all nodes, over ssh, and for the last twelve hours. DEST is the name of the file without its
ending .tar.gz, or the name of the directory. Nodes that do not answer are named and left out."""

REPORT_OPTIONS = (
    Option("-f --from", 'since when: 2H, 1d, 30M, 1m (a month) ago, 20260131, "2026-01-31 14:30", 2pm', "FROM"),
    Option("-t --to", "until when, in the same forms", "TO"),
    Option("-n --node --nodes", "only these nodes; may be any host that ssh reaches", "NODE", completer="nodes"),
    Option("-S --single", "this node only"),
    Option("-d", "write a directory instead of a file"),
    Option("-E", "include further logs; may be a pattern", "FILE", completer="files"),
    Option("-e", "leave out files of this name; may be a pattern", "FILE"),
    Option("-p", "hide the values of these names, besides passw* and secret*", "PATTERN"),
    Option("-s", "no effect: secrets are always hidden"),
    Option("-Q", "quick: leave out facts about the hosts"),
    Option("-Z", "overwrite an existing report"),
    Option("-v --verbose", "list the contents"),
    Option("-u --user", "the user on the other nodes", "USER"),
    Option("-X", "options for ssh", "OPTION"),
)
