"""Handlers that set up and operate the cluster's hosts: the cluster and sbd levels, and edits of corosync.conf."""
