"""The help text and option declarations of the `report` command."""

from hashell.shell.command_options import Option

REPORT_USAGE = "report [OPTION]… [DEST]"
REPORT_HELP = f"""\
{REPORT_USAGE}

By default, collects the last twelve hours from all nodes over SSH. DEST is the name of the archive without
the .tar.gz suffix, or of the directory. Unreachable nodes are skipped with a warning."""

REPORT_OPTIONS = (
    Option(
        "-f --from",
        "start of the reported period: an age (30M, 2H, 1d; 1m is a month) "
        'or a time (2pm, 20260131, "2026-01-31 14:30")',
        "FROM",
    ),
    Option("-t --to", "end of the reported period, in the same formats as --from", "TO"),
    Option(
        "-n --node --nodes",
        "collect data only from these nodes, which may be any hosts reachable over SSH",
        "NODE",
        completer="nodes",
    ),
    Option("-S --single", "collect data only from the local node"),
    Option("-d", "write the report as a directory instead of an archive"),
    Option("-E", "add this log file to the report; may be a glob pattern", "FILE", completer="files"),
    Option("-e", "leave files with this name out of the report; may be a glob pattern", "FILE"),
    Option("-p", "redact the values of parameters that match PATTERN, besides the passwords", "PATTERN"),
    Option("-s", "accepted for compatibility with crmsh; secrets are always redacted"),
    Option("-Q", "create the report faster by skipping the system information"),
    Option("-Z", "overwrite an existing report"),
    Option("-v --verbose", "list the files in the report, with their sizes"),
    Option("-u --user", "log in to the other nodes as this SSH user", "USER"),
    Option("-X", "pass this option to ssh when connecting to the other nodes", "OPTION"),
)
