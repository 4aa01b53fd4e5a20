"""The protocol by which Corosync services such as CPG exchange their state after a membership change."""
