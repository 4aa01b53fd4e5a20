"""The controller's view of cluster nodes and remote nodes."""
