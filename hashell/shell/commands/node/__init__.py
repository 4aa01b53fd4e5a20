"""Handlers of the shell's `node` commands."""
