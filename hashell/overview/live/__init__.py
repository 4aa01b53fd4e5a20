"""Live monitoring of a cluster: incremental snapshots, the events between them, and streaming from another host."""
