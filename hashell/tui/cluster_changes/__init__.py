"""Cluster changes requested from the monitor: their definition, preview and execution."""
