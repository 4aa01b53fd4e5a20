"""The handler of `apply`, which prints the plans and results of `hashell.api`."""

from __future__ import annotations

import json
from collections.abc import Iterator
from dataclasses import asdict, replace

from hashell import api
from hashell.authoring.declarative_config.runtime_values import DAEMON_PROPERTIES
from hashell.authoring.input_files import read_source
from hashell.authoring.object_diff import changed_lines
from hashell.client.diagnostics import Note, Warned, failed
from hashell.model.diagnostics import HashellError, Place
from hashell.model.exit_codes import ExitCode
from hashell.model.values.misreadings import exact_milliseconds
from hashell.operations.apply import check_disruption_names
from hashell.operations.caller import Caller
from hashell.operations.errors import with_exit_code
from hashell.operations.plans import authorize
from hashell.shell.command_options import Arguments
from hashell.shell.script_files import refuse_script
from hashell.shell.session import Session
from hashell.status.xml_output import json_to_xml

_XML_NAMES = {"changes": "change", "steps": "step", "kept": "setting", "extra": "id", "diagnostics": "diagnostic"}


def apply(session: Session, words: Arguments) -> ExitCode:
    """Apply configuration files to the cluster or, with --check, report whether they would change it.

    With JSON or XML output, exactly one document is printed, even if the command fails.
    """
    result = api.Result(False, False, "", (), (), (), (), ())
    error: HashellError | None = None
    try:
        result = _run(session, words)
    except api.Refused as refusal:
        result, error = _describe_plan(refusal.plan, changed=False), refusal
    except api.Incomplete as failure:
        result, error = failure.result, failure
    except HashellError as failure:
        error = failure
    if result.changed and not words.has("--check"):
        session.connection.count_change()  # the API has its own connection
    code = error.exit_code if error else ExitCode.DRIFT if words.has("--check") and result.changed else ExitCode.OK
    if session.options.form == "text":
        _print_result(session, result, is_complete=error is None)
    else:
        result = replace(result, diagnostics=(*(api.messages_of(error) if error else ()), *result.diagnostics))
        text = json.dumps({"command": "apply", "code": int(code), **asdict(result)}, indent=2)
        session.out(text if session.options.form == "json" else json_to_xml("hashell", json.loads(text), _XML_NAMES))
    if error:
        raise error
    return code


def _run(session: Session, words: Arguments) -> api.Result:
    for option in ("--expect", "--secrets"):  # an unset shell variable must not turn a safeguard off
        if words.has(option) and not words.get(option):
            raise with_exit_code(failed(f"{option} needs a value", reason="missing-argument"), ExitCode.USAGE)
    allow = [name for value in words.values("--allow") for name in value.replace(",", " ").split()]
    check_disruption_names(allow)
    prune, secrets, expect = words.has("--prune"), words.get("--secrets") or None, words.get("--expect")
    force, wait = session.options.force or words.has("--force"), _choose_timeout(session, words)
    files = {"(stdin)" if path == "-" else path: read_source(path) for path in dict.fromkeys(words)}
    for file, text in files.items():
        refuse_script(session.root, text, file)

    def report(message: str) -> None:
        session.output.tell(Note(message=message), stderr=True)

    is_check = words.has("--check")
    asks = session.may_ask_about_hazards and session.options.form == "text" and not (force or is_check)
    caller = Caller(
        session.environ(),
        session.connection.place(),
        on_note=report,
        on_progress=session.show_progress,
        on_risks=session.confirm_risks if asks else None,
        accepting_argument=session.accepting_argument,
    )
    with api.Cluster(caller) as cluster, caller.accepting(session.accepted):
        if not is_check:
            return cluster.apply(
                files, prune=prune, secrets=secrets, force=force, allow=allow, expect=expect, wait=wait
            )
        plan = cluster.plan(files, prune=prune, secrets=secrets, force=force)
        authorize(caller, plan, allow if words.has("--allow") else api.DISRUPTIONS, expect, is_reviewed=True)
    return _describe_plan(plan, changed=plan.changed)


def _choose_timeout(session: Session, words: Arguments) -> float | None:
    if not words.has("--timeout"):
        return None if session.options.wait or words.has("--wait") else 0
    timeout = exact_milliseconds(words.get("--timeout")) or 0
    if timeout <= 0:
        error = failed(
            f"invalid --timeout value '{words.get('--timeout')}'",
            "expected a duration such as 120 or 5min",
            reason="invalid-value",
        )
        raise with_exit_code(error, ExitCode.USAGE)
    return timeout / 1000


def _describe_plan(plan: api.Plan, *, changed: bool) -> api.Result:
    return api.Result(changed, False, plan.id, plan.changes, plan.steps, plan.kept, plan.extra, plan.diagnostics)


def _print_result(session: Session, result: api.Result, *, is_complete: bool) -> None:
    session.print_lines(_format_result(result))
    for each in result.diagnostics:
        place = Place(file=each.file, line=each.line, column=each.column)
        session.tell(
            Note(message=each.text, place=place)
            if each.severity == "note"
            else Warned(message=each.text, hint=each.remedy, place=place)
        )
    count = f"{len(result.changes)} change{'s' * (len(result.changes) != 1)}"
    if result.committed:
        session.out(f"applied {count}")
    elif is_complete:
        session.out(f"{count} to apply" if result.changes else "no changes")
    elif result.changes:
        session.out("only partly applied; repeat the command to finish" if result.changed else "nothing was changed")


def _format_result(result: api.Result) -> Iterator[str]:
    for change in result.changes:
        yield f"{change.action} {change.kind} {change.id}"
        lines = changed_lines(change.before.splitlines(), change.after.splitlines())
        if change.kind == "secret":
            lines = [change.before]
        elif change.secrets or not lines:
            lines.append(f"a masked value differs: {', '.join(change.secrets)}".removesuffix(": "))
        yield from (f"  {line}" for line in lines)
    for kept in result.kept:
        if kept.name not in DAEMON_PROPERTIES:
            yield f"kept: {kept.id}" + (f" {kept.name}={kept.value}" if kept.name else "")
    if result.extra:
        yield f"extra: {' '.join(result.extra)}"
    if result.changes:
        needs = ",".join(sorted({step.disruption for step in result.steps} - {""}))
        yield f"plan {result.plan_id}: {f'needs --allow {needs}' if needs else 'no service is disrupted'}"
        yield from (f"  {step.text}" for step in result.steps)
