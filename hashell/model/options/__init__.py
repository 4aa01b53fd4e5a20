"""Definitions of cluster, resource and fencing options, with their types and defaults."""
