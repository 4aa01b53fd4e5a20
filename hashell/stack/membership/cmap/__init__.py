"""cmap, Corosync's typed key-value store."""
