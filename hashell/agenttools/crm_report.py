"""`crm_report`: collect logs and cluster state with `hashell report`, under the file name that pcs expects."""

from __future__ import annotations

import argparse
import tarfile
import tempfile
import time
from pathlib import Path

from hashell.agenttools.errors import ToolError
from hashell.agenttools.options import Options
from hashell.agenttools.shell_calls import run_shell
from hashell.model.exit_codes import ExitCode
from hashell.settings import NodeSettings


def _parse(words: list[str]) -> argparse.Namespace:
    options = Options("crm_report", "Collect the logs and state of all nodes in DEST.tar.bz2.")
    options.add_argument("name", nargs="?", metavar="DEST", help="name of the report (default: pcmk-DATE)")
    options.value("--dest", text="the same as DEST")
    options.value("-f", "--from", text="start of the period, such as '2030-01-31 14:30'", dest="start")
    options.value("-t", "--to", text="end of the period (default: now)")
    options.value("-n", "--nodes", text="collect from these nodes only", action="append", default=[])
    options.value("-l", "--logfile", text="add this log file", action="append", default=[])
    options.value("-p", "--pattern", text="also redact the parameters that match", action="append", default=[])
    options.value("-u", "--user", text="the SSH user for the other nodes")
    options.switch("-S", "--single-node", "--sos-mode", text="collect from the local node only")
    options.switch("-d", "--as-directory", text="write a directory instead of an archive")
    given = options.parse(words)
    if not given.start:
        options.error("--from is required")
    return given


def _translate(given: argparse.Namespace) -> list[str]:
    """Return the `hashell report` command, without its destination."""
    words = ["report", "-d", "-S"] if given.single_node else ["report", "-d"]
    values = {
        "-f": [given.start],
        "-t": [given.to],
        "-u": [given.user],
        "-n": " ".join(given.nodes).split(),
        "-E": given.logfile,
        "-p": given.pattern,
    }
    for option, arguments in values.items():
        for argument in filter(None, arguments):
            words += [option, argument]
    return words


def run(settings: NodeSettings, words: list[str]) -> int:
    given = _parse(words)
    directory = Path(given.dest or given.name or time.strftime("pcmk-%a-%d-%b-%Y")).absolute()
    target = directory if given.as_directory else Path(f"{directory}.tar.bz2")
    if target.exists():
        raise ToolError(f"{target} exists; delete it or choose another name", ExitCode.ERROR)
    if not target.parent.is_dir():
        raise ToolError(f"the directory {target.parent} does not exist", ExitCode.ERROR)
    with tempfile.TemporaryDirectory(dir=target.parent, prefix=".crm_report-") as scratch:
        report = Path(scratch, directory.name)
        if code := run_shell(settings, [*_translate(given), str(report)], silent=True):
            return code
        if not given.as_directory:
            report = _pack(report)
        report.rename(target)
    print(f"The report is in {target}")
    return ExitCode.OK


def _pack(directory: Path) -> Path:
    path = Path(f"{directory}.tar.bz2")
    with tarfile.open(path, "w:bz2") as archive:
        archive.add(directory, directory.name)
    path.chmod(0o600)
    return path
