"""Watchdog self-fencing: the host is reset when its cluster stack hangs or loses quorum."""
