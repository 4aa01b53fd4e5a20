"""`crm_verify`: check a CIB against the schema, and report the scheduler's objections to it."""

from __future__ import annotations

import argparse
from pathlib import Path

from lxml import etree

from hashell.agenttools.cib_access import read_cib
from hashell.agenttools.errors import ToolError
from hashell.agenttools.options import Options
from hashell.agenttools.output import Output
from hashell.agenttools.xml_io import read_xml
from hashell.model.cib.document import ensure_section
from hashell.model.cib.hidden_parts import Hidden, require_visible
from hashell.model.diagnostics import Severity
from hashell.model.exit_codes import ExitCode
from hashell.model.schema import find_cib_problems
from hashell.model.schema.tolerance import sort_violations, tools_refuse
from hashell.model.text.xml_format import pretty
from hashell.settings import NodeSettings
from hashell.stack.pengine import schedule, upgrade
from hashell.status.time_formats import host_now
from hashell.system.atomicfile import write_atomically

#: These scheduler messages are about the cluster's state. crmsh would refuse every commit until they were gone.
_STATE_PROBLEMS = ("failed", "fencing", "multiple", "no-quorum", "orphan", "threshold", "unclean")


async def run(settings: NodeSettings, words: list[str]) -> int:
    options = Options("crm_verify", "Check a configuration. The exit code is 78 if it has errors or warnings.")
    options.command("-L", "--live-check", text="check the cluster's configuration")
    options.command("-x", "--xml-file", operand="FILE", text="check the CIB in FILE")
    options.command("-X", "--xml-text", operand="XML", text="check the CIB in this string")
    options.command("-p", "--xml-pipe", text="check the CIB on standard input")
    options.value("-S", "--save-xml", text="save the CIB that is checked to this file")
    options.switch("-q", "--quiet", text="report only through the exit code")
    options.add_output()
    given = options.parse(words)
    with Output("crm_verify", words, given) as out:
        cib = await _read_input(settings, given)
        if given.save_xml:
            write_atomically(Path(given.save_xml), pretty(cib), mode=0o600)
        refused, tolerated = sort_violations(cib, tools_refuse)
        for violation in () if given.quiet else tolerated:  # these do not change the exit code
            out.warn(f"warning: {violation}")
        problems = _find_problems(cib, [str(violation) for violation in refused])
        if problems:
            out.code = ExitCode.CONFIG
        if problems and not given.quiet:
            for severity, text in problems:
                out.warn(f"{severity.value}: {text}")
            is_invalid = any(severity is Severity.ERROR for severity, _ in problems)
            out.warn("Configuration invalid (with errors)" if is_invalid else "Configuration may need attention")
    return out.code


async def _read_input(settings: NodeSettings, given: argparse.Namespace) -> etree._Element:
    if not given.command:
        raise ToolError("no input: use --live-check, --xml-file, --xml-text or --xml-pipe", ExitCode.ERROR)
    if given.command == "live-check":
        cib = await read_cib(settings, "crm_verify")
        require_visible(cib, "the validity of the configuration", Hidden.SETTINGS)
        return cib
    if given.command == "xml-text":
        return read_xml(text=given.operand, code=ExitCode.CONFIG)
    return read_xml(file=given.operand, code=ExitCode.CONFIG)


def _find_problems(cib: etree._Element, violations: list[str]) -> list[tuple[Severity, str]]:
    """Return a CIB's errors and warnings. The scheduler sees only a CIB without structural errors or `violations`."""
    if cib.tag == "cib":
        ensure_section(cib, "status")
    problems = [(problem.severity, problem.text()) for problem in find_cib_problems(cib)]
    if any(severity is Severity.ERROR for severity, _ in problems):
        return problems
    if violations:
        return [(Severity.ERROR, violation) for violation in violations]
    upgrade(cib)
    for message in schedule(cib, now=host_now()).messages:
        if message.severity is not Severity.NOTE and getattr(message, "kind", "") not in _STATE_PROBLEMS:
            problems.append((message.severity, message.text()))
    return list(dict.fromkeys(problems))
