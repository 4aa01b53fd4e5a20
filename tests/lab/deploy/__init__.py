"""Cluster setup, joining and removing nodes, and packages."""
