"""The scheduler stage that orders actions and propagates their required and runnable flags.

See docs/reference/scheduler-actions.md 11, 12.
"""
