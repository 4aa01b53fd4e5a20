"""Checks whether a failover would work now. `check_runner.check_health` is the entry point."""
