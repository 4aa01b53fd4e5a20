"""Options of resources (their meta attributes) and of operations: type, default, values and meaning of each.

See docs/reference/scheduler-model.md 5 and 6.
"""

from __future__ import annotations

from hashell.model.clusteroptions import Option

ROLES = ("Started", "Stopped", "Promoted", "Unpromoted")
_REQUIRES = ("nothing", "quorum", "fencing", "unfencing")
_MULTIPLE = ("block", "stop_only", "stop_start", "stop_unexpected")
ON_FAIL = ("ignore", "block", "stop", "restart", "standby", "fence", "demote", "restart-container")

# Meta attributes of all resources. Members inherit them from their group or clone.
RESOURCE_OPTIONS: tuple[Option, ...] = (
    Option(
        "target-role", "choice", "Started", "what the cluster makes of it: running, stopped, promoted or not", ROLES
    ),
    Option("is-managed", "boolean", "true", "whether the cluster starts and stops it"),
    Option("maintenance", "boolean", "false", "whether the cluster leaves it alone, and does not look at it either"),
    Option("resource-stickiness", "score", "0", "how much it likes to stay where it runs"),
    Option("migration-threshold", "score", "INFINITY", "after how many failures it leaves a node"),
    Option("failure-timeout", "interval", "0", "after what time a failure is forgotten; 0 is never"),
    Option("priority", "score", "0", "where not all can run, those of a higher priority do"),
    Option("allow-migrate", "boolean", "false", "whether it moves without being stopped, if its agent can do that"),
    Option(
        "requires", "choice", None, "what must be so before it starts; without a word what the cluster has", _REQUIRES
    ),
    Option("critical", "boolean", "true", "whether what depends on it moves with it, so that it can run"),
    Option("multiple-active", "choice", "stop_start", "what happens when it is found on several nodes", _MULTIPLE),
    Option("allow-unhealthy-nodes", "boolean", "false", "whether it may run on a node of bad health"),
    Option("fencing-lease", "choice", None, "whether it may start before a silent node is fenced", ("yes", "no")),
)

# Additional meta attributes of clones.
CLONE_OPTIONS: tuple[Option, ...] = (
    Option("clone-max", "integer", None, "how many instances there are; without a number one for each node"),
    Option("clone-node-max", "integer", "1", "how many instances a node may have"),
    Option("clone-min", "integer", "0", "how many have to run before what waits for the clone starts"),
    Option("interleave", "boolean", "false", "whether an instance waits only for those of its own node"),
    Option("promotable", "boolean", "false", "whether some instances are promoted, as a database has a primary"),
    Option("promoted-max", "integer", "1", "how many instances are promoted"),
    Option("promoted-node-max", "integer", "1", "how many promoted instances a node may have"),
    Option("notify", "boolean", "false", "whether instances are told of the others' starts and stops"),
    Option("ordered", "boolean", "false", "whether instances start one after the other"),
    Option("globally-unique", "boolean", "false", "whether each instance is a thing of its own"),
)

# Meta attributes of a virtual machine or container that is a guest node.
GUEST_OPTIONS: tuple[Option, ...] = (
    Option("remote-node", "string", None, "the name of the node that it makes"),
    Option("remote-addr", "string", None, "the address of that node; without one its name is looked up"),
    Option("remote-port", "integer", "3121", "the port of that node"),
    Option("remote-clear-port", "integer", "0", "a port without encryption, which no cluster should use"),
    Option("remote-connect-timeout", "timeout", "60s", "how long it may take to reach that node"),
    Option("remote-allow-migrate", "boolean", "true", "whether that node may move without being stopped"),
)

# Rarely used and deprecated meta attributes.
RARE_OPTIONS: tuple[Option, ...] = (
    Option("description", "string", None, "free text"),
    Option("container-attribute-target", "string", None, "host: its agent's attributes are those of the host"),
    Option("master-max", "integer", "1", "the former name of promoted-max"),
    Option("master-node-max", "integer", "1", "the former name of promoted-node-max"),
)

# Operation attributes, also valid in op_defaults. The kind `date` is a date and time.
OPERATION_OPTIONS: tuple[Option, ...] = (
    Option("interval", "interval", "0s", "how often it is run; 0 is once"),
    Option("timeout", "timeout", "20s", "how long it may take before it counts as failed"),
    Option("on-fail", "choice", None, "what happens when it fails; without a word what fits the operation", ON_FAIL),
    Option("role", "choice", None, "in which role it is run", ROLES),
    Option("start-delay", "timeout", "0s", "how long it waits after the start"),
    Option("interval-origin", "date", None, "a moment from which its intervals are counted"),
    Option("enabled", "boolean", "true", "whether it is run at all"),
    Option("record-pending", "boolean", "true", "whether the cluster shows that it is under way"),
)
