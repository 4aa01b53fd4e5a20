"""The node, resource and failure lists that status commands and simulations print, in Pacemaker's format.

See docs/reference/scheduler-actions.md 18.
"""
