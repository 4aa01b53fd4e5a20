"""The handler of `cluster health`."""

from __future__ import annotations

import json

from lxml import etree

from hashell.client.diagnostics import failed
from hashell.health.context import Scope
from hashell.health.fence_devices import query_device
from hashell.health.results import Report, State
from hashell.health.runner import check_health
from hashell.model.diagnostics import printable
from hashell.model.exit_codes import ExitCode
from hashell.shell.command_options import Arguments
from hashell.shell.session import Session

_COMMAND = "cluster health"
_HINT = "cluster health runs all checks"
#: Topics of crmsh that concern other programs.
_UNSUPPORTED = {
    "hawk2": (
        "hawk2 is a separate program, and hashell needs no SSH key for its user hacluster",
        "`hashell monitor --help` explains how to view the cluster in a browser",
    ),
    "sles16": ("hashell does not check whether SLES can be upgraded", _HINT),
}


def health(session: Session, words: Arguments) -> ExitCode:
    """Run the checks of `cluster health` and print their results.

    Return an error exit code if any check found a problem or was inconclusive.
    """
    if words.has("--query-device") and len(words) == 2:
        session.out(json.dumps(session.run(query_device(session.connection.place(), *words))))
        return ExitCode.OK
    if words and words[0] in _UNSUPPORTED:
        raise failed(*_UNSUPPORTED[words[0]], reason="unsupported-feature")
    if words:
        raise failed(f"unknown health check '{words[0]}'", _HINT, reason="unexpected-argument")
    scope = Scope(not words.has("--local"), not words.has("--no-devices"), not words.has("--no-agents"))
    report = check_health(session.connection, scope)
    code = ExitCode.OK if report.state is State.OK else ExitCode.ERROR
    lines = [*(session.adapt_hint(str(check)) for check in report.checks), report.summarize()]
    if session.options.form == "json":
        checks = [check.as_dict() for check in report.checks]
        document = {"command": _COMMAND, "code": int(code), "lines": lines, "state": report.state, "checks": checks}
        session.out(json.dumps(document, indent=2))
    elif session.options.form == "xml":
        session.out(_render_xml(report, code, lines))
    else:
        session.output.print_report("\n".join(lines))
    return code


def _render_xml(report: Report, code: ExitCode, lines: list[str]) -> str:
    root = etree.Element("hashell", command=_COMMAND, code=str(int(code)), state=report.state)
    for line in lines:
        etree.SubElement(root, "line").text = printable(line)
    for check in report.checks:
        etree.SubElement(root, "check", {name: printable(value) for name, value in check.as_dict().items()})
    return etree.tostring(root, pretty_print=True, encoding="unicode").rstrip()
