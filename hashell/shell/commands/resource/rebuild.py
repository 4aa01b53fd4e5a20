"""Handlers of `resource guard` and `resource rebuild`, for PostgreSQL."""

from __future__ import annotations

import os
import shlex
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial

from hashell.client.diagnostics import failed
from hashell.client.host import chosen_hosts, last_line, read_local_node_name
from hashell.client.on_disk_cib_reader import read_member_cib
from hashell.client.sources import LiveSource
from hashell.deploy.host_setup.system import run_hashell_on
from hashell.deploy.polling import attempts
from hashell.grammar.editable_cib import Cib
from hashell.model.data_records import find_electing
from hashell.model.hazards import Hazard
from hashell.model.replica_list import PREFIX, read_lists, split_nodes
from hashell.model.values.ids import base_name
from hashell.model.workloads.holds import is_held, needs_probe
from hashell.operations.actions import Action
from hashell.operations.commit import commit_edit
from hashell.operations.server_orders import rebuild_standby
from hashell.settings import NodeSettings
from hashell.shell.command_options import Arguments
from hashell.shell.commands.actions import run_actions
from hashell.shell.session import Session
from hashell.status.dashboard.board import FailureView, failure_text
from hashell.status.dashboard.board_builder import build_board
from hashell.workloads.paf.guard import guard_instance, release_beside_primary, release_for_promotion, start_watcher
from hashell.workloads.paf.instance import Instance, find_instances
from hashell.workloads.paf.rebuild import Rebuild

_PROBE_SECONDS, _STREAMING_SECONDS, _POLL_SECONDS = 120.0, 300.0, 0.5
_WATCH_SECONDS = 2.0
#: The pause after a standby has failed to recover.
_RETRY_SECONDS = 30.0
#: The limit for a rebuild over SSH, which itself detects a lost host.
_REMOTE_SECONDS = 7 * 24 * 3600.0


def guard(session: Session, words: Arguments) -> None:
    """Prepare the crashed instances of the PAF resources in this node's saved CIB for the start of the cluster."""
    settings = NodeSettings()
    path = settings.cib_dir / "cib.xml"
    with _managing_files("check PostgreSQL"):
        cib = read_member_cib(LiveSource(settings))
        if cib is None and path.exists() and settings.corosync_conf.exists():
            message = f"cannot check PostgreSQL: {path} is not a CIB"
            raise failed(message, "copy that file and cib.xml.sig from another node", reason="invalid-file")
        if cib is None:
            return
        node = read_local_node_name(settings)
        instances = find_instances(cib, node)
        if words.has("--watch"):
            while [each for each in instances if _review_hold(session, each, node)]:
                time.sleep(_WATCH_SECONDS)
            return
        tracked = read_lists(cib) if os.path.isdir("/run/systemd/system") else {}
        for instance in instances:
            guard_instance(session.tell, instance, may_hold=instance.id in tracked)
        if any(instance.is_held() for instance in instances):
            start_watcher()


def _review_hold(session: Session, instance: Instance, node: str) -> bool:
    """Take the next step towards the end of an instance's hold, and return whether another may follow."""
    cib = session.cib()
    if not is_held(cib.root, instance.id, node):
        return instance.is_held()  # an earlier release could be followed by the result of a probe in progress
    if not instance.is_held():
        run_actions(session, Action("refresh", instance.id, node))
    elif instance.is_running():
        pass  # an administrator has started it
    elif needs_probe(cib.root, instance.id, node):
        _probe_hold(session, instance, node)
    elif not instance.check_primary(instance.read_conninfo()):
        if not release_beside_primary(session.tell, instance):
            time.sleep(_RETRY_SECONDS)
    # A quorum is reported before the CIBs are merged, and this node's own may be outdated.
    elif _is_to_be_promoted(session.cib(), instance, node) and session.connection.run(session.cluster().wait_idle(30)):
        with session.accepting([Hazard.OUTDATED_REPLICA]):  # it only removes other nodes from the list
            commit_edit(session, partial(_claim_promotion, instance=instance, node=node))
        cib = session.cib()
        if _is_to_be_promoted(cib, instance, node) and read_lists(cib.root)[instance.id] == node:
            release_for_promotion(session.tell, instance)
    return True


def _probe_hold(session: Session, instance: Instance, node: str) -> None:
    """Have a probe ban a held instance, because a stop during its recovery would fail.

    The refresh waits for any stop in progress. It hides the hold until the probe, which must not free a promotion.
    """
    if not session.connection.run(session.cluster().wait_idle(30)):
        return
    if not instance.check_primary(instance.read_conninfo()) or _is_to_be_promoted(session.cib(), instance, node):
        run_actions(session, Action("refresh", instance.id, node))


def _is_to_be_promoted(cib: Cib, instance: Instance, node: str) -> bool:
    """Return whether a held instance is the last primary or the only current replica, in a cluster with quorum.

    Another node's promotion would have removed it from the list.
    """
    listed = split_nodes(read_lists(cib.root).get(instance.id, ""))
    if listed != [node] and not (node in listed and instance.was_primary()):
        return False
    board = build_board(cib.root)
    has_primary = any(base_name(view.id) == instance.id and view.role == "Promoted" for view in board.resources)
    return board.have_quorum and not has_primary and all(each.state != "pending" for each in board.nodes)


def _claim_promotion(cib: Cib, instance: Instance, node: str) -> None:
    """Make the last primary the only current replica, so that no other is promoted while it recovers."""
    if _is_to_be_promoted(cib, instance, node):
        for pair in cib.root.iterfind(f"configuration/crm_config/*/nvpair[@name='{PREFIX}{instance.id}']"):
            pair.set("value", node)


def rebuild(session: Session, words: list[str]) -> None:
    """Rebuild an instance as a standby, on this node or over SSH."""
    cib = session.cib()
    ids = [each.get("id") for each in cib.resource(words[0]).iter("primitive")]
    source = session.cluster().source
    here = read_local_node_name(source.settings if isinstance(source, LiveSource) else None)
    node = cib.node(words[1] if words[1:] else here).get("uname", "")
    if find_electing(cib.query, words[0]):
        rebuild_standby(session, words[0], node)
        return
    instance = next((each for each in find_instances(cib.root, node) if each.id in ids), None)
    if instance is None:
        message = f"cannot rebuild {words[0]}: only ocf:hashell:postgresql and ocf:heartbeat:pgsqlms are supported"
        raise failed(message, "restore its data by hand, then run `resource cleanup`", reason="unsupported-feature")
    _require_rebuildable(session, instance.id, node)
    if not isinstance(source, LiveSource):
        message = f"cannot rebuild {instance.id} with a CIB file"
        raise failed(message, "unset CIB_file, or run `cib use live`", reason="live-cluster-required")
    if node != here:
        _rebuild_remotely(session, instance.id, node)
        return
    with _managing_files(f"rebuild {instance.id}"):
        with Rebuild.open(session.tell, instance, source.settings.state_dir) as steps:
            steps.check()
            _disable(session, instance, node)
            steps.replace_data()
            run_actions(session, Action("refresh", instance.id, node))
            steps.finish()
        _wait_for_streaming(session, instance, node)


@contextmanager
def _managing_files(action: str) -> Iterator[None]:
    """Require root, and convert the errors of files and programs to HashellError."""
    if os.geteuid():
        raise failed(f"cannot {action}: permission denied", "run as root", reason="permission-denied")
    try:
        yield
    except (OSError, ValueError, subprocess.TimeoutExpired) as error:
        cause = f"{error.filename}: {error.strerror}" if isinstance(error, OSError) and error.filename else error
        hint = "check the resource's parameters and the volumes, then repeat the command"
        raise failed(f"cannot {action}: {cause}", hint, reason="program-failed") from None


def _require_rebuildable(session: Session, name: str, node: str) -> None:
    """Raise HashellError unless the instance is stopped on an online node, and promoted on another."""
    board = session.board()
    views = [view for view in board.resources if base_name(view.id) == name]
    own = next((view for view in views if node in view.nodes), None)
    state = next((each.state for each in board.nodes if each.name == node), "offline")
    prefix, why = f"cannot rebuild {name} on {node}", f"`why {name}` shows the reason"
    if state not in ("online", "standby", "maintenance"):
        hint = f"on {node}, run `resource guard` and then `cluster start`"
        raise failed(f"{prefix}: the node is not online", hint, reason="node-not-online")
    if own is not None and own.role == "Promoted":
        raise failed(f"{prefix}: it is the primary", "name the node that `status` reports", reason="resource-running")
    if own is not None:
        hint = f"to rebuild it anyway, first run `node standby {node}`"
        raise failed(f"{prefix}: it is running", hint, reason="resource-running")
    if not board.have_quorum or not any(view.role == "Promoted" and view.serves for view in views):
        raise failed(f"{prefix}: no other node runs a primary", why, reason="resource-not-running")
    if state == "maintenance" or board.maintenance or not all(view.managed for view in views):
        raise failed(f"{prefix}: the cluster does not manage it", why, reason="resource-unmanaged")


def _rebuild_remotely(session: Session, name: str, node: str) -> None:
    (host,) = chosen_hosts(session.environ(), [node])
    session.note(f"rebuilding {name} on {node}, where it may continue if you interrupt this command")
    result = run_hashell_on(host, shlex.join(("resource", "rebuild", name, node)), _REMOTE_SECONDS)
    for line in result.stdout.decode(errors="replace").splitlines():
        session.note(line.removeprefix("note: "))
    if result.returncode:
        raise failed(f"{node}: {last_line(result.stderr)}", reason="failed-on-nodes")
    session.connection.count_change()


def _list_failures(session: Session, name: str, node: str) -> list[FailureView]:
    return [each for each in session.board().failures if (base_name(each.resource), each.node) == (name, node)]


def _disable(session: Session, instance: Instance, node: str) -> None:
    """Have a probe ban the instance from the node, because a start on an incomplete backup would end in fencing."""
    instance.disable()
    instance.release()
    if not any(each.agent_unavailable for each in _list_failures(session, instance.id, node)):
        run_actions(session, Action("refresh", instance.id, node))
    for _ in attempts(_PROBE_SECONDS, _POLL_SECONDS):
        if any(each.agent_unavailable for each in _list_failures(session, instance.id, node)):
            return
    message = f"the cluster has not probed {instance.id} on {node} within {_PROBE_SECONDS:.0f} s"
    raise failed(message, "`status` shows what it waits for; then repeat the command", reason="timed-out")


def _wait_for_streaming(session: Session, instance: Instance, node: str) -> None:
    """Wait until the cluster has started the standby and it receives WAL. Raises HashellError."""
    name = instance.id
    if any(each.name == node and each.standby for each in session.board().nodes):
        session.note(f"{name} is rebuilt on {node}; `node online {node}` starts it")
        return
    cause = f"it is not streaming after {_STREAMING_SECONDS:.0f} s"
    for _ in attempts(_STREAMING_SECONDS, _POLL_SECONDS):
        # The probe that failed on the old data may still be recorded.
        if failures := [each for each in _list_failures(session, name, node) if not each.agent_unavailable]:
            cause = failure_text(failures[0].operation, name, node, failures[0].result, failures[0].reason)
            break
        views = session.board().resources
        is_started = any(base_name(view.id) == name and view.serves and node in view.nodes for view in views)
        if is_started and instance.is_streaming():
            session.note(f"{name} is a streaming standby on {node}")
            return
    hint = f"see `why {name} {node}` and PostgreSQL's log"
    raise failed(f"{name} is rebuilt on {node}, but {cause}", hint, reason="state-not-reached")
