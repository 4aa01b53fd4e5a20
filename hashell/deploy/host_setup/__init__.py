"""Host preparation for cluster nodes: addresses, ssh keys, packages and systemd units."""
