"""Corosync's closed process groups (CPG): ordered multicast between processes on cluster nodes."""
