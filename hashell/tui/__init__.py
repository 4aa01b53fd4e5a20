"""The monitor: an interactive cluster status display for terminals, with common actions."""
