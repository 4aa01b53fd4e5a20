"""Planted faults: what would the simulation find? docs/internals/testing.md says how to run them."""
