"""Parsing of primitives, groups, clones and bundles from the CIB (docs/reference/scheduler-model.md 8)."""
