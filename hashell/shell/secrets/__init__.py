"""Secret values in the shell: reading them privately, and erasing them from the user's files."""
