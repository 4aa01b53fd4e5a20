"""The cluster daemons and their protocols for clients and peers."""
