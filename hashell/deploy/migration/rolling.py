"""The main loop of a rolling operation: change one node at a time while the cluster is healthy, resumably."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress
from functools import partial

from hashell.client.cluster import Cluster
from hashell.client.hosts import Host, at_once, own_of
from hashell.deploy.events import Tell, note, warn
from hashell.deploy.lock import locked
from hashell.deploy.migration import marks, order, stacks
from hashell.deploy.migration.order import Order
from hashell.deploy.migration.turn import Work, plan
from hashell.deploy.migration.watched import Watched, wait_well
from hashell.deploy.plan import carry_out
from hashell.grammar.cib import Cib
from hashell.lightclass import replace
from hashell.model import turns
from hashell.model.diagnostics import HashellError
from hashell.model.turns import Turn


def finish(
    tell: Tell, cluster: Watched, hosts: Sequence[Host], ordered: Order, work: Work, *, alone: bool = False
) -> None:
    """Finish node changes that were interrupted, whichever host began them. Raises HashellError.

    This must run first: the cluster is unhealthy without that node, which may be the local one.

    alone: the caller already holds the node list lock.
    """
    with _telling(tell, hosts, ordered), _lock(tell, hosts, alone):
        for host in hosts:
            if host.name == ordered.turn:
                _finish(tell, cluster, host, hosts, ordered, work)
        left = cluster.ask(_marked)
        for host in hosts:
            if host.name in left:
                _finish(tell, cluster, host, hosts, ordered, work)


def _lock(tell: Tell, hosts: Sequence[Host], alone: bool) -> AbstractContextManager[None]:
    return nullcontext() if alone else locked(tell, hosts)


def _finish(tell: Tell, cluster: Watched, host: Host, hosts: Sequence[Host], ordered: Order, work: Work) -> None:
    note(tell, f"{host.name}: finishing its interrupted change first")
    _turn(tell, cluster, host, hosts, ordered, work)


def is_broken_off(cluster: Watched, ordered: Order) -> bool:
    """Return whether a node change is unfinished. It may still be in progress from another host."""
    return bool(ordered.turn or cluster.ask(_marked))


def carry_on(
    tell: Tell, cluster: Watched, hosts: Sequence[Host], ordered: Order, work: Work, *, alone: bool = False
) -> None:
    """Apply `work` to each requested node that still needs it. Raises HashellError.

    hosts: all hosts of the cluster; alone: as for `finish`.
    """
    with _telling(tell, hosts, ordered), _lock(tell, hosts, alone):
        with _maintenance(tell, cluster, ordered):
            for host in _waiting(cluster, hosts, ordered, work):
                wait_well(tell, cluster, ordered.services)
                _turn(tell, cluster, host, hosts, ordered, work)
            wait_well(tell, cluster, ordered.services)
        order.end(own_of(hosts).settings)


@contextmanager
def _telling(tell: Tell, hosts: Sequence[Host], ordered: Order) -> Iterator[None]:
    """Report each node's state and how to resume if the block fails or is interrupted."""
    try:
        yield
    except (HashellError, KeyboardInterrupt):
        warn(tell, describe(hosts), f"to resume: {ordered.words}")
        raise


def _turn(tell: Tell, cluster: Watched, host: Host, hosts: Sequence[Host], ordered: Order, work: Work) -> None:
    """Change one node, saving the state before and after so that the change can be resumed."""
    settings = own_of(hosts).settings
    order.write(settings, replace(ordered, turn=host.name))
    carry_out(plan(cluster, host, work, ordered), tell)
    order.write(settings, replace(ordered, turn=""))
    note(tell, f"{host.name}: {work.what}; the node is back online")


async def _marked(cluster: Cluster) -> list[str]:
    return turns.in_standby(await cluster.cib())


def rank(cluster: Watched, host: Host) -> tuple[int, bool]:
    """Return a sort key that puts the node with the fewest resources first, to minimize moves."""
    return len(cluster.movable(host.name)), host.local


def _waiting(cluster: Watched, hosts: Sequence[Host], ordered: Order, work: Work) -> Iterator[Host]:
    """Yield the hosts that still need the change, in `rank` order."""
    left = [host for host in hosts if host.name in ordered.nodes and not work.is_done(host)]
    while left:
        host = min(left, key=partial(rank, cluster))
        left.remove(host)
        yield host


@contextmanager
def _maintenance(tell: Tell, cluster: Watched, ordered: Order) -> Iterator[None]:
    """Keep the cluster in maintenance mode during the block if requested, or clear it after an interrupted run."""

    def change(edit: Callable[[Cib], object]) -> None:
        cluster.settle()
        cluster.ask(lambda one: one.change(edit))

    if not ordered.standby:
        change(partial(marks.set_maintenance, turn=Turn("", ordered.work, ordered.by)))
        note(tell, "the cluster is in maintenance mode: resources keep running but are not recovered")
    elif cluster.ask(_is_left_in_maintenance):
        change(marks.end_maintenance)
    try:
        yield
    finally:
        if not ordered.standby:
            change(marks.end_maintenance)
            note(tell, "maintenance mode is off again")


async def _is_left_in_maintenance(cluster: Cluster) -> bool:
    return turns.in_maintenance(await cluster.cib())


def describe(hosts: Sequence[Host]) -> str:
    """Return a one-line summary of the stack running on each host."""

    def one(host: Host) -> str:
        with suppress(HashellError):
            stack = stacks.look(host).stack
            return f"{host.name} {f'runs {stack.title}' if stack is not None else 'is stopped'}"
        return f"{host.name} is unreachable"

    return ", ".join(at_once(hosts, one))
