"""The fencer, which manages fence devices and fences nodes."""
