"""The Corosync-compatible membership daemon: the Totem protocol, its transports and the services on top of it."""
