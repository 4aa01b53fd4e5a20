"""The history screen: a timeline of cluster events, loaded in the background."""
