"""The table of permissions required for each request to each daemon."""

from __future__ import annotations

from typing import Final

from hashell.stack.wire.access.permission_rules import AccessEntry, AllowedUsers

MEMBERS, RULES, ADMITTED, CLUSTER, DAEMONS = (
    AllowedUsers.MEMBERS,
    AllowedUsers.RULES,
    AllowedUsers.ADMITTED,
    AllowedUsers.CLUSTER,
    AllowedUsers.DAEMONS,
)
_RIGHTS = "a daemon must not let a user bypass ACLs"
_PEERS = "only peer daemons send it"
_ROOTS = "it is equivalent to root access"
_RING = "members of haclient have read-only access to the membership layer"

_CIB = (
    AccessEntry("register", MEMBERS, "identifies the client"),
    AccessEntry(
        "cib_notify", MEMBERS, "subscribes to changes; users without full read access only learn that a change occurred"
    ),
    AccessEntry("cib_query", MEMBERS, "reads the CIB, filtered by ACLs"),
    AccessEntry("ping", MEMBERS, "reads the digest of the CIB"),
    AccessEntry("noop", MEMBERS, "nothing"),
    AccessEntry("cib_schemas", MEMBERS, "reads the schemas"),
    AccessEntry("cib_ismaster", MEMBERS, "asks whether this is the DC's CIB manager"),
    AccessEntry("cib_create", RULES, "creates a CIB element"),
    AccessEntry("cib_modify", RULES, "modifies a CIB element"),
    AccessEntry("cib_delete", RULES, "deletes a CIB element"),
    AccessEntry("cib_bump", RULES, "increments the CIB version"),
    AccessEntry("cib_delete_alt", RULES, "is always refused"),
    AccessEntry("cib_apply_diff", RULES, "applies a patch"),
    AccessEntry("cib_replace", RULES, "replaces a section or the whole CIB"),
    AccessEntry("cib_erase", RULES, "empties the CIB"),
    AccessEntry("cib_upgrade", RULES, "upgrades to the newest schema"),
    AccessEntry("cib_commit_transact", RULES, "applies several changes atomically"),
    AccessEntry("cib_sync", RULES, "copies one node's CIB to all nodes", MEMBERS, _RIGHTS),
    AccessEntry("cib_sync_one", RULES, "copies one node's CIB to another node", MEMBERS, _RIGHTS),
    AccessEntry("cib_master", CLUSTER, "makes this CIB manager the primary", MEMBERS, "only the DC does it"),
    AccessEntry("cib_slave", CLUSTER, "makes this CIB manager a secondary", MEMBERS, "only the DC does it"),
    AccessEntry("cib_shutdown_req", DAEMONS, "announces a CIB manager's shutdown", MEMBERS, _PEERS),
)

_CONTROLLER = (
    AccessEntry("hello", MEMBERS, "identifies the client"),
    AccessEntry("noop", MEMBERS, "nothing"),
    AccessEntry("ping", MEMBERS, "asks a controller, or the DC, for its state"),
    AccessEntry("node-info", MEMBERS, "asks for a node's name, id and state"),
    AccessEntry("list-nodes", MEMBERS, "asks for all nodes"),
    AccessEntry("rm_node_cache", RULES, "removes a node from the peer cache", MEMBERS, _RIGHTS),
    AccessEntry("lrm_delete", RULES, "clears the history of a resource on a node", RULES),
    AccessEntry("lrm_fail", RULES, "reports a failure of a resource", MEMBERS, _RIGHTS),
    AccessEntry("probe_again", RULES, "clears the history and probes all resources again", MEMBERS, _RIGHTS),
    AccessEntry("lrm_invoke", CLUSTER, "runs any agent with any parameters", MEMBERS, _ROOTS),
    AccessEntry("clear_failcount", CLUSTER, "removes a fail count for a transition", MEMBERS, "only the DC does it"),
    AccessEntry("response", DAEMONS, "answers a controller, or a client of one", MEMBERS, _PEERS),
    *(
        AccessEntry(name, DAEMONS, does, MEMBERS, _PEERS)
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
            ("resume_request", "asks whether blocked virtual IPs may transmit again"),
            ("resume_reply", "names the virtual IPs that may transmit again"),
        )
    ),
)

_ATTRIBUTES = (
    AccessEntry("query", MEMBERS, "reads an attribute"),
    AccessEntry("refresh", RULES, "writes all attributes into the CIB again", MEMBERS, _RIGHTS),
    AccessEntry("update", RULES, "sets or removes an attribute", MEMBERS, _RIGHTS),
    AccessEntry("update-both", RULES, "sets an attribute and its dampening", MEMBERS, _RIGHTS),
    AccessEntry("update-delay", RULES, "sets the dampening of an attribute", MEMBERS, _RIGHTS),
    AccessEntry("clear-failure", RULES, "removes fail counts", MEMBERS, _RIGHTS),
    AccessEntry("peer-remove", RULES, "removes the attributes of a node", MEMBERS, _RIGHTS),
    AccessEntry("update of shutdown", CLUSTER, "shuts a node down", MEMBERS, "only the DC does it"),
    AccessEntry("update of #attrd-protocol", DAEMONS, "announces the protocol version", MEMBERS, _PEERS),
)

_FENCER = (
    AccessEntry("register", MEMBERS, "identifies the client"),
    AccessEntry("st_notify", MEMBERS, "subscribes to events"),
    AccessEntry("st_query", MEMBERS, "lists devices, with their parameters for root and hacluster only"),
    AccessEntry("st_fence_history", MEMBERS, "reads the fencing history"),
    AccessEntry("st_power_state", MEMBERS, "asks a node's fence devices whether the node is on"),
    AccessEntry("st_check_stop", MEMBERS, "asks whether this node may stop with its resources running"),
    AccessEntry("st_withdraw_watchdog", CLUSTER, "makes the other nodes stop relying on this node's watchdog"),
    AccessEntry("st_execute", MEMBERS, "asks a device for its status or its list"),
    AccessEntry(
        "st_execute, other actions",
        CLUSTER,
        "runs any other action on a fence device",
        MEMBERS,
        "it fences without the cluster knowing",
    ),
    AccessEntry("st_fence", RULES, "fences a node, or confirms that it is off", MEMBERS, _RIGHTS),
    AccessEntry("st_fence_history, cleanup", RULES, "clears the fencing history", MEMBERS, _RIGHTS),
    AccessEntry("rm_node_cache", RULES, "removes a node from the peer cache", MEMBERS, _RIGHTS),
    AccessEntry("st_device_register", CLUSTER, "adds a device"),
    AccessEntry("st_device_remove", CLUSTER, "removes a device"),
    AccessEntry("st_level_add", CLUSTER, "adds devices to a fencing level"),
    AccessEntry("st_level_remove", CLUSTER, "removes a fencing level"),
    AccessEntry("st_relay", DAEMONS, "passes a request on", MEMBERS, _PEERS),
    AccessEntry("st_timeout_update", DAEMONS, "reports an operation's timeout", MEMBERS, _PEERS),
    AccessEntry("poke", DAEMONS, "announces a fencer to its peers"),
)

_EXECUTOR = (
    AccessEntry("register", MEMBERS, "identifies the client"),
    AccessEntry("lrmd_rsc_poke", MEMBERS, "sends an event to all clients"),
    AccessEntry("lrmd_rsc_info", CLUSTER, "returns the agent of a resource"),
    AccessEntry("lrmd_rsc_register", CLUSTER, "registers a resource"),
    AccessEntry("lrmd_rsc_unregister", CLUSTER, "unregisters a resource"),
    AccessEntry("lrmd_rsc_exec", CLUSTER, "runs any agent with any parameters"),
    AccessEntry("lrmd_rsc_cancel", CLUSTER, "cancels a recurring operation"),
    AccessEntry("lrmd_get_recurring", CLUSTER, "lists recurring operations"),
    AccessEntry("lrmd_alert_exec", CLUSTER, "runs an alert agent"),
    AccessEntry("lrmd_rsc_metadata", CLUSTER, "reads an agent's metadata"),
    AccessEntry("lrmd_check", CLUSTER, "nothing"),
)

_PACEMAKERD = (
    AccessEntry("ping", MEMBERS, "asks for the state of the node"),
    AccessEntry("rm_node_cache", MEMBERS, "nothing"),
    AccessEntry("quit", CLUSTER, "stops the node"),
)

_SCHEDULER = (
    AccessEntry(
        "pe_calc",
        CLUSTER,
        "computes a transition and saves its input",
        MEMBERS,
        "its saved inputs would displace those of the DC",
    ),
)

_CMAP = (
    *(
        AccessEntry(name, MEMBERS, "reads keys")
        for name in ("Get", "IterInit", "IterNext", "IterFinalize", "SetCurrentMap")
    ),
    *(AccessEntry(name, MEMBERS, "tracks key changes") for name in ("TrackAdd", "TrackDelete")),
    *(AccessEntry(name, ADMITTED, "changes keys", MEMBERS, _RING) for name in ("Set", "Delete", "AdjustInt")),
)

_CFG = (
    AccessEntry("LocalGet", MEMBERS, "returns the node's id"),
    AccessEntry("RingStatusGet", MEMBERS, "returns the state of the links"),
    AccessEntry("NodeStatusGet", MEMBERS, "returns the state of a node's links"),
    AccessEntry("GetNodeAddrs", MEMBERS, "returns a node's addresses"),
    AccessEntry("RingReenable", MEMBERS, "is always refused"),
    AccessEntry("TrackStop", MEMBERS, "ends TrackStart"),
    AccessEntry("TrackStart", ADMITTED, "subscribes to shutdown requests", MEMBERS, _RING),
    AccessEntry("ReplyToShutdown", ADMITTED, "approves or vetoes a shutdown request", MEMBERS, _RING),
    AccessEntry("KillNode", ADMITTED, "kills a node's membership daemon", MEMBERS, _RING),
    AccessEntry("TryShutdown", ADMITTED, "stops the local membership daemon", MEMBERS, _RING),
    AccessEntry("ReloadConfig", ADMITTED, "reloads corosync.conf on all nodes", MEMBERS, _RING),
    AccessEntry("ReopenLog", ADMITTED, "reopens the log file", MEMBERS, _RING),
)

_CPG = (
    AccessEntry("LocalGet", MEMBERS, "returns the node's id"),
    AccessEntry("Membership", MEMBERS, "lists the members of a group"),
    *(AccessEntry(name, MEMBERS, "lists groups") for name in ("IterInit", "IterNext", "IterFinalize")),
    AccessEntry("Finalize", MEMBERS, "ends the connection"),
    AccessEntry("Join", ADMITTED, "joins a group", MEMBERS, _RING),
    AccessEntry("Join a daemon's group", CLUSTER, "acts as a peer of the cluster daemons", MEMBERS, _ROOTS),
    AccessEntry("Leave", MEMBERS, "leaves the group"),
    AccessEntry("Mcast", MEMBERS, "sends a message to the joined group"),
    AccessEntry("PartialMcast", MEMBERS, "sends a fragment of a message"),
)

_QUORUM = tuple(
    AccessEntry(name, MEMBERS, "reports whether the partition has quorum")
    for name in ("GetQuorate", "GetType", "ModelGetType", "TrackStart", "TrackStop")
)

_VOTES = (
    *(AccessEntry(name, MEMBERS, "reports votes") for name in ("GetInfo", "TrackStart", "TrackStop")),
    *(AccessEntry(name, ADMITTED, "changes votes", MEMBERS, _RING) for name in ("SetExpected", "SetVotes")),
    *(
        AccessEntry(name, ADMITTED, "acts as the quorum device", MEMBERS, _RING)
        for name in ("QdeviceRegister", "QdeviceUnregister", "QdeviceUpdate", "QdevicePoll", "QdeviceMasterWins")
    ),
)

TABLE: Final[dict[str, tuple[AccessEntry, ...]]] = {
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


def find_access_entry(service: str, name: str) -> AccessEntry | None:
    """Return the rule that specifies which users may send a request to a daemon, or None if there is none."""
    return _BY_NAME[service].get(name)
