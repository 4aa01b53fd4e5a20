"""Tests of the tickle daemon."""
