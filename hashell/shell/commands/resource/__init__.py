"""Handlers of the shell's `resource` commands."""
