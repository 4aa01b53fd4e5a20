"""Rollback of committed changes: their representation and the per-user record of them."""
