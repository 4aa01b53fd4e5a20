"""Cluster simulation: runs the scheduler on a CIB, applies the transition to a copy and reports the result."""
