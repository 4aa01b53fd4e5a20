"""Constraints as English sentences, shared by the monitor, change reviews and explanations.

A constraint is first flattened into named fields. These are then rendered as a sentence or a crm statement, or
converted to dependencies between resources.
"""
