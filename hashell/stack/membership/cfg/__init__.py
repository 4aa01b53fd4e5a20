"""Corosync's cfg service: cluster-wide requests to reload the configuration, or to kill or stop a node."""
