"""The complete status, with diagnoses and failure rates: its assembly, reports and live stream."""
