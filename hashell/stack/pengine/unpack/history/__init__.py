"""Derivation of resource state from the operation history (docs/protocols/scheduler-model.md 11, 12)."""
