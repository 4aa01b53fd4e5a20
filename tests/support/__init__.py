"""Helpers and pytest plugins that several test directories share."""
