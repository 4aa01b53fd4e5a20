"""The help and the options of `report`."""

from hashell.shell.command_options import Option

REPORT_USAGE = "report [OPTION]… [DEST]"
REPORT_HELP = f"""\
{REPORT_USAGE}

By default, collects the last twelve hours from all nodes over SSH. DEST is the name of the archive without
the .tar.gz suffix, or of the directory. Unreachable nodes are skipped with a warning."""

REPORT_OPTIONS = (
    Option("-f --from", 'start time: 2H, 1d, 30M, 1m (a month) ago, 20260131, "2026-01-31 14:30", 2pm', "FROM"),
    Option("-t --to", "end time, in the same formats", "TO"),
    Option("-n --node --nodes", "only these nodes; may be any host that ssh reaches", "NODE", completer="nodes"),
    Option("-S --single", "this node only"),
    Option("-d", "write a directory instead of a file"),
    Option("-E", "include additional logs; may be a pattern", "FILE", completer="files"),
    Option("-e", "exclude files with this name; may be a pattern", "FILE"),
    Option("-p", "hide the values of these names, besides passw* and secret*", "PATTERN"),
    Option("-s", "no effect: secrets are always hidden"),
    Option("-Q", "quick: skip system information"),
    Option("-Z", "overwrite an existing report"),
    Option("-v --verbose", "list the contents"),
    Option("-u --user", "the SSH user for the other nodes", "USER"),
    Option("-X", "options for ssh", "OPTION"),
)
