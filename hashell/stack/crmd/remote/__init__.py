"""The remote nodes whose connection this controller holds (docs/reference/remote.md 5).

A connection is a resource, `ocf:pacemaker:remote`, for which the controller itself answers: `connection.py`. What runs
on the remote node is ordered through it: `executor.py`. `core.py` joins the two and tells the cluster of the node.
"""
