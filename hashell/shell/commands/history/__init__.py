"""Handlers that analyse and archive cluster history: failovers, transitions, saved sessions and reports."""
