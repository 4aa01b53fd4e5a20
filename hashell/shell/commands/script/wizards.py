"""Handlers that list, describe and run configuration wizards."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial

from hashell.authoring.diagnostics import NotCommitted
from hashell.authoring.wizards import Wizard, WizardParameter, load_wizard, wizard_names
from hashell.client.diagnostics import Note, Warned, failed
from hashell.grammar.edit.statements import Mode
from hashell.lightclass import dataclass
from hashell.model.diagnostics import HashellError, Severity
from hashell.model.exit_codes import ExitCode
from hashell.model.secrets import PLACEHOLDER, redact_configuration, redact_value
from hashell.model.values.scalars import boolean, is_true
from hashell.operations.commit import commit_workspace
from hashell.shell.command_table import load_handler
from hashell.shell.commit_preview import show_plan, warn_of_risks
from hashell.shell.diagnostics import WrongArguments
from hashell.shell.output import format_table
from hashell.shell.session import Session


def list_(session: Session, words: list[str]) -> None:
    names_only = "names" in words
    rows = [(name, "" if names_only else load_wizard(name).summary) for name in wizard_names()]
    session.print_lines(format_table(rows, 22, margin=""))


def show(session: Session, words: list[str]) -> None:
    wizard = load_wizard(words[0])
    session.out(f"{wizard.name}: {wizard.summary}\n\n{wizard.about}\n")
    session.print_lines(format_table(((p.name, p.about + _remark(p)) for p in wizard.parameters), 14))
    if wizard.preparation:
        session.out("\nprepare=yes also prepares the hosts" + (", and takes:" if wizard.host_parameters else "."))
        session.print_lines(format_table(((p.name, p.about + _remark(p)) for p in wizard.host_parameters), 14))
    needed = " ".join(f"{p.name}=…" for p in wizard.parameters if p.required)
    session.out(f"\nscript run {wizard.name} {needed}".rstrip())


def _remark(parameter: WizardParameter) -> str:
    if parameter.required:
        return " (required)"
    return f" (default {parameter.default})" if parameter.default else ""


def parse_assignments(words: list[str], usage: str) -> dict[str, str]:
    """Parse `name=value` arguments into a dictionary. Raises HashellError."""
    found = {}
    for word in words:
        name, equals, value = word.partition("=")
        if not equals:
            raise HashellError(WrongArguments(command="script", usage=usage, problem=f"'{word}' is not NAME=VALUE"))
        found[name] = value
    return found


def verify(session: Session, words: list[str]) -> ExitCode:
    """Print and check the configuration that a wizard would generate, without committing it."""
    return _run(session, words, commit=False)


def run(session: Session, words: list[str]) -> ExitCode:
    return _run(session, words, commit=True)


# Parameters that tell crmsh's scripts how to reach the nodes. Wizards ignore them, and use the cluster's logins.
_IGNORED_PARAMETERS = ("nodes", "node", "user", "sudo", "port", "timeout", "statefile")


@dataclass(frozen=True)
class Request:
    """A wizard with the values that the user gave, apart from the options that all wizards have."""

    wizard: Wizard
    given: dict[str, str]
    prepares: bool
    is_dry_run: bool
    expects_installation: bool  #: crmsh's install=yes


def parse_request(words: list[str]) -> Request:
    """Parse the arguments of `script run` or `script verify`. Raises HashellError."""
    wizard = load_wizard(words[0])
    given = parse_assignments(words[1:], "run SCRIPT NAME=VALUE…")
    for name in [name for name in given if name in _IGNORED_PARAMETERS and not wizard.with_preparation().has(name)]:
        del given[name]
    options = {name: given.pop(name, "no") for name in ("prepare", "dry_run", "install") if not wizard.has(name)}
    prepare = options.get("prepare", "no")
    if boolean(prepare) is None:
        raise failed(f"prepare={prepare} is neither yes nor no", "use prepare=yes", reason="invalid-value")
    if is_true(prepare) and not wizard.preparation:
        able = ", ".join(name for name in wizard_names() if load_wizard(name).preparation)
        message = f"the wizard {wizard.name} cannot prepare hosts"
        raise failed(message, f"leave out prepare=yes, or use one of: {able}", reason="unsupported-feature")
    if is_true(prepare):
        wizard = wizard.with_preparation()
    return Request(wizard, given, is_true(prepare), is_true(options.get("dry_run")), is_true(options.get("install")))


def check_request(words: list[str]) -> None:
    """Raise HashellError if the arguments of `script run` are wrong or incomplete."""
    request = parse_request(words)
    request.wizard.values(request.given)


def _run(session: Session, words: list[str], *, commit: bool) -> ExitCode:
    if session.pending:
        raise failed(
            "cannot run the wizard: there are uncommitted changes in the configure level",
            "apply the changes with `configure commit`, or discard them with `configure refresh`",
            reason="uncommitted-changes",
        )
    request = parse_request(words)
    wizard, given, commit = request.wizard, request.given, commit and not request.is_dry_run
    if request.expects_installation and not request.prepares:
        hint = "prepare=yes does" if wizard.preparation else "install the required packages on every node yourself"
        session.tell(Warned(message=f"the wizard {wizard.name} installs no packages", hint=hint))
    if commit and session.terminal:
        _ask_missing(session, wizard, given)
    if request.prepares:
        return ExitCode(load_handler("cluster.preparation:run_with_preparation")(session, wizard, given, commit=commit))
    values = wizard.values(given)
    names = [each.name for each in wizard.parameters if each.is_secret and not session.is_file]
    secrets = {name: values[name] for name in names if values[name] not in ("", PLACEHOLDER)}
    text = wizard.generate(given | dict.fromkeys(secrets, PLACEHOLDER))
    session.out(redact_configuration(text).rstrip("\n"))
    session.out()
    try:
        return _apply_text(session, text, wizard.name, commit=commit, secrets=secrets)
    finally:
        session.drop_workspace()


def _ask_missing(session: Session, wizard: Wizard, given: dict[str, str]) -> None:
    """Prompt for each required wizard parameter that `given` lacks, and add the answers to `given`.

    An empty or invalid answer repeats the prompt. Raises HashellError on Ctrl-D.
    """
    for parameter in wizard.parameters:
        while parameter.required and not given.get(parameter.name):
            try:
                answer = session.read_line(f"{parameter.name} ({parameter.about}): ")
            except EOFError:
                raise HashellError(Note(message="nothing was done")) from None
            problem = parameter.problem(answer) if answer else ""
            if problem:
                print(f"{redact_value(parameter.name, answer)} {problem}")
            else:
                given[parameter.name] = answer


def _apply_text(session: Session, text: str, origin: str, *, commit: bool, secrets: Mapping[str, str]) -> ExitCode:
    """Apply a wizard's configuration statements, preview their effect, and optionally confirm and commit.

    `secrets` holds the values of the text's placeholders, by parameter name.
    """
    space = session.workspace
    space.apply(space.parser.parse_text(text, f"({origin})").check(), Mode.CREATE)
    refused, found = space.findings()
    bad = [d for d in (*refused, *found) if d.severity is Severity.ERROR]
    if not commit or bad:
        session.tell(*refused, *found)
    if bad and not (commit and session.options.force and not refused):
        raise HashellError(NotCommitted(errors=len(bad), forcible=not refused))
    show_plan(session)
    if not commit:
        warn_of_risks(session)
        return ExitCode.OK
    if not session.ask("Do you want to commit this?", default=True):
        session.note("the wizard's configuration was not committed")
        return ExitCode.OK
    if secrets:
        from hashell.operations.secrets import commit_with_secrets

        send = partial(commit_workspace, session, space)
        commit_with_secrets(session, space.present(), space.outcome(), secrets, send)
    else:
        commit_workspace(session, space)
    return ExitCode.OK
