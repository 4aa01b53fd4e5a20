"""Rolling migrations and upgrades: changing the cluster software one node at a time while resources keep running."""
