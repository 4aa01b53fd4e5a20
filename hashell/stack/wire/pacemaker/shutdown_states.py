"""The values of `pacemakerd_state` with which the pacemakerd service answers a ping while its node stops."""

STOPPING = "shutting_down"
#: The controller has exited cleanly, so only unmanaged resources can still run on the node.
COMPLETE = "shutdown_complete"
