"""The formulas and checks of the timing argument (docs/internals/timing.md)."""
