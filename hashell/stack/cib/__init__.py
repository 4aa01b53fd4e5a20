"""The CIB manager, which replicates the cluster's configuration and status to every node."""
