"""The monitor: an interactive cluster status display for terminals and browsers, with common actions."""
