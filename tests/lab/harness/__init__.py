"""Lab hosts, fault injection and observers that several subjects or the benchmarks share."""
