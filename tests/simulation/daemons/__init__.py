"""The daemons of a simulated node: the real cores, with what `hashell.stack.daemon_base` is around them played."""
