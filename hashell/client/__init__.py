"""The client API for reading and changing a live cluster or a CIB file."""
