"""Queries that ask a running server for its replication state. No I/O."""
