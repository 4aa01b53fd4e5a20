"""Preparation of the nodes for replicated PostgreSQL."""
