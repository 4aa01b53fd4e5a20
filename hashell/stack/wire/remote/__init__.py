"""The Pacemaker Remote protocol: messages over TLS between a cluster node and a remote node."""
