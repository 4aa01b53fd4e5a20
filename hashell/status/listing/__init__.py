"""The node, resource and failure lists that status commands and simulations print, in Pacemaker's format.

See section 18 of docs/protocols/scheduler-actions.md.
"""
