"""Confirmation prompts for risky changes, shared by several levels."""
