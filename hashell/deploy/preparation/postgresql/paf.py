"""Preparation of the nodes for PostgreSQL with PAF: one primary, and a copy of it on every other node."""

from __future__ import annotations

import secrets
import shlex
from collections.abc import Iterator

from hashell.deploy.preparation.postgresql.instances import DEFAULT_PORT, GUARD_FILE, LABEL, Postgresql
from hashell.deploy.preparation.site import TOOLS, Facts, find_subnet, list_addresses_beside, problem
from hashell.deploy.preparation.tasks import Call, Command, File, Stage, Task
from hashell.model.diagnostics import Diagnostic
from hashell.model.election import count_copies

_SETTINGS = """\
# The same on all nodes. After a change, run `hashell cluster copy` on this file, and reload every server.
listen_addresses = '*'
wal_keep_size = 1GB
logging_collector = on
wal_receiver_timeout = 15s
wal_retrieve_retry_interval = 500ms
"""
_NODE_SETTINGS = """\
# This file has the name of its node. Never copy it to another one; shared settings belong in cluster.conf.
primary_conninfo = 'host={ip} user={user}{port} application_name={node} \
keepalives_idle=1 keepalives_interval=1 tcp_user_timeout=7000'
"""
# The start timeout gives a crashed standby time to replay its WAL.
_GUARD = "[Service]\nExecStartPre=hashell resource guard\nTimeoutStartSec=1h\n"
_STORE_PASSWORD = """
file=~postgres/.pgpass
install -o postgres -g postgres -m 600 /dev/null $file.new
printf '*:*:*:%s:%s\\n' {user} "$password" >$file.new
grep -svF ':{user}:' $file >>$file.new || true
mv $file.new $file
"""
# \password sends only a hash to the server, which might log it. Without a terminal, it reads standard input.
_CREATE_ROLE = """
{psql} -Atc "SELECT 1 FROM pg_roles WHERE rolname = '{user}'" | grep -q 1 ||
    {psql} -c 'CREATE ROLE {user} LOGIN REPLICATION'
printf '%s\\n' "$password" "$password" | setsid -w {psql} -c "SET password_encryption = 'scram-sha-256'" \\
    -c '\\password {user}'
"""
_CLONE = """
rm -rf {data}.hashell-new
install -d -o postgres -g postgres -m 700 {data}.hashell-new
runuser -u postgres -- pg_basebackup --checkpoint=fast --label={label} --no-password \\
    -h {address} -p {port} -U {user} -D {data}.hashell-new
"""
_SWAP = """
test ! -e {data} || mv -T {data} {data}.old-$(date +%Y%m%dT%H%M%S)
mv -T {data}.hashell-new {data}
"""


class PostgresqlPaf(Postgresql):
    """Copies the primary to the other nodes. No database is deleted, except an unused copy."""

    page = "docs/recipes/postgresql-paf.md"

    def list_packages(self) -> list[str]:
        return [*super().list_packages(), TOOLS, "resource-agents", "resource-agents-paf"]

    def derive_values(self) -> dict[str, str]:
        return {**super().derive_values(), "pgdata": self._confdir}

    def _check_nodes(self, names: list[str]) -> Iterator[Diagnostic]:
        if len(names) < 3:
            message = "postgresql-paf needs three nodes, because a commit waits for one of the standbys"
            yield problem(message, "for two, see docs/recipes/postgresql-replicated.md", reason="unsupported-feature")
        yield from super()._check_nodes(names)

    def _check_primary(self, instance: Facts) -> Iterator[Diagnostic]:
        for setting in instance.list_values("override"):
            message = f"{self.primary}: ALTER SYSTEM has set {setting}, which would override the cluster's value"
            yield problem(message, f"in psql: ALTER SYSTEM RESET {setting}", reason="conflicting-arguments")
        for setting in instance.list_values("later") if instance.get("includes") else ():
            message = f"{self.primary}: {self._confdir} sets {setting} after the place of conf.d/cluster.conf"
            yield problem(
                message, "delete that line, which would override the cluster's", reason="conflicting-arguments"
            )
        if (commit := instance.get("commit")) in ("local", "off"):
            message = f"{self.primary}: synchronous_commit is {commit}, so a failover could lose commits"
            yield problem(message, "set it to on", reason="conflicting-arguments")
        if instance.get("instance") and not instance.get("includes"):
            message = f"{self.primary}: {self._confdir}/postgresql.conf does not include conf.d"
            yield problem(message, "append the line: include_dir = 'conf.d'", reason="invalid-file")

    def list_stages(self) -> list[Stage]:
        site, user, unit = self.site, self.values["user"], self._unit
        standbys = [name for name in site.hosts if name != self.primary]
        password = secrets.token_urlsafe(24)
        psql = f"runuser -u postgres -- psql -X -v ON_ERROR_STOP=1 -p {self.port}"
        synchronous = f"{self._confdir}/conf.d/cluster-synchronous.conf"
        names = ", ".join(f'"{name}"' for name in site.hosts)
        primary: list[Task] = [
            self._build_creation(),
            *self._list_settings(self.primary),
            *self._list_access_rules(),
            # Commits must not wait for standbys while the wizard copies the database.
            Command("restart PostgreSQL as the primary", f"rm -f {synchronous}\nsystemctl restart {unit}"),
            Command(f"create the role {user}", _CREATE_ROLE.format(psql=psql, user=user), password=password),
        ]
        stop = self._build_stop()
        return [
            site.on_all(
                self._build_disabling(),
                Command("store a generated password", _STORE_PASSWORD.format(user=user), password=password),
            ),
            {self.primary: primary},
            {name: [stop, *self._list_standby_tasks(name)] for name in standbys},
            site.on_all(
                stop,
                File(synchronous, f"synchronous_standby_names = 'ANY {count_copies(len(site.hosts))} ({names})'\n"),
                File(GUARD_FILE, _GUARD),
                Command("reload systemd", "systemctl daemon-reload"),
            ),
        ]

    def _list_settings(self, node: str) -> list[File]:
        port = "" if self.port == DEFAULT_PORT else f" port={self.port}"
        text = _NODE_SETTINGS.format(ip=self.values["ip"], user=self.values["user"], port=port, node=node)
        directory = f"{self._confdir}/conf.d"
        return [File(f"{directory}/cluster.conf", _SETTINGS), File(f"{directory}/cluster-node.conf", text)]

    def _list_access_rules(self) -> Iterator[Command]:
        """Yield the additions to pg_hba.conf. An existing database keeps its rules for clients."""
        file, user, subnet = (
            f"{self._confdir}/pg_hba.conf",
            self.values["user"],
            find_subnet(self.site, self.values["ip"]),
        )
        # The rejection ends up first. It keeps a demoted primary from replicating from itself.
        for rule in (f"host replication {user} {subnet} scram-sha-256", f"host replication {user} samehost reject"):
            yield Command(f"add to pg_hba.conf: {rule}", f"sed -i '1i {rule}' {file}", f"grep -qxF '{rule}' {file}")
        for rule in self._list_client_rules():
            quoted = shlex.quote(rule)
            yield Command(f"add to pg_hba.conf: {rule}", f"echo {quoted} >>{file}", f"grep -qxF {quoted} {file}")

    def _list_standby_tasks(self, name: str) -> list[Task]:
        data = shlex.quote(self.datadir)
        title = f"use the copy, and keep any other database as {self.datadir}.old-TIME"
        swap = _SWAP.format(data=data)
        if self._is_unused_copy(name):
            swap = f"test ! -e {data}/backup_label || rm -r {data}{swap}"
        address = list_addresses_beside(self.site, self.values["ip"])[self.primary]
        clone = _CLONE.format(data=data, label=LABEL, address=address, port=self.port, user=self.values["user"])
        server = f"{self._bindir}/postgres"
        return [
            Call(f"copy {self._confdir} from {self.primary}", self._copy_configuration),
            *self._list_settings(name),
            Command(f"copy the database from {self.primary}", clone),
            Command(title, swap),
            Command("check the configuration", f"runuser -u postgres -- {server} -D {self._confdir} -C port"),
        ]
