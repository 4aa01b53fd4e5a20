"""Scripts whose wizards prepare hosts: checks the hosts for all lines before the first one runs, and the dry run.

These scripts may create their cluster, so neither can use a copy of the CIB.
"""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from contextlib import suppress

from hashell.client.diagnostics import Note, Warned, failed
from hashell.deploy.cluster_init import Survey
from hashell.deploy.growth import survey_growth
from hashell.deploy.preparation.site import Site, problem
from hashell.deploy.prerequisites import refuse, survey_new_cluster
from hashell.deploy.setup_options import Options
from hashell.lightclass import replace
from hashell.model.diagnostics import Diagnostic, HashellError, Severity
from hashell.model.exit_codes import ExitCode
from hashell.model.query import CibQuery
from hashell.shell.command_options import Arguments
from hashell.shell.commands.cluster.preparation import describe_job, read_growing_site, read_site
from hashell.shell.commands.cluster.setup import describe_init, read_node_state, read_options
from hashell.shell.commands.cluster.wizard_job import Job
from hashell.shell.commands.script.wizards import parse_request
from hashell.shell.script_files import Call, parse_script
from hashell.shell.session import Session


def check_hosts(session: Session, text: str, file: str) -> ExitCode:
    """If a script prepares hosts, ignore --keep-going and raise HashellError with its missing prerequisites."""
    if calls := _parse(session, text, file):
        session.options.keep_going = False  # each line builds on the previous one
        session.note("checking the hosts")
        preflight = Preflight(session)
        preflight.run(calls)
        session.expects_fencing, session.early_wizards = preflight.has_fencing_wizard, preflight.wizards
    return ExitCode.OK


def preview_site(session: Session, text: str, file: str) -> ExitCode | None:
    """Check a script that prepares hosts, and print its commands and files. Return None for any other script."""
    calls = _parse(session, text, file)
    if not calls:
        return None
    lines = [*Preflight(session).run(calls), "dry run: nothing was changed"]
    if session.output.form == "text":
        session.out("\n".join(lines))
    else:
        session.output.document("dry-run", int(ExitCode.OK), lines, changed=False)
    return ExitCode.OK


def _parse(session: Session, text: str, file: str) -> list[Call]:
    """Return the commands of a script if a wizard among them prepares hosts. Raises HashellError for its errors."""
    calls, found = parse_script(text, file, session.stack)
    if not any(map(_prepares, calls)):
        return []
    if errors := [each for each in found if each.severity is Severity.ERROR]:
        raise HashellError(*errors, exit_code=ExitCode.DATAERR)
    return calls


def _prepares(call: Call) -> bool:
    try:
        return call.may_prepare_hosts and parse_request(call.arguments).prepares
    except HashellError:  # a mistyped wizard must stop the script before `cluster init`
        return True


class Preflight:
    """Goes through the commands of a script, keeping track of the cluster that each will find."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._problems: list[Diagnostic] = []
        self._site: Site | None = None
        self._query: CibQuery | None = None
        self._obstacle = ""  # why the remaining wizards cannot be checked in advance
        self._may_fence = False
        self.has_fencing_wizard = False
        self.wizards: list[list[str]] = []  #: the arguments of each wizard that prepares hosts

    def run(self, calls: Sequence[Call]) -> list[str]:
        """Return the description of what the commands would do. Raises HashellError with all problems."""
        if os.geteuid():
            raise failed("preparing hosts needs root", "repeat the command with sudo", reason="permission-denied")
        lines = []
        for call in calls:
            count = len(self._problems)
            lines.append(f"line {call.place.line}: {call.name}" if call.place and call.place.file else call.name)
            try:
                lines += [f"  {line}".rstrip() for line in self._check(call)]
            except HashellError as error:
                self._problems += [each for each in error.diagnostics if each.severity is Severity.ERROR]
            if call.place and call.place.file:
                self._problems[count:] = [each.copy_with(place=call.place) for each in self._problems[count:]]
        refuse(self._problems)
        return lines

    def _check(self, call: Call) -> Iterator[str]:
        if call.name == "cluster init" and isinstance(call.arguments, Arguments) and not call.arguments:
            yield from self._check_init(call.arguments)
        elif _prepares(call):
            yield from self._check_wizard(call)
        else:
            yield _describe_unsimulated(call)
            self._warn_if_unprepared(call)
            if call.level in ("configure", "script"):
                self._may_fence = True
            elif not call.command.read_only and call.level != "options":
                self._obstacle = self._obstacle or f"`{call.name}` may change the hosts"

    def _warn_if_unprepared(self, call: Call) -> None:
        """Warn of a wizard that could prepare the hosts, but lacks prepare=. Raises HashellError for a wrong name."""
        if call.name != "script run" or call.may_prepare_hosts:
            return
        request = parse_request(call.arguments)
        for name in request.given:
            request.wizard.parameter(name)
        if request.wizard.preparation:
            message = f"the wizard {request.wizard.name} will install and prepare nothing"
            warning = Warned(message=message, hint="add prepare=yes, or prepare=no if the hosts are ready")
            self._session.tell(warning.copy_with(place=call.place))

    def _check_init(self, arguments: Arguments) -> Iterator[str]:
        self._obstacle = "`cluster init` cannot reach all hosts"
        options = read_options(self._session, arguments, "init")
        survey = survey_new_cluster(self._session.tell, options)
        if survey.existing:
            yield from self._check_growth(options, survey)
            return
        self._problems += [*survey.problems, *map(_as_error, survey.warnings)]
        votes = len(survey.hosts) + bool(options.device)
        site = Site.read(survey.nodes, survey.addresses, votes=votes, has_fencing=bool(options.disks))
        self._site, self._obstacle = replace(site, is_complete=survey.is_complete), ""
        if self._session.options.dry_run and not survey.problems:
            yield from describe_init(options, survey)

    def _check_growth(self, options: Options, survey: Survey) -> Iterator[str]:
        growth = survey_growth(self._session.tell, options, survey, read_node_state)
        self._problems += growth.problems
        yield f"cluster {options.cluster} exists already"
        if growth.problems:
            self._obstacle = "not all hosts can join the cluster"
            return
        if self._session.options.dry_run:
            self._session.warn_once(*growth.warnings)
            yield from growth.describe(install=options.install)
        if growth.newcomers:
            self._site, self._query = read_growing_site(growth)
            self._obstacle = ""
            yield "each host joins after the wizards below have prepared it; a node skips the steps that it has done"
            return
        self._obstacle = "the cluster is stopped"
        with suppress(HashellError):
            self._session.cib()
            self._obstacle = ""

    def _check_wizard(self, call: Call) -> Iterator[str]:
        request = parse_request(call.arguments)
        yield f"wizard {request.wizard.name}"
        if call.name == "script run" and not request.is_dry_run:
            self.wizards.append(call.arguments)
        had_fencing, self._may_fence = self._may_fence, True  # a fencing wizard's own problems are reported once
        if self._obstacle:
            self._session.tell(Note(message=f"{request.wizard.name} is not checked yet: {self._obstacle}"))
            yield f"not simulated, because {self._obstacle}"
            return
        if self._site is None:
            self._obstacle = "the cluster cannot be inspected"
            self._site, self._query, self._obstacle = read_site(self._session), self._session.cib().query, ""
        site = replace(self._site, has_fencing=self._site.has_fencing or had_fencing)
        job = Job(request.wizard, request.given, site, self._query)
        self._may_fence = had_fencing or job.preparation.provides_fencing
        self.has_fencing_wizard |= job.preparation.provides_fencing
        self._problems += job.problems
        if not self._problems:
            self._session.warn_once(*job.warnings)
            yield from describe_job(job)


def _describe_unsimulated(call: Call) -> str:
    """Return the preview of a command that cannot be checked in advance, with the harm that it can do."""
    words, warning = call.arguments, call.command.warning
    if call.name == "cluster drill" and isinstance(words, Arguments):
        if words.has("--standby"):
            warning = "This moves services."
        elif words.has("--unproved"):
            warning = "This moves services, and reboots other nodes whose fencing is unproved, such as a new one."
    return f"not simulated. {warning}" if warning else "not simulated"


def _as_error(warning: Diagnostic) -> Diagnostic:
    return problem(warning.text(), warning.remedy(), reason="cluster-unhealthy")
