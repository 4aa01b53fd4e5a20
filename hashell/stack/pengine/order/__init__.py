"""The scheduler stage that orders actions and propagates their required and runnable flags.

See docs/protocols/scheduler-actions.md 11, 12.
"""
