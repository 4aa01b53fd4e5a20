"""The web console: its static pages, and the JSON endpoints that only these pages use."""
