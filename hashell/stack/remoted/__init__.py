"""The remote node daemon: an executor that cluster nodes use over the network, and an IPC proxy for local programs."""
