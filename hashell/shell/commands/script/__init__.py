"""Handlers of the script level, which runs configuration wizards."""
