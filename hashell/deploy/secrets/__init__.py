"""Cluster-wide changes of CIB secrets, and their delivery to new nodes."""
