"""Fence devices, sbd and watchdog self-fencing."""
