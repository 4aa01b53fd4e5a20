"""Log lines of a node's loss and its fencing."""

from __future__ import annotations

LOSS = (
    "00:10 n1 corosync[5]: [TOTEM ] A processor failed, forming new configuration.",
    "00:12 n1 corosync[5]: [TOTEM ] A new membership (10.0.0.1:40) was formed. Members left: 2",
    "00:12 n1 corosync[5]: [TOTEM ] Failed to receive the leave message. failed: 2",
    "00:12 n1 crmd[9]: notice: Node n2 state is now lost",
    "00:13 n1 pengine[8]: warning: Node n2 will be fenced because the node is no longer part of the cluster",
)
FENCED = "00:20 n1 stonith-ng[7]: notice: Operation reboot of n2 by n1 for crmd.9@n1.0a1b2c3d: OK"
UNKNOWN = [("unknown", "node-loss")]
