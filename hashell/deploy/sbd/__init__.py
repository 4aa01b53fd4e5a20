"""Setup of SBD fencing with shared disks: settings, per-host operations and cluster-wide changes."""
