"""What hashell knows about each workload."""
