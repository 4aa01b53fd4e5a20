"""The profile of Galera, and the query for whether a node is a synchronized member of the primary component."""

from collections.abc import Generator, Mapping

from hashell.model.replica_state import Answer, Command, State
from hashell.model.values.scalars import is_true
from hashell.model.workloads.mariadb import SERVER, build_client

# The agent takes its defaults from this shell file. The shell's errors could quote the password.
_READ_LOGIN = """for file in /etc/sysconfig/clustercheck /etc/default/clustercheck; do
    if test -f $file; then . $file >/dev/null 2>&1; break; fi
done; printf '%s\\n' "$MYSQL_USERNAME" "$MYSQL_PASSWORD" "$MYSQL_HOST" "$MYSQL_PORT"
"""
_SQL = """SHOW GLOBAL STATUS WHERE Variable_name IN ('wsrep_cluster_status', 'wsrep_local_state_comment');
SHOW GLOBAL VARIABLES WHERE Variable_name IN ('wsrep_on', 'wsrep_provider_options', 'wsrep_reject_queries');"""


def query_galera(params: Mapping[str, str], node: str) -> Generator[Command, str, Answer]:
    user, stored, host, port, _ = (yield Command(("sh", "-c", _READ_LOGIN))).split("\n")
    password = "" if is_true(params.get("check_passwd_use_empty")) else params.get("check_passwd") or stored or None
    options = [f"--{name}={value}" for name, value in (("host", host), ("port", port)) if value]
    output = yield build_client(params, _SQL, params.get("check_user") or user or "root", password, *options)
    row = dict(line.partition("\t")[::2] for line in output.split("\n"))
    defects = ["wsrep_on is OFF, so its writes are not replicated"] if row["wsrep_on"] == "OFF" else []
    for name in ("pc.ignore_sb", "pc.ignore_quorum"):
        if f"{name} = true" in row["wsrep_provider_options"]:
            defects.append(f"{name} is true, so both sides of a network split accept writes")
    state, cause, local = State.CURRENT, "", row.get("wsrep_local_state_comment", "").partition(":")[0]
    if row["wsrep_cluster_status"] != "Primary":
        state, cause = State.BLOCKED, "it is not in Galera's primary component"
    elif local not in ("Synced", "Donor/Desynced"):
        state, cause = State.BEHIND, f"its Galera state is {local}"
    elif row["wsrep_reject_queries"] != "NONE":
        state, cause = State.BLOCKED, f"wsrep_reject_queries is {row['wsrep_reject_queries']}"
    return Answer(state, cause, is_primary=state is not State.BEHIND, defects=tuple(defects))


_SERVER = SERVER._replace(workload="galera", always_replicates=True, compares_replicas=True)
PROFILES = {
    "galera": _SERVER._replace(nodes_parameter="wsrep_cluster_address", runs_standbys=False, query=query_galera)
}
