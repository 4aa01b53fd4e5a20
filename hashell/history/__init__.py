"""Cluster history: scheduler inputs, logs and transitions from one or all nodes."""
