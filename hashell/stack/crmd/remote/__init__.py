"""Management of this controller's connections to Pacemaker Remote nodes.

`connection.py` implements the `ocf:pacemaker:remote` resource, and `executor.py` runs operations on the remote node.
`manager.py` combines them and reports the node's state to the cluster. See docs/protocols/remote.md 5.
"""
