"""The web console: static pages, and the documents that only these pages read."""
