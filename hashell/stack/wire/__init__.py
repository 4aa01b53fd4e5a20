"""Wire protocols: local IPC, each daemon's client messages, and messaging between nodes."""
