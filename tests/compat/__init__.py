"""Compatibility with release 1.0.0, checked by running it from git history."""
