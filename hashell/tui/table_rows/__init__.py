"""Conversion of cluster state into the rows of the monitor's tables."""
