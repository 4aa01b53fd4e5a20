"""The commands of the documentation and the examples, run on lab hosts."""
