"""Corosync's IPC protocols: one module of messages per service, and the clients."""
