"""The access table: the permission required for each request of each daemon. `verdicts.py` evaluates it."""

from __future__ import annotations

from typing import Final

from hashell.stack.wire.access.verdicts import Line, Who

MEMBERS, RULES, ADMITTED, CLUSTER, DAEMONS = Who.MEMBERS, Who.RULES, Who.ADMITTED, Who.CLUSTER, Who.DAEMONS
_RIGHTS = "a daemon uses its own rights only for users who could do it themselves"
_PEERS = "only daemons say it, to their peers"
_ROOTS = "whoever may send it has the rights of root"
_RING = "members of haclient may look at the ring, but not change it"

_CIB = (
    Line("register", MEMBERS, "says who the client is"),
    Line(
        "cib_notify",
        MEMBERS,
        "asks to be told of changes; users who may not read everything only hear that there was one",
    ),
    Line("cib_query", MEMBERS, "reads what access rules let the user read"),
    Line("ping", MEMBERS, "reads the digest of the CIB"),
    Line("noop", MEMBERS, "nothing"),
    Line("cib_schemas", MEMBERS, "reads the schemas"),
    Line("cib_ismaster", MEMBERS, "asks whether this is the DC's CIB manager"),
    Line("cib_create", RULES, "makes something in the CIB"),
    Line("cib_modify", RULES, "changes something in the CIB"),
    Line("cib_delete", RULES, "removes something from the CIB"),
    Line("cib_bump", RULES, "counts the version of the CIB up"),
    Line("cib_delete_alt", RULES, "is refused to everybody"),
    Line("cib_apply_diff", RULES, "applies a patch"),
    Line("cib_replace", RULES, "puts another section, or another CIB, in place"),
    Line("cib_erase", RULES, "empties the CIB"),
    Line("cib_upgrade", RULES, "goes on to the newest schema"),
    Line("cib_commit_transact", RULES, "makes several changes together"),
    Line("cib_sync", RULES, "has all nodes take the CIB of one", MEMBERS, _RIGHTS),
    Line("cib_sync_one", RULES, "has one node take the CIB of another", MEMBERS, _RIGHTS),
    Line(
        "cib_master", CLUSTER, "makes this the CIB manager that watches over all copies", MEMBERS, "only the DC does it"
    ),
    Line("cib_slave", CLUSTER, "ends that", MEMBERS, "only the DC does it"),
    Line("cib_shutdown_req", DAEMONS, "tells that a CIB manager ends", MEMBERS, _PEERS),
)

_CONTROLLER = (
    Line("hello", MEMBERS, "says who the client is"),
    Line("noop", MEMBERS, "nothing"),
    Line("ping", MEMBERS, "asks a controller, or the DC, for its state"),
    Line("node-info", MEMBERS, "asks for a node's name, id and state"),
    Line("list-nodes", MEMBERS, "asks for all nodes"),
    Line("rm_node_cache", RULES, "forgets a node that is gone", MEMBERS, _RIGHTS),
    Line("lrm_delete", RULES, "forgets the history of a resource on a node", RULES),
    Line("lrm_fail", RULES, "reports a failure of a resource", MEMBERS, _RIGHTS),
    Line("probe_again", RULES, "forgets the history and probes all resources again", MEMBERS, _RIGHTS),
    Line("lrm_invoke", CLUSTER, "runs any agent with any parameters", MEMBERS, _ROOTS),
    Line("clear_failcount", CLUSTER, "removes a fail count for a transition", MEMBERS, "only the DC does it"),
    Line("response", DAEMONS, "answers a controller, or a client of one", MEMBERS, _PEERS),
    *(
        Line(name, DAEMONS, does, MEMBERS, _PEERS)
        for name, does in (
            ("req_shutdown", "tells that a node wants to stop"),
            ("do_shutdown", "has a controller stop"),
            ("join_announce", "tells that a node has come"),
            ("join_offer", "invites a node"),
            ("join_request", "accepts the invitation"),
            ("join_ack_nack", "lets a node in, or not"),
            ("join_confirm", "tells what runs on a node"),
            ("vote", "is a candidate for DC"),
            ("no-vote", "accepts another candidate"),
            ("throttle", "tells a node's load"),
            ("remote_state", "tells that a remote node came or went"),
            ("maintenance_nodes", "tells which remote nodes are in maintenance mode"),
            ("standing_orders", "tells what nodes do at once when another one is lost"),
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
    Line("peer-remove", RULES, "forgets the attributes of a node", MEMBERS, _RIGHTS),
    Line("update of shutdown", CLUSTER, "has a node stop", MEMBERS, "only the DC does it"),
    Line("update of #attrd-protocol", DAEMONS, "tells what an attribute manager understands", MEMBERS, _PEERS),
)

_FENCER = (
    Line("register", MEMBERS, "says who the client is"),
    Line("st_notify", MEMBERS, "asks to be told events"),
    Line("st_query", MEMBERS, "lists devices, with their parameters for root and hacluster only"),
    Line("st_fence_history", MEMBERS, "reads what was fenced"),
    Line("st_execute", MEMBERS, "asks a device for its status or its list"),
    Line(
        "st_execute, other actions",
        CLUSTER,
        "has a fencing device do anything else",
        MEMBERS,
        "it fences without the cluster knowing",
    ),
    Line("st_fence", RULES, "has a node fenced, or says that it is off", MEMBERS, _RIGHTS),
    Line("st_fence_history, cleanup", RULES, "forgets what was fenced", MEMBERS, _RIGHTS),
    Line("rm_node_cache", RULES, "forgets a node that is gone", MEMBERS, _RIGHTS),
    Line("st_device_register", CLUSTER, "adds a device"),
    Line("st_device_remove", CLUSTER, "removes a device"),
    Line("st_level_add", CLUSTER, "adds devices to a fencing level"),
    Line("st_level_remove", CLUSTER, "removes a fencing level"),
    Line("st_relay", DAEMONS, "passes a request on", MEMBERS, _PEERS),
    Line("st_timeout_update", DAEMONS, "tells how long an operation takes", MEMBERS, _PEERS),
    Line("poke", DAEMONS, "makes a fencer known"),
)

_EXECUTOR = (
    Line("register", MEMBERS, "says who the client is"),
    Line("lrmd_rsc_poke", MEMBERS, "has an event sent to all clients"),
    Line("lrmd_rsc_info", CLUSTER, "tells the agent of a resource"),
    Line("lrmd_rsc_register", CLUSTER, "makes a resource known"),
    Line("lrmd_rsc_unregister", CLUSTER, "forgets a resource"),
    Line("lrmd_rsc_exec", CLUSTER, "runs any agent with any parameters"),
    Line("lrmd_rsc_cancel", CLUSTER, "ends a recurring operation"),
    Line("lrmd_get_recurring", CLUSTER, "lists recurring operations"),
    Line("lrmd_alert_exec", CLUSTER, "runs an alert agent"),
    Line("lrmd_rsc_metadata", CLUSTER, "reads what an agent says of itself"),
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
        "computes a transition, keeps its input",
        MEMBERS,
        "its saved inputs would displace those of the DC",
    ),
)

_CMAP = (
    *(Line(name, MEMBERS, "reads keys") for name in ("Get", "IterInit", "IterNext", "IterFinalize", "SetCurrentMap")),
    *(Line(name, MEMBERS, "follows keys") for name in ("TrackAdd", "TrackDelete")),
    *(Line(name, ADMITTED, "changes keys", MEMBERS, _RING) for name in ("Set", "Delete", "AdjustInt")),
)

_CFG = (
    Line("LocalGet", MEMBERS, "tells the node's id"),
    Line("RingStatusGet", MEMBERS, "tells the state of the links"),
    Line("NodeStatusGet", MEMBERS, "tells the state of a node's links"),
    Line("GetNodeAddrs", MEMBERS, "tells a node's addresses"),
    Line("RingReenable", MEMBERS, "is refused to everybody"),
    Line("TrackStop", MEMBERS, "ends TrackStart"),
    Line("TrackStart", ADMITTED, "wants to be asked before the ring stops", MEMBERS, _RING),
    Line("ReplyToShutdown", ADMITTED, "answers that question, and may say no", MEMBERS, _RING),
    Line("KillNode", ADMITTED, "has a node leave the ring", MEMBERS, _RING),
    Line("TryShutdown", ADMITTED, "stops the ring on this node", MEMBERS, _RING),
    Line("ReloadConfig", ADMITTED, "has all nodes read corosync.conf again", MEMBERS, _RING),
    Line("ReopenLog", ADMITTED, "opens the log file again", MEMBERS, _RING),
)

_CPG = (
    Line("LocalGet", MEMBERS, "tells the node's id"),
    Line("Membership", MEMBERS, "lists the members of a group"),
    *(Line(name, MEMBERS, "lists groups") for name in ("IterInit", "IterNext", "IterFinalize")),
    Line("Finalize", MEMBERS, "ends the connection"),
    Line("Join", ADMITTED, "enters a group", MEMBERS, _RING),
    Line("Join a daemon's group", CLUSTER, "speaks to the cluster's daemons as one of them", MEMBERS, _ROOTS),
    Line("Leave", MEMBERS, "leaves the group"),
    Line("Mcast", MEMBERS, "sends to the group that was entered"),
    Line("PartialMcast", MEMBERS, "the same, in pieces"),
)

_QUORUM = tuple(
    Line(name, MEMBERS, "tells whether the partition has quorum")
    for name in ("GetQuorate", "GetType", "ModelGetType", "TrackStart", "TrackStop")
)

_VOTES = (
    *(Line(name, MEMBERS, "tells votes") for name in ("GetInfo", "TrackStart", "TrackStop")),
    *(Line(name, ADMITTED, "changes votes", MEMBERS, _RING) for name in ("SetExpected", "SetVotes")),
    *(
        Line(name, ADMITTED, "speaks as the quorum device", MEMBERS, _RING)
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
