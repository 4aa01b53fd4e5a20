"""Execution of transition graphs on the DC: firing actions, matching results and holding back unsafe actions."""
