"""Totem membership, quorum, quorum devices and tickets."""
