"""The monitor's screen reader mode (--plain): line-by-line output and typed commands."""
