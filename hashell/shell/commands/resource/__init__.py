"""Handlers of the resource level."""
