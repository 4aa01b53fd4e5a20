"""The profiles of PostgreSQL's agents: PAF and pgsql."""

from hashell.model.workloads.profile import Profile

_SERVER = Profile("postgresql", ("postgresql",), port="5432", programs=("postgres", "postmaster", "postgresql"))
PAF = _SERVER._replace(holds_crashed_instances=True)
PGSQL = _SERVER._replace(
    address_parameter="master_ip", nodes_parameter="node_list", records_status=True,
    bans_standbys=lambda given: given.get("rep_mode") == "sync" and len(given.get("node_list", "").split()) >= 3,
    has_write_timeout=lambda given, _: "sync" in given.possible("rep_mode"),
)  # fmt: skip
PROFILES = {"pgsqlms": PAF, "pgsql": PGSQL}
