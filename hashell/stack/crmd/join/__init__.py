"""The join protocol, by which the DC integrates nodes and merges their CIBs."""
