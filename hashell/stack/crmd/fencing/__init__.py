"""Fencing as the controller sees it: requests, results and the watchdog's state."""
