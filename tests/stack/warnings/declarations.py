"""Where each warning and error of the daemons is shown while its cause lasts, or why it is only logged.

A call that attaches a `Fault` declares itself and is not listed. Every other call needs an entry under its module. The
key is a part of the message or, if the message has no fixed text, the function as "in NAME()".
"""

from __future__ import annotations

from dataclasses import dataclass

from hashell.model.faults import FaultId


@dataclass(frozen=True)
class Status:
    """A problem of `status`, named by the function in `hashell.status.dashboard` that creates it."""

    function: str


@dataclass(frozen=True)
class Health:
    """A check of `cluster health`."""

    id: str


@dataclass(frozen=True)
class LogOnly:
    """A message that is not shown."""

    reason: str


@dataclass(frozen=True)
class Gap(LogOnly):
    """A failure that can last and is not shown. docs/reference/limitations.md lists these."""


OFFLINE = Status("problem_detection._offline_problem")
ABSENT = Status("missing_nodes.explain_absences")
CANNOT_JOIN = Status("problem_detection._cannot_join_problem")
UNCLEAN = Status("fencing_problems.report_pending_fencing")
FAILED = Status("failure_messages.group_failure_problems")
NOT_RUNNING = Status("problem_detection._not_running_problems")
UNRESPONSIVE = Status("problem_detection._unresponsive_daemon_problems")
STORAGE = Status("storage_problems.list_storage_problems")
WAIT = Status("dc_waits.wait_problems")
START_ALONE = Status("start_alone.list_start_alone_problems")
PENDING, DEVICES, REPLICATION = Health("pending-node"), Health("fence-devices"), Health("replication")
# A daemon exits after these, and the supervisor reports the one that keeps exiting.
EXITS = FaultId.RESTARTS

ANSWERED = LogOnly("concerns one request, whose client gets the error")
BAD_CLIENT = LogOnly("concerns one misbehaving or departed client; the others are served")
BAD_MESSAGE = LogOnly("one malformed, unknown or outdated message is ignored, and the daemon's state is unchanged")
REPAIRED = LogOnly("reports something that the daemon has already dealt with")
RECONNECTS = LogOnly("follows the exit of another daemon, which is reported itself; this one reconnects or restarts")
FALLBACK = LogOnly("only an optimization is lost: the normal, slower path gives the same result")
STOPPING = LogOnly("the node is stopping, so it can show nothing; its peers show it as offline or unclean")
STALL = LogOnly("a pause that is over; `corosync status` shows the stalls")
PRIORITY = LogOnly("normal in containers and without root; the stalls that it may cause are reported")
DETAIL = LogOnly("output of an agent; if the action failed, that failure is shown")

DECLARATIONS: dict[str, dict[str, Status | Health | FaultId | LogOnly]] = {
    "ra/orphans.py": {
        "cannot record an agent's process id": LogOnly("matters only if the daemon crashes during that one action"),
        "killed %d agent processes": REPAIRED,
    },
    "ra/systemd_shutdown_order.py": {
        "cannot update the systemd drop-in": Gap("is tried once per start, so the daemon never learns of a repair"),
        "cannot order the system shutdown": Gap("is tried once per start of the executor"),
        "cannot reload systemd": Gap("any later reload repairs it, which the daemon does not notice"),
    },
    "ra/virtual_ip/actions.py": {"cannot remove %s from": FAILED},
    "attrd/daemon.py": {"from this node's previous run": LogOnly("the values are deleted again when the node joins")},
    "attrd/state_machine.py": {
        "refused an": ANSWERED,
        "in an attribute batch": BAD_CLIENT,
        "neither a name nor a pattern": BAD_CLIENT,
        "ignored an attrd message": BAD_MESSAGE,
        "ignored an attribute update from a peer": BAD_MESSAGE,
        "cannot change the dampening": BAD_CLIENT,
        "ACLs deny it": LogOnly("one user's update is refused, as the ACLs intend"),
    },
    "background_tasks.py": {"in _ended()": LogOnly("ends one task; if that is vital, the daemon exits and restarts")},
    "cib/daemon.py": {"refused an XPath expression": ANSWERED},
    "cib/disk_writer.py": {"in report()": STORAGE},
    "cib/durability.py": {"in effect but may be lost": ANSWERED},
    "cib/pacemaker_resyncs.py": {"cannot synchronize the CIB": REPLICATION},
    "cib/state_machine.py": {
        "from unknown client": BAD_CLIENT,
        "refused ": ANSWERED,
        "ignored a CIB message": BAD_MESSAGE,
        "{text}: {why}": ANSWERED,
        "digest mismatch": REPLICATION,
        "no peer acknowledged": STOPPING,
    },
    "cib/xpath_limits.py": {"cannot fork": ANSWERED},
    "crmd/compat/inherited_resources.py": {"continuing the shutdown": STOPPING},
    "crmd/connections/attributes.py": {"cannot be reached": RECONNECTS, "has not answered": EXITS},
    "crmd/connections/cib.py": {"not sent": RECONNECTS},
    "crmd/connections/fencer.py": {"cannot fence": UNCLEAN, "no result for the fencing": UNCLEAN},
    "crmd/connections/lease.py": {"cannot block this node's": STOPPING, "cannot read the fencing lease": FALLBACK},
    "crmd/controller.py": {"controller paused": REPAIRED, "lost the connection": RECONNECTS},
    "crmd/daemon.py": {
        "ignoring PCMK_node_action_limit": LogOnly("the cluster option node-action-limit applies instead"),
        "lost the connection": RECONNECTS,
        "permission denied": BAD_CLIENT,
        "cannot communicate with a local": PENDING,
    },
    "crmd/election.py": {"was lost unexpectedly": UNCLEAN},
    "crmd/executor/node_executor.py": {
        "the request names no": BAD_MESSAGE,
        "result of {done.key}": FAILED,
        "could not be removed": ANSWERED,
    },
    "crmd/failover/late_planner.py": {"cannot compute a failover plan": FALLBACK},
    "crmd/failover/lease_recovery.py": {"cannot determine which resources": Status("problem_detection._lease")},
    "crmd/failover/planner.py": {"cannot precompute a failover plan": FALLBACK},
    "crmd/fencing/requests.py": {
        "failed (attempt": UNCLEAN,
        "this node was fenced": STOPPING,
        "not in this cluster's configuration": LogOnly("a user fenced a host outside the cluster, successfully"),
    },
    "crmd/join/client.py": {"cannot join": PENDING},
    "crmd/join/dc_side.py": {
        "may not join": PENDING,
        "could not be synchronised": PENDING,
        "completing the join anyway": REPLICATION,
        "ignored join confirmation": PENDING,
        "could not be stored": PENDING,
    },
    "crmd/messages.py": {
        "ignored ": BAD_MESSAGE,
        "also claims to be the DC": LogOnly("normal when partitions merge; an election follows"),
        "membership was not confirmed": WAIT,
    },
    "crmd/remote/connection.py": {
        "has a new address": REPAIRED,
        "cannot connect to remote node": FAILED,
        "lost the connection": FAILED,
    },
    "crmd/remote/executor.py": {"the remote node is not connected": FAILED},
    "crmd/remote/manager.py": {"probing its resources again": REPAIRED},
    "crmd/scheduler_client/passes.py": {
        "clearing the shutdown attribute": REPAIRED,
        "is active on several": Status("failure_messages.describe_duplicate"),
    },
    "crmd/state_machine.py": {"exiting after an error": EXITS, "exiting while resources": PENDING},
    "crmd/transition/engine.py": {"actions that cannot start": NOT_RUNNING, "timed out waiting": FAILED},
    "crmd/transition/replica_keeper.py": {"is not current": Status("failure_messages.describe_duplicate")},
    "daemon_base.py": {"lost the connection": RECONNECTS},
    "election/state_machine.py": {"ignored ": BAD_MESSAGE, "election timed out": REPAIRED},
    "fencing_lease/interface_watcher.py": {
        "cannot unblock": Health("lease"),
        "cannot read netlink": LogOnly("the watcher reads all interfaces again instead"),
        "restoring them": REPAIRED,
    },
    "fencing_lease/lease_guard.py": {
        "cannot record virtual IP": Gap("is tried once per start, and matters only if the lease is enabled later")
    },
    "hashelld.py": {
        "hashelld stopped": OFFLINE,
        "cannot create": LogOnly("concerns only Checkmk, which reports missing data"),
    },
    "lrmd/daemon.py": {"in main()": EXITS},
    "lrmd/executor_base.py": {"dropped an executor request": BAD_CLIENT, "cannot get the metadata": ANSWERED},
    "lrmd/fence_resources.py": {"connection to the fencer lost": RECONNECTS},
    "lrmd/fenced_peers.py": {"keeps its replication link": LogOnly("the service's own timeout ends the link")},
    "lrmd/replica_watch.py": {
        "cannot compare the standbys": Status("replicas._check_standby"),
        "is not current": Status("replicas._check_finding"),
    },
    "lrmd/running_agents.py": {"internal error in the executor": FAILED, "in _log_output()": DETAIL},
    "lrmd/state_machine.py": {
        "from unknown client": BAD_CLIENT,
        "has taken over the connection": ANSWERED,
        "unknown operation": ANSWERED,
        "cannot register a resource": ANSWERED,
        "cannot run an alert agent": FaultId.ALERT,
        "alert {op.resource} failed": FaultId.ALERT,
    },
    "lrmd/tool_activation.py": {"agent tool server": FALLBACK},
    "membership/cfg/service.py": {"Killed by node": OFFLINE},
    "membership/cmap/store.py": {"Received config version": ABSENT},
    "membership/cpg/state_machine.py": {"we will not deliver": BAD_MESSAGE},
    "membership/daemon.py": {"in load()": LogOnly("a remark on a corosync.conf that was accepted")},
    "membership/ipc/service_base.py": {"in _message()": ANSWERED},
    "membership/lease_service.py": {"stays blocked": Health("lease")},
    "membership/realtime.py": {"Could not set": PRIORITY, "dropping real-time priority": REPAIRED},
    "membership/ring_host.py": {
        "cannot store the ring state": ABSENT,
        "did not run for": STALL,
        "was ignored": ABSENT,  # if the sender is a configured node; `corosync status` counts all rejected packets
    },
    "membership/state_machine.py": {"malformed Totem message": BAD_MESSAGE, "discarded unknown message": BAD_MESSAGE},
    "membership/witness.py": {"the CIB's term": ABSENT},
    "membership/survivor.py": {"the survivor record": START_ALONE},
    "membership/survivor_service.py": {"to start alone": Status("problem_detection._without_quorum")},
    "membership/token_tuner.py": {"wrongly declared lost": REPAIRED, "cannot save": Health("storage")},
    "membership/totem/ordering.py": {"ignored a Totem token": BAD_MESSAGE, "FAILED TO RECEIVE": CANNOT_JOIN},
    "membership/totem/state_machine.py": {"forming a new membership": Status("problem_detection._root_causes")},
    "membership/transport/knet/state_machine.py": {
        "dropped a knet packet": Gap("needs a path MTU far below the minimum of IP"),
        "pmtud: no packet": Gap("the link still answers heartbeats, so it counts as up"),
        "has no active links": OFFLINE,
    },
    "membership/transport/knet/transport.py": {"stays down until": Health("links")},
    "membership/transport/sockets.py": {"cannot send to": Health("links")},
    "membership/votequorum/state_machine.py": {
        "lost contact with quorum device": Gap("a hung or external quorum device daemon reports nothing itself"),
        "votes is implausible": BAD_MESSAGE,
        "last_man_standing is disabled": LogOnly("an option that cannot apply is ignored, which is the safe choice"),
    },
    "process_setup.py": {
        "in the finalizer": LogOnly("concerns an object that is no longer in use"),
        "'%s'": LogOnly("asyncio reports an abandoned connection, or an accept that it retries"),
        "internal error, exiting": EXITS,
        "the daemon stopped": EXITS,
    },
    "qdevice/daemon.py": {"cannot unregister": STOPPING, "cannot send the quorum device's vote": EXITS},
    "remoted/daemon.py": {
        "no suitable watchdog": OFFLINE,
        "cannot store the cluster's CIB schemas": Gap("a remote node has no supervisor to report to"),
        "in main()": OFFLINE,
    },
    "schedulerd/daemon.py": {
        "the request contains no CIB": BAD_CLIENT,
        "note.text()": Health("configuration"),  # remarks on nodes and resources repeat what `status` shows
        "the scheduler failed;": FaultId.RECURRING,  # reported by the controller, which gets no graph
        "on a background request": FALLBACK,
    },
    "stonithd/coordinator.py": {"by {host} failed": DEVICES},
    "stonithd/daemon.py": {
        "cannot determine whether resources": STOPPING,
        "cannot save the unfinished reboots": LogOnly("only a restart of the fencer would lose them"),
        "cannot save the nodes' watchdog timeouts": LogOnly("a stop that needs the record reports its wait"),
        "lost the connection": RECONNECTS,
        "could not be run": DEVICES,
        "resetting it now": STOPPING,
        "in _fetch()": DEVICES,
    },
    "stonithd/device_queues.py": {"failed{outlook}": DEVICES},
    "stonithd/device_registry.py": {"cannot list its targets": DEVICES},
    "stonithd/execution.py": {"stderr of fence device": DETAIL, "trying fence device": DEVICES},
    "stonithd/operations.py": {"the fencer is not connected": UNCLEAN, "in _finish()": UNCLEAN},
    "stonithd/secret_sync.py": {"cannot synchronize": Health("secrets")},
    "stonithd/state_machine.py": {
        "from unknown client": BAD_CLIENT,
        "refusal.reason": ANSWERED,
        "ignored a fencer message": BAD_MESSAGE,
        "ignored a fencing query": BAD_MESSAGE,
        "refused the request": BAD_MESSAGE,
    },
    "stonithd/watchdog_fencing.py": {"cannot self-fence": UNCLEAN},
    "supervisor/node_process.py": {
        "could not be started": EXITS,
        "cannot be imported": OFFLINE,
        "in _run_reporting_errors()": ABSENT,
    },
    "supervisor/pacemakerd.py": {"cannot send a message": LogOnly("the supervisor is gone, which ends all daemons")},
    "supervisor/panic.py": {"panic": UNCLEAN},
    "supervisor/state_machine.py": {
        "needed to stop cluster services": STOPPING,
        "keeps exiting": OFFLINE,
        "the membership daemon exited": EXITS,
        "did not stop in time": STOPPING,
        "is not responding": UNRESPONSIVE,
        "stopping without a controller": STOPPING,
        "this host will be reset": STOPPING,
    },
    "tickle/daemon.py": {
        "cannot abort the connections": LogOnly("concerns one move; the sockets stay until their server closes them"),
        "ignored a connection list": BAD_MESSAGE,
    },
    "tickle/sender.py": {
        "cannot send TCP tickles": LogOnly("concerns one move, whose clients wait for their timeouts")
    },
    "tickle/state_machine.py": {"further clients are not released": LogOnly("a documented limit; the service works")},
    "watchdog/device.py": {"it will reset this host": STOPPING, "nowayout": REPAIRED},
    "wire/cib/client.py": {"cannot reload the CIB:": RECONNECTS},
    "wire/cib/permissions.py": {"denying the request": ANSWERED},
    "wire/corosync/ipc_clients.py": {"unreadable IPC event": BAD_MESSAGE},
    "wire/ipc/client.py": {"'%s: %s'": RECONNECTS, "dropped a received": BAD_MESSAGE, "unsent IPC": UNRESPONSIVE},
    "wire/ipc/listener.py": {"refusing clients": ANSWERED, "refused an IPC client": BAD_CLIENT},
    "wire/ipc/server.py": {
        "dropped an IPC request": BAD_CLIENT,
        "in warn()": BAD_CLIENT,
        "unexpected data": BAD_CLIENT,
    },
    "wire/ipc/server_transports.py": {"from unexpected uid": BAD_CLIENT},
    "wire/pacemaker/client.py": {"unreadable IPC event": BAD_MESSAGE},
    "wire/pacemaker/ipc_server.py": {
        "disconnected the client": BAD_CLIENT,
        "request denied": ANSWERED,
        "refused an unreadable": ANSWERED,
    },
    "wire/peers/cpg_connection.py": {
        "still waiting for the membership daemon": OFFLINE,
        "the recipient's node name": BAD_CLIENT,
        "dropped a CPG message": BAD_MESSAGE,
        "ignoring that name": REPAIRED,
        "has left the process group": PENDING,
    },
    "wire/remote/connection.py": {"cannot parse": BAD_MESSAGE, "rejected the Pacemaker Remote connection": FAILED},
}
