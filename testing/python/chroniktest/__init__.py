"""A Kafka-compatible cluster for tests. With pytest, ask for the fixture `chronik`."""

from ._cluster import Cluster, ClusterError

__all__ = ["Cluster", "ClusterError"]
