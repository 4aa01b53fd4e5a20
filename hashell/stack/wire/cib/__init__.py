"""The CIB manager's IPC messages and client."""
