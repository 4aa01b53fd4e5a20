"""Corosync's votequorum service, which counts votes to decide whether a partition has quorum."""
