"""The controller's IPC client."""
