"""The monitor's data sources, and the feed that reads cluster snapshots from them."""
