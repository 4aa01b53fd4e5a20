"""The command table: one file for each level, with its commands, their arguments and their help."""
