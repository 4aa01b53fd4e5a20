"""Editing of location, colocation, order and ticket constraints as English sentences with fillable slots."""
