"""Handlers of the commands outside any level, such as `status` and `check`."""
