"""Cluster-wide management of corosync.conf, including links and the quorum device."""
