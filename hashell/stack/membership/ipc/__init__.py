"""The local IPC servers of the Corosync services: cpg, quorum, votequorum, cmap and cfg."""
