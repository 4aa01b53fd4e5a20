"""Cluster setup: creating, joining and changing clusters. Each operation is a plan executed by `plan.carry_out`."""
