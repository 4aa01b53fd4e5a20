"""The access table: the permission required for each request of each daemon. `verdicts.py` evaluates it."""

from __future__ import annotations

from typing import Final

from hashell.stack.wire.access.verdicts import Line, Who

MEMBERS, RULES, ADMITTED, CLUSTER, DAEMONS = Who.MEMBERS, Who.RULES, Who.ADMITTED, Who.CLUSTER, Who.DAEMONS
_RIGHTS = "a daemon must not let a user bypass ACLs"
_PEERS = "only peer daemons send it"
_ROOTS = "it is equivalent to root access"
_RING = "members of haclient have read-only access to the membership layer"

_CIB = (
    Line("register", MEMBERS, "identifies the client"),
    Line(
        "cib_notify", MEMBERS, "subscribes to changes; users without full read access only learn that a change occurred"
    ),
    Line("cib_query", MEMBERS, "reads the CIB, filtered by ACLs"),
    Line("ping", MEMBERS, "reads the digest of the CIB"),
    Line("noop", MEMBERS, "nothing"),
    Line("cib_schemas", MEMBERS, "reads the schemas"),
    Line("cib_ismaster", MEMBERS, "asks whether this is the DC's CIB manager"),
    Line("cib_create", RULES, "creates a CIB element"),
    Line("cib_modify", RULES, "modifies a CIB element"),
    Line("cib_delete", RULES, "deletes a CIB element"),
    Line("cib_bump", RULES, "increments the CIB version"),
    Line("cib_delete_alt", RULES, "is always refused"),
    Line("cib_apply_diff", RULES, "applies a patch"),
    Line("cib_replace", RULES, "replaces a section or the whole CIB"),
    Line("cib_erase", RULES, "empties the CIB"),
    Line("cib_upgrade", RULES, "upgrades to the newest schema"),
    Line("cib_commit_transact", RULES, "applies several changes atomically"),
    Line("cib_sync", RULES, "copies one node's CIB to all nodes", MEMBERS, _RIGHTS),
    Line("cib_sync_one", RULES, "copies one node's CIB to another node", MEMBERS, _RIGHTS),
    Line("cib_master", CLUSTER, "makes this CIB manager the primary", MEMBERS, "only the DC does it"),
    Line("cib_slave", CLUSTER, "makes this CIB manager a secondary", MEMBERS, "only the DC does it"),
    Line("cib_shutdown_req", DAEMONS, "announces a CIB manager's shutdown", MEMBERS, _PEERS),
)

_CONTROLLER = (
    Line("hello", MEMBERS, "identifies the client"),
    Line("noop", MEMBERS, "nothing"),
    Line("ping", MEMBERS, "asks a controller, or the DC, for its state"),
    Line("node-info", MEMBERS, "asks for a node's name, id and state"),
    Line("list-nodes", MEMBERS, "asks for all nodes"),
    Line("rm_node_cache", RULES, "removes a node from the peer cache", MEMBERS, _RIGHTS),
    Line("lrm_delete", RULES, "clears the history of a resource on a node", RULES),
    Line("lrm_fail", RULES, "reports a failure of a resource", MEMBERS, _RIGHTS),
    Line("probe_again", RULES, "clears the history and probes all resources again", MEMBERS, _RIGHTS),
    Line("lrm_invoke", CLUSTER, "runs any agent with any parameters", MEMBERS, _ROOTS),
    Line("clear_failcount", CLUSTER, "removes a fail count for a transition", MEMBERS, "only the DC does it"),
    Line("response", DAEMONS, "answers a controller, or a client of one", MEMBERS, _PEERS),
    *(
        Line(name, DAEMONS, does, MEMBERS, _PEERS)
        for name, does in (
            ("req_shutdown", "requests a node's shutdown"),
            ("do_shutdown", "orders a controller to stop"),
            ("join_announce", "announces a node to the DC"),
            ("join_offer", "invites a node"),
            ("join_request", "accepts the invitation"),
            ("join_ack_nack", "accepts or rejects a join"),
            ("join_confirm", "reports a node's resource state"),
            ("vote", "is a candidate for DC"),
            ("no-vote", "accepts another candidate"),
            ("throttle", "reports a node's load"),
            ("remote_state", "reports that a remote node joined or left"),
            ("maintenance_nodes", "lists the remote nodes in maintenance mode"),
            ("standing_orders", "distributes the precomputed failover plan"),
        )
    ),
)

_ATTRIBUTES = (
    Line("query", MEMBERS, "reads an attribute"),
    Line("refresh", RULES, "writes all attributes into the CIB again", MEMBERS, _RIGHTS),
    Line("update", RULES, "sets or removes an attribute", MEMBERS, _RIGHTS),
    Line("update-both", RULES, "sets an attribute and its dampening", MEMBERS, _RIGHTS),
    Line("update-delay", RULES, "sets the dampening of an attribute", MEMBERS, _RIGHTS),
    Line("clear-failure", RULES, "removes fail counts", MEMBERS, _RIGHTS),
    Line("peer-remove", RULES, "removes the attributes of a node", MEMBERS, _RIGHTS),
    Line("update of shutdown", CLUSTER, "shuts a node down", MEMBERS, "only the DC does it"),
    Line("update of #attrd-protocol", DAEMONS, "announces the protocol version", MEMBERS, _PEERS),
)

_FENCER = (
    Line("register", MEMBERS, "identifies the client"),
    Line("st_notify", MEMBERS, "subscribes to events"),
    Line("st_query", MEMBERS, "lists devices, with their parameters for root and hacluster only"),
    Line("st_fence_history", MEMBERS, "reads the fencing history"),
    Line("st_execute", MEMBERS, "asks a device for its status or its list"),
    Line(
        "st_execute, other actions",
        CLUSTER,
        "runs any other action on a fence device",
        MEMBERS,
        "it fences without the cluster knowing",
    ),
    Line("st_fence", RULES, "fences a node, or confirms that it is off", MEMBERS, _RIGHTS),
    Line("st_fence_history, cleanup", RULES, "clears the fencing history", MEMBERS, _RIGHTS),
    Line("rm_node_cache", RULES, "removes a node from the peer cache", MEMBERS, _RIGHTS),
    Line("st_device_register", CLUSTER, "adds a device"),
    Line("st_device_remove", CLUSTER, "removes a device"),
    Line("st_level_add", CLUSTER, "adds devices to a fencing level"),
    Line("st_level_remove", CLUSTER, "removes a fencing level"),
    Line("st_relay", DAEMONS, "passes a request on", MEMBERS, _PEERS),
    Line("st_timeout_update", DAEMONS, "reports an operation's timeout", MEMBERS, _PEERS),
    Line("poke", DAEMONS, "announces a fencer to its peers"),
)

_EXECUTOR = (
    Line("register", MEMBERS, "identifies the client"),
    Line("lrmd_rsc_poke", MEMBERS, "sends an event to all clients"),
    Line("lrmd_rsc_info", CLUSTER, "returns the agent of a resource"),
    Line("lrmd_rsc_register", CLUSTER, "registers a resource"),
    Line("lrmd_rsc_unregister", CLUSTER, "unregisters a resource"),
    Line("lrmd_rsc_exec", CLUSTER, "runs any agent with any parameters"),
    Line("lrmd_rsc_cancel", CLUSTER, "cancels a recurring operation"),
    Line("lrmd_get_recurring", CLUSTER, "lists recurring operations"),
    Line("lrmd_alert_exec", CLUSTER, "runs an alert agent"),
    Line("lrmd_rsc_metadata", CLUSTER, "reads an agent's metadata"),
    Line("lrmd_check", CLUSTER, "nothing"),
)

_PACEMAKERD = (
    Line("ping", MEMBERS, "asks for the state of the node"),
    Line("rm_node_cache", MEMBERS, "nothing"),
    Line("quit", CLUSTER, "stops the node"),
)

_SCHEDULER = (
    Line(
        "pe_calc",
        CLUSTER,
        "computes a transition and saves its input",
        MEMBERS,
        "its saved inputs would displace those of the DC",
    ),
)

_CMAP = (
    *(Line(name, MEMBERS, "reads keys") for name in ("Get", "IterInit", "IterNext", "IterFinalize", "SetCurrentMap")),
    *(Line(name, MEMBERS, "tracks key changes") for name in ("TrackAdd", "TrackDelete")),
    *(Line(name, ADMITTED, "changes keys", MEMBERS, _RING) for name in ("Set", "Delete", "AdjustInt")),
)

_CFG = (
    Line("LocalGet", MEMBERS, "returns the node's id"),
    Line("RingStatusGet", MEMBERS, "returns the state of the links"),
    Line("NodeStatusGet", MEMBERS, "returns the state of a node's links"),
    Line("GetNodeAddrs", MEMBERS, "returns a node's addresses"),
    Line("RingReenable", MEMBERS, "is always refused"),
    Line("TrackStop", MEMBERS, "ends TrackStart"),
    Line("TrackStart", ADMITTED, "subscribes to shutdown requests", MEMBERS, _RING),
    Line("ReplyToShutdown", ADMITTED, "approves or vetoes a shutdown request", MEMBERS, _RING),
    Line("KillNode", ADMITTED, "kills a node's membership daemon", MEMBERS, _RING),
    Line("TryShutdown", ADMITTED, "stops the local membership daemon", MEMBERS, _RING),
    Line("ReloadConfig", ADMITTED, "reloads corosync.conf on all nodes", MEMBERS, _RING),
    Line("ReopenLog", ADMITTED, "reopens the log file", MEMBERS, _RING),
)

_CPG = (
    Line("LocalGet", MEMBERS, "returns the node's id"),
    Line("Membership", MEMBERS, "lists the members of a group"),
    *(Line(name, MEMBERS, "lists groups") for name in ("IterInit", "IterNext", "IterFinalize")),
    Line("Finalize", MEMBERS, "ends the connection"),
    Line("Join", ADMITTED, "joins a group", MEMBERS, _RING),
    Line("Join a daemon's group", CLUSTER, "acts as a peer of the cluster daemons", MEMBERS, _ROOTS),
    Line("Leave", MEMBERS, "leaves the group"),
    Line("Mcast", MEMBERS, "sends a message to the joined group"),
    Line("PartialMcast", MEMBERS, "sends a fragment of a message"),
)

_QUORUM = tuple(
    Line(name, MEMBERS, "reports whether the partition has quorum")
    for name in ("GetQuorate", "GetType", "ModelGetType", "TrackStart", "TrackStop")
)

_VOTES = (
    *(Line(name, MEMBERS, "reports votes") for name in ("GetInfo", "TrackStart", "TrackStop")),
    *(Line(name, ADMITTED, "changes votes", MEMBERS, _RING) for name in ("SetExpected", "SetVotes")),
    *(
        Line(name, ADMITTED, "acts as the quorum device", MEMBERS, _RING)
        for name in ("QdeviceRegister", "QdeviceUnregister", "QdeviceUpdate", "QdevicePoll", "QdeviceMasterWins")
    ),
)

TABLE: Final[dict[str, tuple[Line, ...]]] = {
    "cib": _CIB,
    "crmd": _CONTROLLER,
    "attrd": _ATTRIBUTES,
    "stonith-ng": _FENCER,
    "lrmd": _EXECUTOR,
    "pacemakerd": _PACEMAKERD,
    "pengine": _SCHEDULER,
    "cmap": _CMAP,
    "cfg": _CFG,
    "cpg": _CPG,
    "quorum": _QUORUM,
    "votequorum": _VOTES,
}


_BY_NAME: Final = {service: {found.name: found for found in lines} for service, lines in TABLE.items()}


def line(service: str, name: str) -> Line | None:
    """Return the access table's entry for a request, or None if it is not listed."""
    return _BY_NAME[service].get(name)
