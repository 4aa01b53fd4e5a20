"""Reads and checks the timeouts after which a primary writes without its replica."""
