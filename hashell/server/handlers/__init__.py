"""The request handlers. `hashell.server.routes` assigns their paths and permissions."""
