"""The fencer's IPC messages and client."""
