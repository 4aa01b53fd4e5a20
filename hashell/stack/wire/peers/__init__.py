"""Messaging over CPG between instances of the same daemon on different nodes."""
