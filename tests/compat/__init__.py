"""Compatibility with every earlier release, checked by running each from git history."""
