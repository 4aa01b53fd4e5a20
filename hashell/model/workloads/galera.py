"""The profile of Galera, which runs MariaDB's or MySQL's server."""

from hashell.model.workloads.mariadb import SERVER

_SERVER = SERVER._replace(workload="galera", always_replicates=True, compares_replicas=True)
PROFILES = {"galera": _SERVER._replace(nodes_parameter="wsrep_cluster_address")}
