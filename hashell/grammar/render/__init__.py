"""Rendering and formatting of crm configure statements."""
