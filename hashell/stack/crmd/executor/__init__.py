"""Resource operations on one node, and their history."""
