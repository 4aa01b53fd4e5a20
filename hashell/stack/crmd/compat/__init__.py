"""Behaviour that only Pacemaker peers need."""
