"""The attribute manager's IPC messages and client."""
