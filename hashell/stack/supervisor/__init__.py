"""The node supervisor: starts the daemons, restarts those that fail, and stops them in order."""
