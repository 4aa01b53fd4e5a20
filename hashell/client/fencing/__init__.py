"""Fencing as clients see it: devices, node coverage, read-only device tests and the history."""
