"""Execution of transition graphs on the DC: firing actions, matching results and deciding when to start again."""
