"""The remote nodes whose connections this controller hosts (docs/reference/remote.md 5).

`connection.py` implements the `ocf:pacemaker:remote` resource, and `executor.py` runs operations on the remote node.
`core.py` combines them and reports the node's state to the cluster.
"""
