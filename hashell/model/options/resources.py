"""Options of resources (their meta attributes) and of operations: type, default, values and meaning of each.

See docs/protocols/scheduler-model.md 5 and 6.
"""

from __future__ import annotations

from hashell.model.options.cluster import Option

ROLES = ("Started", "Stopped", "Promoted", "Unpromoted")
_REQUIRES = ("nothing", "quorum", "fencing", "unfencing")
_MULTIPLE = ("block", "stop_only", "stop_start", "stop_unexpected")
ON_FAIL = ("ignore", "block", "stop", "restart", "standby", "fence", "demote", "restart-container")

# Meta attributes of all resources. Members inherit them from their group or clone.
RESOURCE_OPTIONS: tuple[Option, ...] = (
    Option("target-role", "choice", "Started", "the role that the cluster keeps the resource in", ROLES),
    Option("is-managed", "boolean", "true", "whether the cluster starts and stops the resource"),
    Option("maintenance", "boolean", "false", "whether the cluster stops managing and monitoring the resource"),
    Option("resource-stickiness", "score", "0", "how strongly the resource prefers to stay on its current node"),
    Option("migration-threshold", "score", "INFINITY", "number of failures after which the resource moves off a node"),
    Option("failure-timeout", "interval", "0", "time after which the resource's failures expire; 0 is never"),
    Option("priority", "score", "0", "if not all resources can run, those with a higher priority are placed first"),
    Option("allow-migrate", "boolean", "false", "whether to live-migrate the resource, if its agent supports it"),
    Option(
        "requires",
        "choice",
        None,
        "what the resource needs before it may start; the default depends on fencing",
        _REQUIRES,
    ),
    Option("critical", "boolean", "true", "whether resources that this one is colocated with move to keep it running"),
    Option(
        "multiple-active",
        "choice",
        "stop_start",
        "how to recover the resource if it is active on several nodes",
        _MULTIPLE,
    ),
    Option("allow-unhealthy-nodes", "boolean", "false", "whether the resource may run on an unhealthy node"),
    Option(
        "fencing-lease",
        "choice",
        None,
        "whether the resource may fail over before fencing, once its node's lease expires",
        ("yes", "no"),
    ),
    Option("monitor-on-event", "boolean", "true", "whether a crash or a removed address brings the monitor forward"),
)

# Additional meta attributes of clones.
CLONE_OPTIONS: tuple[Option, ...] = (
    Option("clone-max", "integer", None, "number of clone instances; by default one per node"),
    Option("clone-node-max", "integer", "1", "maximum number of clone instances on one node"),
    Option("clone-min", "integer", "0", "number of clone instances that must run before dependent resources start"),
    Option(
        "interleave", "boolean", "false", "whether ordering between clones applies only to instances on the same node"
    ),
    Option("promotable", "boolean", "false", "whether clone instances can be promoted, like a database primary"),
    Option("promoted-max", "integer", "1", "maximum number of clone instances that are promoted at once"),
    Option("promoted-node-max", "integer", "1", "maximum number of promoted instances on one node"),
    Option("track-replicas", "boolean", "true", "whether only a replica that is known to be current may be promoted"),
    Option("notify", "boolean", "false", "whether clone instances are notified when others start or stop"),
    Option("ordered", "boolean", "false", "whether clone instances start one after the other"),
    Option("globally-unique", "boolean", "false", "whether clone instances are distinct instead of interchangeable"),
)

# Meta attributes of a virtual machine or container that is a guest node.
GUEST_OPTIONS: tuple[Option, ...] = (
    Option("remote-node", "string", None, "name of the guest node that this resource provides"),
    Option("remote-addr", "string", None, "address of the guest node; by default its name"),
    Option("remote-port", "integer", "3121", "TCP port on which the cluster connects to the guest node"),
    Option("remote-clear-port", "integer", "0", "port for unencrypted remote connections; hashell does not use it"),
    Option("remote-connect-timeout", "timeout", "60s", "timeout for connecting to the guest node"),
    Option("remote-allow-migrate", "boolean", "true", "whether the guest node may live-migrate"),
)

# Rarely used and deprecated meta attributes.
RARE_OPTIONS: tuple[Option, ...] = (
    Option("description", "string", None, "a comment on the resource, for administrators"),
    Option(
        "container-attribute-target",
        "string",
        None,
        "if set to host, an agent in a container uses the node attributes of the container's host",
    ),
    Option("provides", "string", None, "if set to unfencing, the fence device must unfence each node that joins"),
    Option("collocated", "boolean", "true", "whether the members of a group run on the same node; deprecated"),
    Option("master-max", "integer", "1", "the former name of promoted-max"),
    Option("master-node-max", "integer", "1", "the former name of promoted-node-max"),
)

META_OPTIONS: tuple[Option, ...] = (*RESOURCE_OPTIONS, *CLONE_OPTIONS, *GUEST_OPTIONS, *RARE_OPTIONS)

# Operation attributes, also valid in op_defaults. The kind `date` is a date and time.
OPERATION_OPTIONS: tuple[Option, ...] = (
    Option("interval", "interval", "0s", "how often the operation repeats; 0 runs it once"),
    Option("timeout", "timeout", "20s", "how long the operation may take before it counts as failed"),
    Option(
        "on-fail",
        "choice",
        None,
        "what the cluster does if the operation fails; the default varies by operation",
        ON_FAIL,
    ),
    Option("role", "choice", None, "resource role in which the operation runs", ROLES),
    Option("start-delay", "timeout", "0s", "delay before the operation first runs"),
    Option("interval-origin", "date", None, "date and time from which the operation's intervals are counted"),
    Option("enabled", "boolean", "true", "whether the cluster runs the operation"),
    Option("record-pending", "boolean", "true", "whether the status shows the operation while it runs"),
)
