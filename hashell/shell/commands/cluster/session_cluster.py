"""Connects the deployment code to a shell session: access to the local cluster, and the lock of its procedures."""

from __future__ import annotations

from collections.abc import Callable, Coroutine
from functools import wraps
from typing import TYPE_CHECKING, Any, Concatenate, ParamSpec, TypeVar

from lxml import etree

from hashell.client.cluster import Cluster
from hashell.client.host import Host, all_hosts, read_local_node_name
from hashell.deploy.local_cluster import MEMBER_STATES
from hashell.deploy.nodelist_lock import lock_node_list
from hashell.grammar.edit.node_references import delete_node_references
from hashell.grammar.edit.nodes import delete_node
from hashell.grammar.edit.statements import Mode
from hashell.grammar.editable_cib import Cib
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.hazards import Hazard
from hashell.operations.actions import edit_copy
from hashell.operations.commit import commit_workspace
from hashell.operations.configuration_risks import find_configuration_risks
from hashell.operations.wait import wait_for_startup
from hashell.prediction.outages import check_leaves_nothing
from hashell.shell.commands import corosync
from hashell.shell.session import Session

if TYPE_CHECKING:
    from hashell.authoring.workspace import Workspace

T = TypeVar("T")
P = ParamSpec("P")
_SETTLE_SECONDS = 120.0


def exclusive(procedure: Callable[Concatenate[Session, P], T]) -> Callable[Concatenate[Session, P], T]:
    """Make a procedure wait for conflicting ones, and hold the cluster-wide lock while it runs.

    The lock is not reentrant, so commands that procedures run on nodes, such as `corosync reload`, must not take it.
    """

    @wraps(procedure)
    def run(session: Session, /, *args: P.args, **kwargs: P.kwargs) -> T:
        while hosts := _list_real_hosts(session):
            with lock_node_list(session.tell, hosts):
                if _list_real_hosts(session) == hosts:  # otherwise the lock's host may have been removed meanwhile
                    return procedure(session, *args, **kwargs)
        return procedure(session, *args, **kwargs)

    return run


def _list_real_hosts(session: Session) -> list[Host]:
    try:
        return [host for host in all_hosts(session.environ()) if not host.settings.embedded]
    except HashellError:
        return []  # the procedure reports that this host is in no cluster


class SessionCluster:
    """Lets the cluster setup code query and configure the running cluster through a shell session.

    It implements the `hashell.deploy.local_cluster.LocalCluster` protocol.
    """

    def __init__(self, session: Session) -> None:
        self._session = session

    def ask(self, work: Callable[[Cluster], Coroutine[Any, Any, T]]) -> T:
        return self._session.run(work(self._session.cluster()))

    def review(self, statements: str) -> None:
        from hashell.operations.risks import find_risks

        try:
            space = self._load(statements)
            before, after = space.present(), space.outcome()
        finally:
            self._session.drop_workspace()
        self._session.connection.approve_change()
        # The procedure has yet to prepare the hosts, so only its commit inspects them.
        risks = find_risks(before, after, self._session.target, outage=True, with_hosts=False)
        self._session.confirm_risks(risks, in_scripts=True)

    def configure(self, statements: str) -> None:
        try:
            space = self._load(statements)
            # The setup code has validated its statements, and reports missing packages itself.
            with self._session.accepting([Hazard.NO_QUORUM]):  # a refusal would leave the procedure half done
                commit_workspace(self._session, space, force=True, last=True, known=space.findings()[1])
        finally:
            self._session.drop_workspace()

    def _load(self, statements: str) -> Workspace:
        self._session.drop_workspace()
        space = self._session.workspace
        space.apply(space.parser.parse_text(statements, self._session.command).check(), Mode.UPDATE)
        return space

    def reload_ring(self) -> None:
        with self._session.accepting([Hazard.UNSAFE_TIMING]):  # the procedure has judged its own change
            corosync.reload(self._session, [])

    def confirm_conf(self, text: str, before: str) -> None:
        from hashell.shell.timing_warnings import confirm_conf_timing

        confirm_conf_timing(self._session, text, before)

    def settle(self) -> ExitCode:
        self._session.end_line()  # the node may have restarted, which breaks the connection
        return wait_for_startup(self._session, _SETTLE_SECONDS)

    def is_online(self) -> bool:
        try:
            board = self._session.board()
        except HashellError:
            return False
        here = read_local_node_name()
        return board.have_quorum and any(n.name == here and n.state in MEMBER_STATES for n in board.nodes)

    def node_state(self, name: str) -> str:
        return next((node.state for node in self._session.board().nodes if node.name == name), "unknown")

    def check_leaves_nothing(self, cib: etree._Element, node: str) -> None:
        check_leaves_nothing(cib, node)

    def review_deletion(self, cib: etree._Element, node: str) -> None:
        def delete(copy: Cib) -> None:
            delete_node_references(copy, node)
            delete_node(copy, node)

        if Cib(cib).find_node(node) is not None:
            self._session.confirm_risks(find_configuration_risks(cib, edit_copy(cib, delete)))

    def is_idle(self) -> bool:
        try:
            return not any(resource.nodes for resource in self._session.board().resources)
        except HashellError:
            return False
        finally:
            self._session.end_line()  # an idle cluster may be restarted next
