"""The data of a transition: its actions, the order in which they become ready, and the operations in flight."""
