"""Standing orders: what a node does at once when another one is lost, decided before.

After a loss there may be an election and a join before anybody decides. Most of what is decided then can be known
beforehand. So a DC that has nothing to do, or only to wait, asks the scheduler what would follow from the loss of each
node, its own too (`preparing.py`, `question.py`). It tells all nodes those starts that need nobody else (`orders.py`),
and when the ring tells the loss each node begins its own (`core.py`). Everything else goes its ordinary way, and finds
them done or under way (`expected.py`).

One controller computes for all, and tells it in the order of the ring. So no two nodes can have different orders,
whatever their clocks and options are, and the cost grows with the number of nodes, not with its square.

When anything is not as computed, nothing is done. An order stands for one version of the CIB, one membership and one
lost node, which must be known to be silent. The real fencing is asked for by the transition, as ever.
"""
