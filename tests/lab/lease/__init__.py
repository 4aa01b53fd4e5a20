"""The fencing lease and the early failover that depends on it."""
