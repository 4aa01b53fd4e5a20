"""Handlers of the configure level and its sublevels."""
