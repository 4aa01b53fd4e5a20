"""Handlers of the node level."""
