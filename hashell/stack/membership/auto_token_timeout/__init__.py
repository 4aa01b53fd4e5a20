"""Automatic selection of a token timeout that all members share."""
