"""The embedded cluster: several unprivileged nodes on one host, for evaluation, demonstrations and tests."""

from hashell.stack.embedded.cluster import EmbeddedCluster, NodeStatus

__all__ = ["EmbeddedCluster", "NodeStatus"]
