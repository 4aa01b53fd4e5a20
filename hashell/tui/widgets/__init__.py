"""General-purpose Textual widgets that do not depend on cluster state."""
