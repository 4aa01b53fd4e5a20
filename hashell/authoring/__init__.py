"""Configuration editing shared by the front ends: drafts, forms, wizards, completion and highlighting."""
