"""Runs a wizard with prepare=yes: checks the hosts, prepares them, commits, and waits for the service."""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Mapping, Sequence

from hashell.authoring.wizards import Wizard
from hashell.client.diagnostics import Warned, failed
from hashell.client.host import Host, all_hosts, local_or_first, map_hosts
from hashell.client.voters import resource_hosts
from hashell.deploy.polling import attempts
from hashell.deploy.preparation.fencing import Ipmi, Redfish, Sbd
from hashell.deploy.preparation.nfs import NfsDrbd
from hashell.deploy.preparation.nginx import Nginx
from hashell.deploy.preparation.postgresql.ha import PostgresqlHa
from hashell.deploy.preparation.postgresql.paf import PostgresqlPaf
from hashell.deploy.preparation.site import Preparation, Site, problem
from hashell.deploy.preparation.tasks import describe_stages, run_stages
from hashell.deploy.prerequisites import refuse
from hashell.grammar.edit.statements import Mode
from hashell.grammar.parse.parser import CrmParser
from hashell.grammar.tokenizer import words_as_line
from hashell.health.results import State
from hashell.health.runner import check_health
from hashell.model.diagnostics import Diagnostic, HashellError, Severity
from hashell.model.election import read_record
from hashell.model.exit_codes import ExitCode
from hashell.model.query import CibQuery
from hashell.model.query.fencing import has_fencing_method, is_fencing_enabled
from hashell.model.workloads import profile_of
from hashell.operations.commit import commit_workspace
from hashell.operations.goals import Goal
from hashell.operations.goals import State as GoalState
from hashell.operations.wait import take_baseline, wait_for_transition
from hashell.shell.commands.cluster.paf_conversion import check_database, commit_database, stop_paf
from hashell.shell.commands.cluster.session_cluster import SessionCluster, exclusive
from hashell.shell.commands.cluster.setup import require_real_host
from hashell.shell.dispatch import run_line
from hashell.shell.session import Session
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText

_PREPARATIONS: dict[str, type[Preparation]] = {
    "fencing-redfish": Redfish,
    "fencing-ipmi": Ipmi,
    "sbd": Sbd,
    "nginx": Nginx,
    "postgresql-ha": PostgresqlHa,
    "postgresql-paf": PostgresqlPaf,
    "nfs-drbd": NfsDrbd,
}
#: How long new replicas may take to become promotable.
_REPLICA_SECONDS = 180.0
#: The rate, in KiB per second, for which the wait for a new standby allows.
_SLOWEST_COPY = 10240


class Job:
    """A wizard whose hosts have been inspected and checked. Creating it changes nothing, and may raise HashellError.

    `query` is the cluster's configuration, or None if the cluster does not exist yet.
    """

    def __init__(self, wizard: Wizard, given: Mapping[str, str], site: Site, query: CibQuery | None) -> None:
        self.name = wizard.name
        self.preparation = _PREPARATIONS[wizard.preparation](site, wizard.values(given), query)
        self.preparation.inspect()
        self.text = self.preparation.adapt(wizard.generate({**self.preparation.derive_values(), **given}))
        self.command = self.preparation.list_command()
        statements = CrmParser().parse_text(self.text).check()
        self.primitives = {each.id: each.element for each in statements if each.keyword == "primitive"}
        # The commit is the last step. After it, the data and the services belong to the cluster.
        self.is_configured = query is not None and self._is_configured(query)
        if query is not None and self.is_configured:
            self.findings = [] if self.command else list(self._compare(query))
        elif managed := list(self.preparation.check_unmanaged()):
            self.findings = managed
        else:
            self.findings = list(self.preparation.check_distribution()) or self.preparation.list_problems()
            ids = set() if query is None else {each.get("id") for each in query.root.iterfind("configuration//*")}
            ids -= set(self.preparation.list_replaced())
            if taken := [each.id for each in statements if each.id in ids and each.keyword != "property"]:
                message = f"{self.name}: the configuration already has {', '.join(taken)}"
                self.findings.append(problem(message, "choose another id with id=", reason="id-in-use"))

    def _is_configured(self, query: CibQuery) -> bool:
        if self.command:
            return any(query.agent(each).type == "fence_sbd" for each in query.primitives())
        kept = {each.get("id") for each in query.primitives()} - set(self.preparation.list_replaced())
        return self.primitives.keys() <= kept

    def _compare(self, query: CibQuery) -> Iterator[Diagnostic]:
        """Yield a problem for each parameter that the existing resources do not have as the wizard would set it."""
        for existing in (each for each in query.primitives() if each.get("id") in self.primitives):
            name, actual = existing.get("id", ""), query.parameters(existing)
            settings = profile_of(query.agent(existing)).open_prefixes
            for pair in self.primitives[name].iterfind("instance_attributes/nvpair"):
                key, value = pair.get("name", ""), pair.get("value", "")
                is_free = key in ("pcmk_delay_base", "password") or key.startswith(settings)
                if actual.get(key) != value and not is_free:
                    yield problem(
                        f"{name} exists with {key}={actual.get(key, '')}, but the wizard would set {value}",
                        f"a wizard changes no existing resource: use `configure edit {name}`",
                        reason="already-configured",
                    )

    @property
    def problems(self) -> list[Diagnostic]:
        return [each for each in self.findings if each.severity is Severity.ERROR]

    @property
    def warnings(self) -> list[Diagnostic]:
        return [each for each in self.findings if each.severity is not Severity.ERROR]

    def describe(self) -> Iterator[str]:
        """Yield every command, file and statement of a run. The checks must have passed."""
        if self.is_configured:
            yield f"{self.name} is configured already, so there is nothing to do"
            return
        if replaced := self.preparation.list_replaced():
            yield f"cluster: stop {replaced[0]}, which the commit replaces"
        yield from describe_stages(self.preparation.plan())
        if self.command:
            yield f"cluster: hashell {shlex.join(self.command)}"
        else:
            yield "cluster: commit"
            yield from (f"    {line}".rstrip() for line in self.text.splitlines())


def read_site(session: Session) -> Site:
    """Inspect the nodes of the running cluster. Raises HashellError, with every node that cannot be reached."""
    require_real_host(session)
    if session.is_file:
        raise failed("prepare=yes needs the live cluster", "leave the shadow CIB", reason="live-cluster-required")
    query, hosts = session.cib().query, resource_hosts(all_hosts(session.environ()))
    conf = CorosyncText(local_or_first(hosts).conf())
    refuse([each for found in map_hosts(hosts, _check_login) for each in found])
    return Site.read(
        {host.name: host for host in hosts},
        {host.name: conf.links()[0].get(host.listed_name, "") for host in hosts},
        votes=conf.count_votes().total,
        has_fencing=is_fencing_enabled(query) and has_fencing_method(query),
    )


def _check_login(host: Host) -> Sequence[Diagnostic]:
    try:
        host.run("true")
    except HashellError as error:
        return error.diagnostics
    return ()


def run_with_preparation(session: Session, wizard: Wizard, given: Mapping[str, str], *, commit: bool) -> ExitCode:
    """Prepare the hosts and configure the cluster, or without `commit` only print that. Raises HashellError."""
    wizard.values(given)  # a mistyped value needs no host
    if not commit or session.options.decline:
        session.out("\n".join(_check(session, wizard, given).describe()))
        return ExitCode.OK
    job = _prepare_and_commit(session, wizard, given)
    if job.is_configured:
        session.note(f"{wizard.name} is configured already, so its hosts and resources are left unchanged")
    elif job.command:
        return _run_command(session, job.command)
    return ExitCode.OK if job.command else _wait_for_service(session, job)


def _check(session: Session, wizard: Wizard, given: Mapping[str, str]) -> Job:
    job = Job(wizard, given, read_site(session), session.cib().query)
    refuse(job.problems)
    session.warn_once(*job.warnings)
    return job


@exclusive
def _prepare_and_commit(session: Session, wizard: Wizard, given: Mapping[str, str]) -> Job:
    job = _check(session, wizard, given)
    if job.is_configured:
        return job
    SessionCluster(session).review("" if job.command else job.text)
    if session.is_typed and not session.has_agreed:
        session.out("\n".join(job.describe()))
        session.confirm("Prepare the hosts and commit this")
    confirmed = {*session.confirmed}
    session.end_line()  # the preparation can take hours
    session.confirmed.update(confirmed)
    preparation = job.preparation
    try:
        if isinstance(preparation, PostgresqlHa):
            installation, *stages = preparation.plan()
            run_stages(session.tell, preparation.site.hosts, [installation])
            check_database(session, preparation, job.text)
            primary = stop_paf(session, preparation) if preparation.paf else preparation.primary
            run_stages(session.tell, preparation.site.hosts, stages)
            commit_database(session, preparation, job.text, primary)
            return job
        run_stages(session.tell, preparation.site.hosts, preparation.plan())
        if not job.command:
            space = session.workspace
            space.apply(space.parser.parse_text(job.text, f"({job.name})").check(), Mode.CREATE)
            commit_workspace(session, space, last=True)
    finally:
        session.drop_workspace()
    return job


def _run_command(session: Session, words: list[str]) -> ExitCode:
    levels, session.stack[:] = list(session.stack), [session.root]
    try:
        return run_line(session, words_as_line(words))
    finally:
        session.stack[:] = levels


def _wait_for_service(session: Session, job: Job) -> ExitCode:
    """Wait until the wizard's resources run, and until their replicas could take over."""
    if isinstance(job.preparation, PostgresqlHa) and not job.is_configured:
        _wait_for_election(session, job.preparation)
    goals = [Goal(name, GoalState.CONFIGURED) for name in job.primitives]
    if code := wait_for_transition(session, take_baseline(session), goals=goals, step=f"starting {job.name}"):
        return code
    if job.preparation.has_replicas:
        session.tell(*_wait_until_healthy(session))
    board = session.board()
    places = (f"{name} on {' '.join(sorted(board.places(name))) or 'no node'}" for name in job.primitives)
    session.note(f"{job.name}: running {', '.join(places)}")
    promoted = (record.primary for name in job.primitives if (record := read_record(session.cib().root, name)))
    session.tell(*job.preparation.list_advice(next(promoted, "")))
    return ExitCode.OK


def _wait_for_election(session: Session, preparation: PostgresqlHa) -> None:
    """Wait until the agent lists every node. It elects and copies between transitions, while the cluster is idle."""
    size = int(preparation.instances[preparation.primary].get("size") or 0)
    for _ in attempts(_REPLICA_SECONDS + size / _SLOWEST_COPY, 1.0):
        record = read_record(session.cib().root, preparation.server)
        missing = preparation.site.hosts.keys() - (record.members if record and not record.ballot else ())
        if not missing:
            break
        session.show_progress(f"waiting for the database on {' '.join(sorted(missing))}")
    session.show_progress("")


def _wait_until_healthy(session: Session) -> list[Diagnostic]:
    """Wait until `cluster health` passes, and return its remaining problems as warnings."""
    problems = []
    for _ in attempts(_REPLICA_SECONDS, 3.0):
        checks = check_health(session.connection).checks
        problems = [check for check in checks if check.state in (State.PROBLEM, State.UNKNOWN)]
        if not problems:
            break
        session.show_progress(f"waiting for the cluster to become healthy: {problems[0].message}")
    session.show_progress("")
    return [Warned(message=check.message, hint=check.advice) for check in problems]
