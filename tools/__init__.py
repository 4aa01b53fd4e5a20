"""Build, documentation and lab tools for developers."""
