"""The monitor's history timeline, with details for each entry and comparison of two points in time."""
