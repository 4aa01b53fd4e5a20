"""The handlers of the commands in the command table, grouped by level."""
