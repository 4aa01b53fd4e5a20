"""The operations that the shell, the monitor, the HTTP server and the Python API share.

`actions` declares each action, and `runner` runs it. `proposal` and `apply` do the same for configuration text.
Every change of the configuration ends in `commit`.
"""
