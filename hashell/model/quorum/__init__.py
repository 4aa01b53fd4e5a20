"""The rules and records that decide whether a partition may run resources."""
