"""The controller's connections to the other daemons of its node, such as the executor and the fencer.

The controller's state machine does no I/O itself. Each connection sends the state machine's requests to one daemon, in
the order issued, and passes the replies back. See docs/protocols/ipc.md 3.
"""
