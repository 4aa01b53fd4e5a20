"""Runs a wizard with prepare=yes: checks the hosts, prepares them, commits, and waits for the service."""

from __future__ import annotations

import time
from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import product

from hashell.authoring.wizards import Wizard
from hashell.client.diagnostics import Warned, failed
from hashell.client.host import Host, all_hosts, local_or_first, map_hosts
from hashell.client.voters import resource_hosts
from hashell.deploy.corosync.conf_updates import read_cluster_conf
from hashell.deploy.growth import Growth
from hashell.deploy.local_cluster import MEMBER_STATES
from hashell.deploy.polling import attempts
from hashell.deploy.preparation.base import Preparation, Setting
from hashell.deploy.preparation.fencing import PowerFencing
from hashell.deploy.preparation.levels import write_levels
from hashell.deploy.preparation.postgresql.ha import PostgresqlHa
from hashell.deploy.preparation.site import Site, problem
from hashell.deploy.preparation.tasks import run_stages
from hashell.deploy.prerequisites import refuse
from hashell.deploy.secrets.provisioning import fetch_cib
from hashell.grammar.edit.nodes import set_node_attribute
from hashell.grammar.edit.nvpairs import delete_parameter, set_parameter
from hashell.grammar.edit.statements import Mode, apply_statements
from hashell.grammar.tokenizer import words_as_line
from hashell.health.results import State
from hashell.health.runner import check_health
from hashell.lightclass import replace
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.election import read_record
from hashell.model.exit_codes import ExitCode
from hashell.model.fencing_proofs import PROOF_ATTRIBUTE, UNPROVED
from hashell.model.query import CibQuery
from hashell.model.query.fencing import has_fencing_method, is_fencing_enabled
from hashell.operations.commit import commit_workspace
from hashell.operations.goals import Goal
from hashell.operations.goals import State as GoalState
from hashell.operations.wait import take_baseline, wait_for_transition
from hashell.shell.commands.cluster.paf_conversion import check_database, commit_database, stop_paf
from hashell.shell.commands.cluster.session_cluster import SessionCluster, exclusive
from hashell.shell.commands.cluster.setup import require_real_host
from hashell.shell.commands.cluster.wizard_job import Job
from hashell.shell.commands.script.wizards import parse_request
from hashell.shell.dispatch import run_line
from hashell.shell.session import Session
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText

#: How long new replicas may take to become promotable.
_REPLICA_SECONDS = 180.0
_POLL_SECONDS = 3.0
#: The rate, in KiB per second, for which the wait for a new standby allows.
_SLOWEST_COPY = 10240


def read_site(session: Session) -> Site:
    """Inspect the nodes of the running cluster. Raises HashellError, with every node that cannot be reached."""
    require_real_host(session)
    if session.is_file:
        raise failed("prepare=yes needs the live cluster", "leave the shadow CIB", reason="live-cluster-required")
    query, hosts = session.cib().query, resource_hosts(all_hosts(session.environ()))
    conf = CorosyncText(local_or_first(hosts).conf())
    refuse([each for found in map_hosts(hosts, lambda host: list(_check_member(host))) for each in found])
    return Site.read(
        {host.name: host for host in hosts},
        {host.name: conf.links()[0].get(host.listed_name, "") for host in hosts},
        votes=conf.count_votes().total,
        has_fencing=is_fencing_enabled(query) and has_fencing_method(query),
    )


def read_growing_site(growth: Growth) -> tuple[Site, CibQuery]:
    """Inspect the nodes of a cluster together with its newcomers, and return its configuration. Raises HashellError."""
    assert growth.contact is not None
    query = CibQuery(fetch_cib(growth.contact.host))  # an earlier wizard may have changed it
    hosts = {name: host for name, host in growth.hosts.items() if name not in growth.voters}
    has_fencing = is_fencing_enabled(query) and has_fencing_method(query)
    site = Site.read(hosts, growth.addresses, votes=growth.count_votes(), has_fencing=has_fencing)
    return replace(site, newcomers=[each.name for each in growth.newcomers if not each.is_running]), query


def _check_member(host: Host) -> Iterator[Diagnostic]:
    try:
        if read_cluster_conf(host) is None:
            hint = f"name it with -N in the site script, or run on {host.name}: cluster replace -c HOST"
            yield problem(f"{host.name} has no corosync.conf, as after a reinstallation", hint, reason="not-in-cluster")
    except HashellError as error:
        yield from error.diagnostics


def run_with_preparation(session: Session, wizard: Wizard, given: Mapping[str, str], *, commit: bool) -> ExitCode:
    """Prepare the hosts and configure the cluster, or without `commit` only print that. Raises HashellError."""
    wizard.values(given)  # a mistyped value needs no host
    if not commit or session.options.decline:
        session.out("\n".join(describe_job(_check(session, wizard, given))))
        return ExitCode.OK
    job = _prepare_and_commit(session, wizard, given)
    return _run_command(session, job.command) if job.command else _wait_for_service(session, job)


def describe_job(job: Job) -> list[str]:
    """Return the lines of a job's dry run."""
    return job.describe() or [f"{job.name} is in place on every node"]


def _check(session: Session, wizard: Wizard, given: Mapping[str, str]) -> Job:
    job = Job(wizard, given, read_site(session), session.cib().query)
    refuse(job.problems)
    session.warn_once(*job.warnings)
    return job


@exclusive
def equip_newcomers(session: Session, growth: Growth) -> None:
    """Give the newcomers what the script's wizards have given the other nodes. Raises HashellError.

    This precedes their join, so that the cluster never has a node that it cannot fence, or that fails a start.
    """
    for request in map(parse_request, session.early_wizards):
        job = Job(request.wizard, request.given, *read_growing_site(growth))
        if job.is_configured:
            refuse(job.problems)
            session.warn_once(*job.warnings)
            _converge(session, job)


@exclusive
def _prepare_and_commit(session: Session, wizard: Wizard, given: Mapping[str, str]) -> Job:
    job = _check(session, wizard, given)
    map_hosts(job.finished, lambda host: host.remove(job.mark))
    if not (lines := job.describe()):
        session.note(describe_job(job)[0])
        return job
    if not job.is_configured:
        SessionCluster(session).review("" if job.command else job.text)
    if session.is_typed and not session.has_agreed:
        session.out("\n".join(lines))
        session.confirm("Prepare the hosts and commit this")
    confirmed = {*session.confirmed}
    session.end_line()  # the preparation can take hours
    session.confirmed.update(confirmed)
    preparation = job.preparation
    if job.is_configured:
        _converge(session, job)
    elif isinstance(preparation, PostgresqlHa):
        _create_database(session, preparation, job.text)
    else:
        run_stages(session.tell, preparation.site.hosts, preparation.plan())
        if not job.command:
            _commit(session, job, [])
    return job


def _create_database(session: Session, preparation: PostgresqlHa, text: str) -> None:
    installation, *stages = preparation.plan()
    try:
        run_stages(session.tell, preparation.site.hosts, [installation])
        check_database(session, preparation, text)
        primary = stop_paf(session, preparation) if preparation.paf else preparation.primary
        run_stages(session.tell, preparation.site.hosts, stages)
        commit_database(session, preparation, text, primary)
    finally:
        session.drop_workspace()


def _converge(session: Session, job: Job) -> None:
    """Prepare the nodes that lack a configured service, and update its resources without restarting it."""
    preparation, site = job.preparation, job.preparation.site
    targets = preparation.targets.hosts
    map_hosts(targets.values(), lambda host: host.write(job.mark, b""))
    updates = [] if site.newcomers else preparation.list_updates()
    run_stages(session.tell, site.hosts, [*preparation.plan(), *updates], may_stop=False)
    map_hosts(targets.values(), lambda host: host.remove(job.mark))
    if site.is_joining_here:
        return
    settings = [*job.settings, *(() if site.newcomers else job.counts)]
    _commit(session, job, settings)
    for line in job.describe_changes(settings):
        session.note(line)
    # The cluster remembers that a member could not run the service, or that a device had a wrong password.
    board = session.board()
    if isinstance(preparation, PowerFencing):
        for name in {each.resource for each in board.failures} & {*preparation.list_devices().values()}:
            session.run(session.cluster().cleanup(name))
    elif not preparation.provides_fencing:
        online = [node.name for node in board.nodes if node.name in targets and node.state in MEMBER_STATES]
        for name, node in product(job.primitives, online):
            session.run(session.cluster().refresh(name, node))


def _commit(session: Session, job: Job, settings: Sequence[Setting]) -> None:
    if not (job.text or settings or job.levels):
        return
    space, preparation = session.workspace, job.preparation
    try:
        with space.change():
            apply_statements(space.config, space.parser.parse_text(job.text, f"({job.name})").check(), Mode.CREATE)
            for resource, name, value, tag in settings:
                if value:
                    set_parameter(space.config, resource, name, value, tag=tag)
                else:
                    delete_parameter(space.config, resource, name, tag=tag)
            for node, levels in job.levels.items():
                write_levels(space.config, node, levels)
            # A drill has proved the former controller.
            for node in preparation.list_recabled() if isinstance(preparation, PowerFencing) else ():
                set_node_attribute(space.config, node, PROOF_ATTRIBUTE, UNPROVED)
        # The devices and levels of a newcomer name it before the cluster knows it.
        newcomers = set(preparation.site.newcomers)
        found = space.findings()[1] if newcomers else []
        expected = [each for each in found if not newcomers.isdisjoint(each.text().split())]
        commit_workspace(session, space, last=True, known=expected)
    finally:
        session.drop_workspace()


def _run_command(session: Session, words: list[str]) -> ExitCode:
    levels, session.stack[:] = list(session.stack), [session.root]
    try:
        return run_line(session, words_as_line(words))
    finally:
        session.stack[:] = levels


def _wait_for_service(session: Session, job: Job) -> ExitCode:
    """Wait until the wizard's resources run, and until their replicas could take over."""
    preparation = job.preparation
    if isinstance(preparation, PostgresqlHa) and not job.is_configured:
        _wait_for_election(session, preparation, preparation.site.hosts)
    if goals := [Goal(name, GoalState.CONFIGURED) for name in job.primitives if session.cib().find(name) is not None]:
        if code := wait_for_transition(session, take_baseline(session), goals=goals, step=f"starting {job.name}"):
            return code
        if isinstance(preparation, PostgresqlHa):
            _wait_for_election(session, preparation, session.board().places(preparation.server))
        if job.is_configured and (endings := preparation.list_endings()):
            run_stages(session.tell, preparation.site.hosts, endings, may_stop=False)
        if preparation.has_replicas:
            session.tell(*_wait_until_healthy(session, preparation))
        board = session.board()
        places = (f"{name} on {' '.join(sorted(board.places(name))) or 'no node'}" for name in job.primitives)
        session.note(f"{job.name}: running {', '.join(places)}")
    promoted = (record.primary for name in job.primitives if (record := read_record(session.cib().root, name)))
    session.tell(*preparation.list_advice(next(promoted, "")))
    return ExitCode.OK


def _wait_for_election(session: Session, preparation: PostgresqlHa, nodes: Collection[str]) -> None:
    """Wait until the agent lists the nodes. It elects and copies between transitions, while the cluster is idle."""
    size = int(preparation.instances[preparation.primary].get("size") or 0)
    for _ in attempts(_REPLICA_SECONDS + size / _SLOWEST_COPY, 1.0):
        record = read_record(session.cib().root, preparation.server)
        missing = {*nodes} - (record.members if record and not record.ballot else set())
        if not missing:
            break
        session.show_progress(f"waiting for the database on {' '.join(sorted(missing))}")
    session.show_progress("")


def _wait_until_healthy(session: Session, preparation: Preparation) -> list[Diagnostic]:
    """Wait until `cluster health` passes, and return its remaining problems as warnings. A copy may take any time."""
    deadline = time.monotonic() + _REPLICA_SECONDS
    while True:
        checks = check_health(session.connection).checks
        problems = [check for check in checks if check.state in (State.PROBLEM, State.UNKNOWN)]
        while copied := preparation.describe_copy():
            session.show_progress(f"waiting for the new replica: {copied}")
            deadline = time.monotonic() + _REPLICA_SECONDS
            time.sleep(_POLL_SECONDS)
        if not problems or time.monotonic() > deadline:
            break
        session.show_progress(f"waiting for the cluster to become healthy: {problems[0].message}")
        time.sleep(_POLL_SECONDS)
    session.show_progress("")
    return [Warned(message=check.message, hint=check.advice) for check in problems]
