"""The step through which every front end changes the configuration.

It keeps the cluster's data records, announces the change's risks and refuses it unless the user accepts their hazards,
sets wait_for_all for a new replica that needs it, and stops running resources under their old constraints before it
deletes them. tests/operations/test_writers.py fails for code that writes the configuration in another way. Afterwards,
`warn_of_unfit_hosts` checks the hosts for the resources that were added.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from copy import deepcopy
from typing import TYPE_CHECKING

from hashell.authoring.cluster_agents import ClusterAgents
from hashell.authoring.deletion_checks import deleted_resources, list_services
from hashell.authoring.record_keeping import check_adoptions, describe_lost_election, keep_records
from hashell.client.diagnostics import Warned
from hashell.client.sources import LiveSource, Source
from hashell.grammar.editable_cib import Cib
from hashell.grammar.record_merge import without_elections
from hashell.model.data_records import list_void_elections
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.hazards import Hazard
from hashell.model.secrets import has_secrets
from hashell.operations.actions import Edit
from hashell.operations.configuration_risks import find_configuration_risks
from hashell.operations.context import Context
from hashell.operations.goals import Goal, State
from hashell.operations.harm import Risk
from hashell.operations.server_checks import check_servers

if TYPE_CHECKING:
    from lxml.etree import _Element as Element

    from hashell.authoring.workspace import Workspace
    from hashell.client.connection import Connection
    from hashell.model.data_records import RecordKey

#: How long a deletion waits for probes, unless the user has given a limit. A probe's default timeout is 20 s.
_PROBE_SECONDS = 30.0


class Commit:
    """One change of the configuration, which `edit` makes on the newest CIB. Everything may raise HashellError.

    The change keeps all data records but those in `overrides`. With `is_explicit`, the user has named everything that
    `edit` changes, so it may override any record. If `read` is given, it is the current CIB, which `edit` must replace
    instead of modifying it with a validated one. Otherwise, new values that the cluster would misread are rewritten or
    refused here, unless the change `is_rollback` or the user has accepted them.
    """

    def __init__(
        self,
        context: Context,
        edit: Edit,
        *,
        is_explicit: bool = False,
        overrides: Collection[RecordKey] = (),
        read: Element | None = None,
        is_rollback: bool = False,
    ) -> None:
        self._context, self._edit = context, edit
        self._checks_values = read is None and not is_rollback
        self._is_explicit, self._overrides = is_explicit, overrides
        self.before = context.cib().root if read is None else read
        self.after = Cib(deepcopy(self.before) if read is None else read)
        self._apply(self.before, self.after)
        if not is_rollback and Hazard.MISREAD_VALUE not in context.accepted:
            context.warn_once(*check_servers(self.before, self.after.root))

    def _apply(self, current: Element, cib: Cib) -> None:
        """Make the change in `cib`, which starts out equal to `current`."""
        self._edit(cib)
        if self._checks_values:
            make_values_exact(self._context, current, cib)
        if not self._is_explicit:
            result = keep_records(current, cib.root, self._overrides)
            cib.root = result.root
            cib.notes += result.list_notes()
        if void := list_void_elections(current, cib.root):
            cib.notes += [describe_lost_election(cib.root, name) for name in void]
            cib.root = without_elections(cib.root, void)

    def run(
        self, *, must_stop: bool = False, seconds: float | None = None, takes_back: Sequence[str] = ()
    ) -> tuple[Element, Cib]:
        """Announce the risks, stop what is to be deleted, and commit. Return the CIB before and after the commit.

        With `must_stop`, the change is refused if a deleted resource cannot be stopped, and an unfinished stop is not
        undone. `seconds` limits the wait for the stop. `takes_back` has the ids of the changes that this one reverts.
        """
        context = self._context
        announce_risks(context, self.before, self.after.root)
        protect_replicas(context, self.before, self.after.root)
        with ExitStack() as stack:
            end_stops = None
            if not context.is_file and deleted_resources(self.before, self.after.root):
                end_stops = self._stop_deleted(stack, must_stop=must_stop, seconds=seconds)
            before, after = self._write(end_stops, takes_back)
        context.tell(*after.notes)
        return before, after

    def _stop_deleted(self, stack: ExitStack, *, must_stop: bool, seconds: float | None) -> Edit | None:
        """Stop the running resources that the change deletes. Return an edit that restores their target roles."""
        from hashell.operations.deletions import plan_stops, require_stops

        current = self._wait_for_probes(seconds)
        wanted = Cib(deepcopy(current))
        self._apply(current, wanted)
        names = require_stops(current, wanted.root) if must_stop else plan_stops(current, wanted.root).stoppable
        if not names:
            return None
        return stack.enter_context(stopped_for_deletion(self._context, names, seconds, may_undo=not must_stop))

    def _wait_for_probes(self, seconds: float | None) -> Element:
        """Return the current CIB, once it shows whether the resources to delete are running. Warn after a timeout."""
        from hashell.operations.deletions import list_deleted_services, list_unprobed
        from hashell.operations.wait import wait_for_goals

        context, deleted = self._context, list_deleted_services(self.before, self.after.root)
        current = context.cib().root  # a prompt may have taken long
        if not (names := list_unprobed(current, deleted)):
            return current
        step = f"probing {' '.join(names)} before the deletion"
        with suppress(HashellError):
            limit = seconds or _PROBE_SECONDS
            wait_for_goals(context, None, limit, None, until=lambda cib: not list_unprobed(cib, deleted), step=step)
        current = context.cib().root
        if names := list_unprobed(current, deleted):
            message = f"deleting {' '.join(names)} before the cluster has probed it, so it may keep running"
            context.tell(Warned(message=message, hint="check the nodes, and stop it there by hand if it runs"))
        return current

    def _write(self, end_stops: Edit | None, takes_back: Sequence[str]) -> tuple[Element, Cib]:
        context, cluster = self._context, self._context.cluster()
        source = cluster.source if context.checks_risks else None

        def edit(cib: Cib) -> None:
            if cib.root is self.before:
                cib.root, cib.notes = self.after.root, self.after.notes
                return
            if end_stops is not None:  # the edit would take the target roles for a conflicting change
                end_stops(cib)
            current = deepcopy(cib.root)
            self._apply(current, cib)
            # Two changes that are safe alone may not be so together: one disables fencing, the other adds data.
            context.require_accepted(find_change_risks(current, cib.root, source))

        cluster.takes_back = tuple(takes_back)
        try:
            return context.connection.change(edit, read=self.before if end_stops is None else None)
        finally:
            cluster.takes_back = ()


def make_values_exact(context: Context, before: Element, after: Cib) -> None:
    """Rewrite the new settings that the cluster would misread, unless the user accepts them. Raises HashellError."""
    from hashell.grammar.checks.exact_values import require_exact_values

    if Hazard.MISREAD_VALUE not in context.accepted:
        require_exact_values(before, after)


def announce_risks(context: Context, before: Element, after: Element) -> None:
    """Have the front end confirm the risks of a commit. Raises HashellError if it is refused.

    Call this ahead of the commit if other steps precede it. The commit then repeats no warning or question.
    """
    context.connection.approve_change()
    context.warn_once(*check_adoptions(before, after))
    context.confirm_risks(list_risks(context, before, after))


def list_risks(context: Context, before: Element, after: Element) -> list[Risk]:
    """Return the risks of a change to a context's cluster or file."""
    source = context.cluster().source if context.checks_risks else None
    return find_change_risks(before, after, source, context.connection)


def find_change_risks(
    before: Element, after: Element, cluster: Source | None, connection: Connection | None = None
) -> list[Risk]:
    """Return the risks of a change to a running cluster or, without one, those that the configuration shows.

    Only with `connection` are agents and the other hosts consulted.
    """
    agents = ClusterAgents(connection) if connection else None
    if cluster is None:
        return find_configuration_risks(before, after, agents)
    from hashell.operations.risks import find_commit_risks  # it loads the scheduler

    return find_commit_risks(
        before, after, cluster, agents, may_log_in=connection is not None and not connection.is_local
    )


def protect_replicas(context: Context, before: Element, after: Element) -> None:
    """Set wait_for_all if a change adds a replicated resource that needs it. Raises HashellError if that fails."""
    source = context.cluster().source
    if not isinstance(source, LiveSource):
        return
    from hashell.deploy.corosync.stale_start import find_exposed_replicas

    if found := find_exposed_replicas(before, after, source):
        from hashell.operations.wait_for_all import turn_on

        resources, conf = found
        turn_on(context, source.settings, conf, resources)


def warn_of_unfit_hosts(context: Context, before: Element, after: Element) -> None:
    """Warn if a node lacks something that an added resource needs, or starts it at boot. This can take five seconds.

    Call it after the commit and outside the delivery of secrets, which an interruption would undo. If a preview has
    called it during the same command, nothing is repeated. It does nothing for users who may not inspect the hosts, or
    for embedded nodes, whose only host the validation has covered.
    """
    source = context.target
    if not isinstance(source, LiveSource) or source.settings.embedded or context.connection.is_local or os.geteuid():
        return
    added = list_services(after) - list_services(before)
    mark = f"the hosts were checked for {' '.join(sorted(added))}"
    if not added or mark in context.announced:
        return
    context.announced.add(mark)
    from hashell.health.readiness import describe_findings, inspect_candidates

    try:
        context.warn_once(*describe_findings(inspect_candidates(after, source.settings, added)))
    except HashellError as error:
        context.tell(Warned(message=f"the hosts were not inspected: {error.diagnostics[0].text()}"))


@contextmanager
def stopped_for_deletion(
    context: Context, names: Sequence[str], seconds: float | None, *, may_undo: bool, read: Element | None = None
) -> Iterator[Edit]:
    """Stop resources and wait for that, for a `with` block that deletes them. Yield an edit that undoes the stop.

    If the wait or the block fails, the stop is undone or, without `may_undo`, reported. `read` is the CIB for which the
    stop was planned; after a concurrent change of it, HashellError is raised with Conflict.
    """
    from hashell.client.undo.change import Change, change_between, revert_changes
    from hashell.deploy.interrupts import all_or_nothing
    from hashell.operations.deletions import build_stopping_cib
    from hashell.operations.wait import build_arrival_check, take_baseline, wait_for_goals

    stops: list[Change] = []

    def stop(cib: Cib) -> None:
        if read is not None:
            require_unchanged(read, cib.root)
        stopping = build_stopping_cib(cib.root, names)
        stops[:] = [change_between(cib.root, stopping, "", 0, "the stop")]
        cib.root = stopping

    def undo(cib: Cib) -> None:
        cib.root = revert_changes(stops, cib.root)

    def read_newest() -> Element:
        return context.run(context.cluster().newest())

    baseline, goals = take_baseline(context), [Goal(name, State.STOPPED) for name in names]
    step = f"stopping {' '.join(names)} before the deletion"
    with ExitStack() as stack:
        if may_undo:  # before the stop, which an interruption may overtake
            stack.enter_context(
                all_or_nothing(context.tell, lambda: context.connection.change(undo, read=read_newest()))
            )
        context.connection.change(stop)
        if not may_undo:
            stack.enter_context(_reporting(context, names))
        # Unrelated actions, such as a long migration, need not finish first.
        until = build_arrival_check(read_newest(), goals) if may_undo else None
        wait_for_goals(context, baseline, seconds or None, goals, until=until, step=step)
        yield undo


@contextmanager
def _reporting(context: Context, names: Sequence[str]) -> Iterator[None]:
    """Add to an error or an interruption that resources were stopped, but not deleted."""
    message = f"nothing was deleted, and target-role=Stopped remains set on {' '.join(names)}"
    unfinished = Warned(message=message, hint=f"try again, or: resource start {' '.join(names)}")
    try:
        yield
    except HashellError as error:
        raise HashellError(*error.diagnostics, unfinished, exit_code=error.exit_code) from None
    except KeyboardInterrupt:
        context.tell(unfinished)
        raise


def require_unchanged(read: Element, current: Element) -> None:
    """Raise HashellError with Conflict unless a CIB still has the configuration version that was read."""
    from hashell.client.diagnostics import Conflict
    from hashell.model.cib.version import CibVersion

    expected, found = CibVersion.of(read), CibVersion.of(current)
    if expected[:2] != found[:2]:
        raise HashellError(Conflict(expected=str(expected), found=str(found)))


def commit_edit(
    context: Context,
    edit: Edit,
    *,
    is_explicit: bool = True,
    must_stop: bool = False,
    seconds: float | None = None,
    takes_back: Sequence[str] = (),
) -> Cib:
    """Commit the edit of a command that changes single settings or objects, and return the new CIB."""
    from hashell.client.fencing.gaps import fencing_gap_warnings_for_edit

    commit = Commit(context, edit, is_explicit=is_explicit, is_rollback=bool(takes_back))
    before, after = commit.run(must_stop=must_stop, seconds=seconds, takes_back=takes_back)
    context.tell(*fencing_gap_warnings_for_edit(Cib(before), after))
    warn_of_unfit_hosts(context, before, after.root)
    return after


def commit_workspace(
    context: Context,
    space: Workspace,
    *,
    force: bool = False,
    replace: bool = False,
    last: bool = False,
    known: Collection[Diagnostic] = (),
    shown: Element | None = None,
    takes_back: Sequence[str] = (),
) -> bool:
    """Validate and commit the pending changes of a working copy. Return False if there are none.

    `force` accepts validation errors, and `known` lists those that existed before. `replace` and `shown` are as for
    `Workspace.build_edit`. Set `last` if the working copy will not be used again, to skip reloading it.
    """
    if not space.begin_commit(force=force, known=known, shown=shown):
        return False
    results: list[tuple[Element, Cib]] = []

    def send() -> None:
        with space.build_edit(replace=replace, shown=shown) as edit:
            was_used = space.keeps_values or bool(takes_back)
            commit = Commit(context, edit, overrides=space.overrides, read=space.present(), is_rollback=was_used)
            results.append(commit.run(takes_back=takes_back))

    with context.connection.deferring_caveats(to_outer=True):  # a change that is in effect keeps its secrets
        if needs_secrets(context, space.config.root):
            before, after = space.present(), space.outcome(replace=replace)
            deliver_secrets(context, before, after, space.config.root, send, force=force or space.is_forced)
        else:
            send()
        space.end_commit(reload=not last)
    previous, committed = results[-1]
    warn_of_unfit_hosts(context, previous, committed.root)
    return True


def needs_secrets(context: Context, wanted: Element) -> bool:
    """Return whether committing a configuration may require secret files on the nodes."""
    return not context.is_file and has_secrets(wanted)


def deliver_secrets(
    context: Context, before: Element, after: Element, draft: Element, send: Callable[[], object], *, force: bool
) -> None:
    """Copy the secrets that the nodes will need, and call `send`. Bans for unreachable nodes are added to `draft`."""
    from hashell.client.secrets.delivery import SecretDelivery

    announce_risks(context, before, after)  # a refusal must deliver nothing
    SecretDelivery(context.connection, before, after, context.tell, force=force).commit(draft, send)
