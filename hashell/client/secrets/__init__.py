"""CIB secrets on the nodes of a cluster: reading, comparing and replacing their files."""
