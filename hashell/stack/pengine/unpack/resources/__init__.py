"""Parsing of primitives, groups, clones and bundles from the CIB (docs/protocols/scheduler-model.md 8)."""
