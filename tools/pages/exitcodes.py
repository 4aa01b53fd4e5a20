"""Descriptions of the exit codes of commands and daemons."""

from __future__ import annotations

from collections.abc import Mapping

from hashell.model.exit_codes import ExitCode

EXIT_CODES: Mapping[int, str] = {
    ExitCode.OK: "Success, or the answer is yes.",
    ExitCode.ERROR: "General failure or refusal; see the message.",
    ExitCode.INVALID_PARAM: "Invalid value, or unreadable script.",
    ExitCode.UNIMPLEMENT_FEATURE: "Not supported by this cluster.",
    ExitCode.INSUFFICIENT_PRIV: "Permission denied.",
    ExitCode.NOT_INSTALLED: "A required package is not installed.",
    ExitCode.NOT_CONFIGURED: "No cluster is configured.",
    ExitCode.NOT_RUNNING: "The cluster or node is not running.",
    ExitCode.DRIFT: "`apply --check` found differences.",
    ExitCode.REFUSED: "Refused for a risk, or for a plan that `--allow` or `--expect` does not cover. "
    "Nothing was changed.",
    ExitCode.USAGE: "Invalid arguments or options.",
    ExitCode.DATAERR: "Invalid data in a file.",
    ExitCode.NOINPUT: "An input file is missing or unreadable.",
    ExitCode.NOUSER: "The cluster user does not exist.",
    ExitCode.UNAVAILABLE: "A required port, socket or service is unavailable.",
    ExitCode.SOFTWARE: "Internal error. Please report it with the crash file.",
    ExitCode.OSERR: "Operating system error, such as a failure to listen on a port.",
    ExitCode.CANTCREAT: "Cannot create a file.",
    ExitCode.IOERR: "Cannot write the output.",
    ExitCode.CONFIG: "Invalid cluster or membership configuration.",
    ExitCode.FATAL: "Fatal daemon error; do not restart automatically.",
    ExitCode.DISCONNECT: "Cannot connect to the cluster.",
    ExitCode.OLD: "The configuration is obsolete or invalid.",
    ExitCode.NOSUCH: "No such object. Most shell commands exit with 1 instead.",
    ExitCode.EXISTS: "Already exists or is already running. A duplicate id exits with 1 instead.",
    ExitCode.TIMEOUT: "Timed out waiting for the cluster.",
    130: "Interrupted by Ctrl-C.",
}
