"""Preparation of the hosts for the wizards that run with `prepare=yes`."""
