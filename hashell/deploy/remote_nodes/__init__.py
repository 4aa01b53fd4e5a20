"""Setup of remote nodes: hosts that run resources without being Corosync members."""
