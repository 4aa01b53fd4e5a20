"""The monitor's key handlers, as a chain of base classes of the application."""
