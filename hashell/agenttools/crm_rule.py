"""`crm_rule`: check whether date rules are in effect. pcs uses it to hide expired constraints."""

from __future__ import annotations

import copy

from lxml import etree

from hashell.agenttools.cib_access import read_cib
from hashell.agenttools.errors import ToolError
from hashell.agenttools.options import Options
from hashell.agenttools.output import Output
from hashell.agenttools.xml_io import read_xml
from hashell.model.exit_codes import ExitCode
from hashell.model.values import misreadings, rules
from hashell.model.values.dates import DateTime, parse_date
from hashell.settings import NodeSettings
from hashell.status.time_formats import host_now

_STATES = {
    ExitCode.OK: "is still in effect",
    ExitCode.EXPIRED: "is expired",
    ExitCode.NOT_YET_IN_EFFECT: "has not yet taken effect",
}


async def run(settings: NodeSettings, words: list[str]) -> int:
    options = Options(
        "crm_rule", "Check date rules. The exit code is 110 if one has expired, and 111 if one is not due."
    )
    options.switch("-c", "--check", text="check whether the rules are in effect")
    options.value("-r", "--rule", text="id of a rule; may be repeated", action="append")
    options.value("-d", "--date", text="check at this ISO 8601 time instead of now")
    options.value("-X", "--xml-text", text="use this CIB instead of the cluster's; - reads standard input")
    options.add_output()
    given = options.parse(words)
    with Output("crm_rule", words, given) as out:
        if not given.check or not given.rule:
            raise ToolError("--check and --rule ID are required")
        now = host_now() if given.date is None else misreadings.exact_date(given.date, host_now())
        if now is None:
            raise ToolError(f"--date '{given.date}' is not a time such as '2030-01-31 14:30'", ExitCode.DATAERR)
        if given.xml_text is None:
            cib = await read_cib(settings, "crm_rule")
        else:
            cib = read_xml(text=None if given.xml_text == "-" else given.xml_text, code=ExitCode.DATAERR)
        for name in given.rule:
            code = _report(cib, name, now, out)
            out.add("rule-check", **{"rule-id": name, "rc": str(int(code))})
            out.code = code or out.code
    return out.code


def _report(cib: etree._Element, name: str, now: DateTime, out: Output) -> ExitCode:
    try:
        expression = _find_expression(cib, name)
        code = check_date(expression, now)
    except ToolError as error:
        out.warn(f"crm_rule: cannot check rule {name}: {error}")
        return error.code
    is_match = code == ExitCode.OK and expression.get("operation") == "date_spec"
    out.print(f"Rule {name} {'satisfies conditions' if is_match else _STATES[code]}")
    return code


def _find_expression(cib: etree._Element, name: str) -> etree._Element:
    rule = next((rule for rule in cib.iter("rule") if rule.get("id") == name), None)
    if rule is None:
        raise ToolError("no rule has this id", ExitCode.NOSUCH)
    expressions = list(rule.iter("date_expression"))
    if len(expressions) != 1:
        raise ToolError("it must have exactly one date expression", ExitCode.UNIMPLEMENT_FEATURE)
    if expressions[0].get("operation") == "date_spec" and expressions[0].find("date_spec[@years]") is None:
        raise ToolError("its date_spec has no years, so it recurs", ExitCode.UNIMPLEMENT_FEATURE)
    return expressions[0]


def check_date(expression: etree._Element, now: DateTime) -> ExitCode:
    """Return whether a date expression is in effect (OK), EXPIRED or NOT_YET_IN_EFFECT. Raises ToolError."""
    limits = {name: parse_date(text, now) for name in ("start", "end") if (text := expression.get(name)) is not None}
    spec = expression.find("date_spec")
    if None in limits.values() or (spec is None and not limits):
        raise ToolError("a date is missing or invalid", ExitCode.INDETERMINATE)
    rule = etree.Element("rule", id="date")
    rule.append(copy.deepcopy(expression))
    if rules.evaluate(rule, rules.Context(now)):
        return ExitCode.OK
    if spec is not None:
        is_early = rules.precedes_date_spec(spec, now)
    else:
        start = limits.get("start")
        is_early = start is not None and now.epoch() <= start.epoch()
    return ExitCode.NOT_YET_IN_EFFECT if is_early else ExitCode.EXPIRED
