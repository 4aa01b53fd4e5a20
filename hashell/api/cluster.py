"""The entry point of the API: `connect` and the methods of a connected cluster."""

from __future__ import annotations

import math
import os
import threading
import time
from collections.abc import Callable, Collection, Iterator, Mapping
from pathlib import Path
from typing import Self

from hashell.api.actions import ActionRequest
from hashell.authoring.declarative_config.revisions import Revision
from hashell.authoring.declarative_config.text_editing import render_editable
from hashell.authoring.workspace import Workspace
from hashell.client.diagnostics import ChangeImpossible, NeedsLiveCluster, failed
from hashell.client.sources import FileSource, Source, find_source
from hashell.lightclass import replace
from hashell.model.cib import acl
from hashell.model.diagnostics import HashellError
from hashell.operations.apply import converge
from hashell.operations.caller import Caller, deny
from hashell.operations.context import Context
from hashell.operations.conversion import convert_board, convert_event, convert_explanation, convert_report
from hashell.operations.proposal import TextRequest, propose
from hashell.operations.results import Configuration, Event, Explanation, Health, Plan, Result, Status
from hashell.overview.live.event_detection import events_between
from hashell.overview.live.snapshot_reader import Reader
from hashell.status.dashboard.daemon_state import DaemonState
from hashell.status.dashboard.snapshot import Snapshot

#: Statements in the crm language, or several such texts by file name.
Text = str | Mapping[str, str]
FilePath = str | os.PathLike[str]
#: Fencing, a lost connection and the changes that an ACL user may see cause no notification.
_POLL_SECONDS = 1.0


def connect(
    *,
    file: FilePath | None = None,
    node: str = "",
    source: Source | None = None,
    user: str = "",
    read_only: bool = False,
    local: bool = False,
) -> Cluster:
    """Connect to a CIB file, an embedded node or, by default, the cluster that the shell would use.

    `user` names a user whose CIB ACLs apply to all requests. Only root and hacluster may act for another user, and the
    ACLs apply only if enable-acl is set. With `read_only`, all changes are refused.

    Set `local` when serving requests from the network, to limit what they can reach. The connection then uses no SSH,
    queries no fence device, and does not inspect paths named in configuration text. It also does not record changes for
    rollback.

    `source` is an internal alternative to `file` and `node`, for hashell's own front ends.
    """
    environ = {**os.environ, **({"HASHELL_TALK_TO": node} if node else {})}
    if file is not None:
        source = FileSource(Path(file).absolute())
    if isinstance(source, FileSource):
        environ["CIB_file"] = str(source.path)
    return Cluster(Caller(environ, source or find_source(environ), user=user, read_only=read_only, local=local))


class Cluster:
    """A connection to a cluster, through which the Python API reads its status and makes changes.

    Use it from one thread at a time. Its methods never print or prompt, and they raise HashellError on failure.

    The methods that change the cluster share three parameters. `expect` is the id of a plan from an earlier dry run;
    the change is refused if its plan now differs. `accept_risks` lists the risks that the change may have, by the
    names in `Plan.risks`; any other raises Refused.

    `wait` is the number of seconds to wait for the requested state. With
    `wait=0`, the method returns right after the commit. With `wait=None`, it waits for as long as the cluster's
    operations are within their timeouts.
    """

    def __init__(self, caller: Caller) -> None:
        self._caller = caller
        try:
            caller.begin()
        except BaseException:
            self.close()
            raise

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def close(self) -> None:
        """Disconnect."""
        self._caller.connection.close()

    def _begin(self) -> Caller:
        self._caller.begin()
        return self._caller

    def status(self) -> Status:
        """Return the cluster's current status: the state of its nodes and resources, and any problems."""
        board = self._begin().board_with_membership()
        # The controller's waits bypass ACLs, and could name hidden resources.
        return convert_board(replace(board, waits=()) if self._caller.connection.user else board)

    def health(self) -> Health:
        """Check whether a failover would work now. This can take many seconds."""
        return self._check_health(None)

    def _check_health(self, on_progress: Callable[[str, int, int], None] | None) -> Health:
        from hashell.health.context import Scope
        from hashell.health.runner import check_health

        connection = self._begin().connection
        scope = Scope(peers=not connection.is_local, devices=not connection.is_local, agents=False)
        return convert_report(check_health(connection, scope, on_progress))

    def why(self, name: str, node: str = "") -> Explanation:
        """Explain the state of a resource or node or, with `node`, why a resource does or does not run there."""
        from hashell.operations.explanations import explain_state

        if self._begin().is_status_hidden():
            raise deny(f"cannot explain {name}: ACLs hide the cluster's status", "allow reading /cib/status")
        names = [name, node] if node else [name]
        try:
            explanation = explain_state(self._caller, names)
        except HashellError as error:
            if isinstance(error.diagnostics[0], ChangeImpossible):
                cib = self._caller.cib()  # report an unknown name with the same reason as the other methods
                cib.resource(name)
                if node:
                    cib.node(node)
            raise
        return convert_explanation(explanation, self._caller.take_messages())

    def events(self, *, timeout: float | None = None) -> Iterator[Event]:
        """Iterate over cluster events as they occur, for `timeout` seconds or by default indefinitely.

        Events are derived by comparing states, so a state that comes and goes between two iterations is not reported.
        """
        return follow_events(self._begin(), timeout)

    def has_acls(self) -> bool:
        """Return whether the cluster enforces ACLs."""
        options = self._begin().cib().root.find("configuration/crm_config")
        return options is None or acl.is_enabled(options)

    def configuration(self) -> Configuration:
        """Return the configuration as crm text with secrets masked, for display or as input to `edit`."""
        config = Workspace(self._begin().connection, self._caller).config
        text = render_editable(config)
        return Configuration(text, str(Revision.of(text, config.root)))

    def plan(self, text: Text, *, prune: bool = False, secrets: FilePath | None = None, force: bool = False) -> Plan:
        """Preview the changes and cluster actions that applying crm configuration text would cause (a dry run)."""
        return propose(self._begin(), _build_request(text, prune, secrets, force)).plan

    def apply(
        self,
        text: Text,
        *,
        prune: bool = False,
        secrets: FilePath | None = None,
        force: bool = False,
        allow: Collection[str] = (),
        expect: str = "",
        wait: float | None = 0,
        accept_risks: Collection[str] = (),
    ) -> Result:
        """Create or update the configuration objects that a crm text defines.

        Settings that operators and agents made at run time, such as target-role, are kept unless the text sets them.
        Records about which replica has the current data are always kept.
        With `prune`, objects that the text omits are deleted. Running resources are stopped before their deletion, so
        the call may block even without `wait`.

        `secrets` is a directory that holds the value of each secret (`lrm://`) parameter in a file named
        RESOURCE/PARAMETER. `force` accepts validation errors, and warnings that require a review. `allow` lists the
        kinds of disruption (see DISRUPTIONS) that the change may cause, such as "restart". Any other raises Refused.
        """
        return self._converge("apply", _build_request(text, prune, secrets, force), allow, expect, wait, accept_risks)

    def plan_edit(self, text: str, revision: str) -> Plan:
        """Preview the changes and cluster actions that replacing the configuration with edited text would cause."""
        return propose(self._begin(), TextRequest({"": _require_string(text)}, revision)).plan

    def edit(
        self,
        text: str,
        revision: str,
        *,
        allow: Collection[str] = (),
        expect: str = "",
        wait: float | None = 0,
        accept_risks: Collection[str] = (),
    ) -> Result:
        """Replace the configuration with an edited copy of the text that `configuration()` returned.

        Pass the `revision` that came with that text. The edit is refused if the cluster's configuration has changed
        since then. Objects that were removed from the text are deleted. Secrets that are still masked in the text keep
        their values.
        """
        return self._converge(
            "edit", TextRequest({"": _require_string(text)}, revision), allow, expect, wait, accept_risks
        )

    def _converge(
        self,
        purpose: str,
        request: TextRequest,
        allow: Collection[str],
        expect: str,
        wait: float | None,
        accept_risks: Collection[str],
    ) -> Result:
        with self._caller.changing(purpose, accept_risks):
            converge(self._caller, request, [allow] if isinstance(allow, str) else allow, expect, wait)
        return self._caller.build_result()

    def plan_action(self, action: str, target: str, node: str = "") -> Plan:
        """Predict the effects of an action, such as "stop" or "standby", on a resource or node."""
        return ActionRequest(self._begin(), action, target, node).plan()

    def run_action(
        self,
        action: str,
        target: str,
        node: str = "",
        *,
        expect: str = "",
        wait: float | None = 0,
        confirm: str = "",
        accept_risks: Collection[str] = (),
    ) -> Result:
        """Run one of the `ACTIONS` by name. For "fence" and "confirm", `confirm` must repeat the node's name."""
        with self._caller.changing(f"{action} {target}".strip(), accept_risks):
            ActionRequest(self._caller, action, target, node).run(expect, wait, confirm)
        return self._caller.build_result()

    def start(
        self, resource: str, *, expect: str = "", wait: float | None = 0, accept_risks: Collection[str] = ()
    ) -> Result:
        """Start a resource, or all resources with a tag. Members that were stopped individually stay stopped."""
        return self.run_action("start", resource, expect=expect, wait=wait, accept_risks=accept_risks)

    def stop(
        self, resource: str, *, expect: str = "", wait: float | None = 0, accept_risks: Collection[str] = ()
    ) -> Result:
        """Stop a resource, or all resources with a tag."""
        return self.run_action("stop", resource, expect=expect, wait=wait, accept_risks=accept_risks)

    def move(
        self,
        resource: str,
        node: str = "",
        *,
        expect: str = "",
        wait: float | None = 0,
        accept_risks: Collection[str] = (),
    ) -> Result:
        """Move a resource, or its promoted role, to `node`. Without `node`, move it to any other node.

        The move adds a location constraint. With `wait`, that constraint is removed after the move, unless the resource
        would then move back. Without `wait`, the constraint stays until `clear` is called.
        """
        return self.run_action("move", resource, node, expect=expect, wait=wait, accept_risks=accept_risks)

    def clear(
        self,
        resource: str,
        node: str = "",
        *,
        expect: str = "",
        wait: float | None = 0,
        accept_risks: Collection[str] = (),
    ) -> Result:
        """Remove a resource's move and ban constraints."""
        return self.run_action("clear", resource, node, expect=expect, wait=wait, accept_risks=accept_risks)

    def cleanup(
        self,
        resource: str = "",
        node: str = "",
        *,
        expect: str = "",
        wait: float | None = 0,
        accept_risks: Collection[str] = (),
    ) -> Result:
        """Clear failures, by default of all resources on all nodes."""
        return self.run_action("cleanup", resource, node, expect=expect, wait=wait, accept_risks=accept_risks)

    def standby(
        self, node: str, *, expect: str = "", wait: float | None = 0, accept_risks: Collection[str] = ()
    ) -> Result:
        """Move all resources off a node."""
        return self.run_action("standby", node, expect=expect, wait=wait, accept_risks=accept_risks)

    def online(
        self, node: str, *, expect: str = "", wait: float | None = 0, accept_risks: Collection[str] = ()
    ) -> Result:
        """End a node's standby."""
        return self.run_action("online", node, expect=expect, wait=wait, accept_risks=accept_risks)


def _build_request(text: Text, prune: bool, secrets: FilePath | None, force: bool) -> TextRequest:
    directory = None if secrets is None else Path(os.path.expanduser(secrets))
    given = text if isinstance(text, Mapping) else {"": text}
    files = {name: _require_string(content) for name, content in given.items()}
    return TextRequest(files, prune=prune, secrets=directory, force=force)


def _require_string(text: object) -> str:
    """Return configuration text unchanged, or raise HashellError if it is not a string."""
    if not isinstance(text, str):
        raise failed(
            f"the configuration text must be a string, not {type(text).__name__}",
            "to use a file, pass its content: Path(name).read_text()",
            reason="invalid-value",
        )
    return text


def follow_events(context: Context, timeout: float | None) -> Iterator[Event]:
    """Return an iterator over the cluster's events from now until the timeout.

    The initial state is read immediately, not at the first iteration. The call and the iterator may raise HashellError.
    """
    if context.is_file:
        raise HashellError(NeedsLiveCluster(what="following events"))
    deadline = math.inf if timeout is None else time.monotonic() + timeout
    reader, changed = Reader(), threading.Event()
    context.cluster().on_change(changed.set)

    def read() -> Snapshot:
        changed.clear()
        context.run(context.cluster().alive())
        return reader.read(context.cib().root, DaemonState(context.run(context.cluster().fencing_history())))

    def follow(old: Snapshot) -> Iterator[Event]:
        while context.connection.opened is not None:
            left = deadline - time.monotonic()
            changed.wait(min(left, _POLL_SECONDS))
            new = read()
            yield from map(convert_event, events_between(old.board, new.board, new.when, new.cib))
            if left <= 0:
                return
            old = new

    return follow(read())
