"""Replacements for the Pacemaker and Corosync tools that agents, handlers and scripts call.

They serve nodes without the real tools, and embedded nodes, whose daemons the real tools cannot find. Each tool has one
module with a `run(settings, words)` that returns the exit code. Output and exit codes follow Pacemaker's and
Corosync's tools; an unsupported option exits with 64. `__main__.py` guards the variables CIB_file, CIB_shadow and
CIB_user.

`bin/` is on the PATH of agents (`hashell.ra.environment`), and `hashell.ra.tool_wrappers` installs launchers
in /usr/sbin. HASHELL_SETTINGS selects the node, and HASHELL_TOOLS a server that saves the start-up time (`server.py`).
"""
