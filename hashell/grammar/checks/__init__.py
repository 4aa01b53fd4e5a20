"""Validation of a configuration or configuration file before it is committed."""
