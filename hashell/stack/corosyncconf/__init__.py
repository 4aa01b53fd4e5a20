"""Parsing, validation, in-place editing and generation of corosync.conf."""
