"""Resource agents: classes, discovery, metadata and execution."""
