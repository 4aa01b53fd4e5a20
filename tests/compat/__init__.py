"""Compatibility with earlier releases, checked by running each from git history."""
