"""Queries of a site's PostgreSQL, on a node and from the workstation."""

from __future__ import annotations

from tests.lab.harness.peerlab import Host
from tests.lab.sites.site import POSTGRESQL, WORKSTATION


def query(host: Host, statement: str) -> str:
    return host.run("runuser", "-u", "postgres", "--", "psql", "-qAtc", statement, check=True).stdout.strip()


def query_as_client(primary: Host, statement: str) -> str:
    """Create a login on the primary, and use it from the workstation through the virtual IP."""
    query(primary, "CREATE ROLE client LOGIN PASSWORD 'client' IN ROLE pg_read_all_data")
    target = f"postgresql://client:client@{POSTGRESQL.address}/postgres"
    return WORKSTATION.run("psql", "-Atc", statement, target, check=True).stdout.strip()
