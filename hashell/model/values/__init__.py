"""Parsing and evaluation of CIB values: numbers, scores, durations, dates, patterns and rules."""
