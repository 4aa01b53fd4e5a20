"""Derivation of resource state from the operation history (docs/reference/scheduler-model.md 11, 12)."""
