"""The shell, the monitor and the studio on running clusters."""
