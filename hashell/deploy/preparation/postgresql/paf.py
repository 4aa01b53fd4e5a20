"""Preparation of the nodes for PostgreSQL with PAF: one primary, and a copy of it on every other node."""

from __future__ import annotations

import re
import secrets
import shlex
from collections.abc import Iterator
from functools import partial
from pathlib import Path

from hashell.deploy.preparation.base import TOOLS
from hashell.deploy.preparation.postgresql.instances import DEFAULT_PORT, GUARD_FILE, LABEL, Postgresql
from hashell.deploy.preparation.site import Facts, Node, find_subnet, list_addresses_beside, problem
from hashell.deploy.preparation.tasks import Call, Command, File, Stage, Task, copy_files
from hashell.grammar.editable_cib import Cib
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
_STANDBY_LIST = r"""synchronous_standby_names = 'ANY (\d) \(("[^"]+"(?:, "[^"]+")*)\)'\n"""
_PASSWORDS = "/var/lib/postgresql/.pgpass"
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

    def lacks_service(self, node: Node) -> bool:
        return super().lacks_service(node) or not self.replicas[node.name].get("system")

    def check_source(self) -> Iterator[Diagnostic]:
        if self.source and (not self.is_running or self.instances[self.primary].get("standby")):
            message = f"{self.values['id']} has no primary, so {', '.join(self.targets.hosts)} cannot copy the database"
            yield problem(message, f"why {self.values['id']}", reason="cluster-unhealthy")
        yield from super().check_source()

    def list_packages(self, node: Node) -> list[str]:
        return [*super().list_packages(node), TOOLS, "resource-agents", "resource-agents-paf"]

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
        guard = File(GUARD_FILE, _GUARD), Command("reload systemd", "systemctl daemon-reload")
        if self.is_repeated:
            copy = partial(copy_files, site.hosts[self.primary], [_PASSWORDS], unpacking="--backup=numbered")
            first = self._build_disabling(), Call(f"copy {_PASSWORDS} from {self.primary}", copy)
            return [{name: [*first, *self._list_standby_tasks(name), *guard] for name in self.targets.hosts}]
        standbys = [name for name in site.hosts if name != self.primary]
        password = secrets.token_urlsafe(24)
        psql = f"runuser -u postgres -- psql -X -v ON_ERROR_STOP=1 -p {self.port}"
        synchronous = self._build_standby_list()
        primary: list[Task] = [
            self._build_creation(),
            *self._list_settings(self.primary),
            *self._list_access_rules(),
            # Commits must not wait for standbys while the wizard copies the database.
            Command("restart PostgreSQL as the primary", f"rm -f {synchronous.path}\nsystemctl restart {unit}"),
            Command(f"create the role {user}", _CREATE_ROLE.format(psql=psql, user=user), password=password),
        ]
        return [
            site.on_all(
                self._build_disabling(),
                Command("store a generated password", _STORE_PASSWORD.format(user=user), password=password),
            ),
            {self.primary: primary},
            {name: self._list_standby_tasks(name) for name in standbys},
            site.on_all(self._build_stop(), synchronous, *guard),
        ]

    def _build_standby_list(self, count: int = 0) -> File:
        """Return the file that has commits wait for `count` standbys, but at most as many as the nodes need."""
        names = [f'"{name}"' for name in self.site.hosts if name not in self.barred]
        count = min(count or len(names), count_copies(len(names)))
        text = f"synchronous_standby_names = 'ANY {count} ({', '.join(names)})'\n"
        return File(f"{self._confdir}/conf.d/cluster-synchronous.conf", text)

    def _read_standby_lists(self) -> dict[str, re.Match[str]]:
        """Return the count and the names of each node's list, unless the user has given it another form."""
        path = Path(self._build_standby_list().path)
        texts = self.site.map_nodes(lambda node: (node.host.read_optional(path) or b"").decode(errors="replace"))
        return {name: found for name, text in texts.items() if (found := re.fullmatch(_STANDBY_LIST, text))}

    def list_updates(self) -> list[Stage]:
        """Name the present nodes in the lists of standbys. A list that omits a node may do so on purpose."""
        lists = self._read_standby_lists()
        named = {name for found in lists.values() for name in re.findall('"([^"]+)"', found[2])}
        others = named - self.site.hosts.keys()
        has_remote = self.query is not None and not others.isdisjoint(Cib(self.query.root).node_names())
        if not lists or has_remote or not (self.is_recounted or others):
            return []
        file = self._build_standby_list(max(int(found[1]) for found in lists.values()))
        return [dict.fromkeys([*lists, *self.targets.hosts], (self._build_update(file),))]

    def list_endings(self) -> list[Stage]:
        """Have commits wait for as many standbys as the nodes need. Before the new ones run, that could block them."""
        file = self._build_standby_list()
        lists = self._read_standby_lists().items()
        lagging = [name for name, found in lists if f"({found[2]})" in file.text and found[0] < file.text]
        return [dict.fromkeys(lagging, (self._build_update(file),))] if lagging else []

    def _build_update(self, file: File) -> Command:
        """Return one command that writes a file and reloads the server, because a missing reload would go unnoticed."""
        new = f"{file.path}.new"
        write = f"printf %s {shlex.quote(file.text)} >{new}\nsync {new}\nmv {new} {file.path}"
        reload = f"runuser -u postgres -- {self._bindir}/pg_ctl -s reload -D {shlex.quote(self.datadir)} || true"
        return Command("update the list of synchronous standbys", f"{write}\n{reload}")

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
        shared, own = self._list_settings(name)
        # The user may have edited the shared file, and release 1.5 kept the node's name in it.
        unname = Command("remove the copied primary_conninfo", f"sed -i '/^primary_conninfo/d' {shared.path}")
        return [
            self._build_stop(),
            self._build_configuration_copy(),
            unname if self.is_repeated else shared,
            own,
            Command(f"copy the database from {self.primary}", clone),
            Command(title, swap),
            Command("check the configuration", f"runuser -u postgres -- {server} -D {self._confdir} -C port"),
        ]
