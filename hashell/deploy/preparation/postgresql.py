"""Preparation of the nodes for PostgreSQL with PAF: one primary, and a copy of it on every other node."""

from __future__ import annotations

import re
import secrets
import shlex
from collections.abc import Iterator

from hashell.client.diagnostics import failed
from hashell.client.host import Host, last_line
from hashell.deploy.preparation.site import (
    TOOLS,
    Facts,
    Preparation,
    check_service_port,
    check_virtual_ip,
    find_subnet,
    list_addresses_beside,
    problem,
    simulate_install,
)
from hashell.deploy.preparation.tasks import Call, Command, File, Stage, Task
from hashell.model.diagnostics import Diagnostic

#: Marks a base backup of this wizard until the server first starts from it.
_LABEL = "hashell-wizard"
# Objects that users create have numbers from 16384. The first bytes of pg_control identify the database system.
_READ_INSTANCE = f"""
dpkg-query -W -f '${{db:Status-Status}} ${{Package}}\\n' 'postgresql-[0-9]*' 2>/dev/null
for data in /var/lib/postgresql/*/main; do test -f $data/PG_VERSION && echo "directory $data"; done
pg_lsclusters --no-header 2>/dev/null | while read -r version name port status owner data rest; do
    echo "instance $version/$name"
    echo "port $port"
    echo "datadir $data"
    grep -qs '^include_dir.*conf\\.d' /etc/postgresql/$version/$name/postgresql.conf && echo "includes yes"
    cd "$data" 2>/dev/null || continue
    echo "size $(du -Lsk . | cut -f1)"
    echo "system $(od -An -tx8 -N8 global/pg_control)"
    find base -regex '.*/[0-9]+' | awk -F/ '$NF >= 16384 {{ print "data yes"; exit }}'
    test -n "$(ls pg_tblspc)" && echo "tablespaces yes"
    test -e standby.signal && echo "standby yes"
    grep -qsx 'LABEL: {_LABEL}' backup_label && echo "copy yes"
    grep -soE '^(listen_addresses|primary_conninfo|primary_slot_name|synchronous_standby_names)' postgresql.auto.conf |
        sed 's/^/override /'
done
"""
# The place of a standby's copy is the primary's data directory, which need not be the standby's own.
_READ_TARGET = """
mountpoint -q {data} && echo "mounted yes"
test -n "$(ls -A {data})" && echo "occupied yes"
parent=$(dirname {data})
until test -d "$parent"; do parent=$(dirname "$parent"); done
df -Pk "$parent" | awk 'NR == 2 {{ print "free", $4 }}'
"""
_SETTINGS = """\
listen_addresses = '*'
wal_keep_size = 1GB
logging_collector = on
primary_conninfo = 'host={ip} user={user}{port} application_name={node} \
keepalives_idle=1 keepalives_interval=1 tcp_user_timeout=7000'
wal_receiver_timeout = 15s
wal_retrieve_retry_interval = 500ms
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
printf '%s\\n' "$password" "$password" | setsid -w {psql} -c '\\password {user}'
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
_DEFAULT_PORT = "5432"


class PostgresqlPaf(Preparation):
    """Makes an existing database, or else a new one, the primary. No database is deleted, except an unused copy."""

    page = "docs/recipes/postgresql-paf.md"
    service_agents = ("pgsqlms", "pgsql", "postgresql")
    needs_fencing = has_replicas = True
    version, datadir, port, primary = "", "", _DEFAULT_PORT, ""

    def inspect(self) -> None:
        self.instances = self.site.map_nodes(lambda node: Facts.read(node.host, _READ_INSTANCE))
        self.primary = self._choose_primary()
        source = self.instances[self.primary]
        self.version = source.get("instance").partition("/")[0] or self._find_version()
        self.datadir = source.get("datadir") or f"/var/lib/postgresql/{self.version}/main"
        self.port = source.get("port") or _DEFAULT_PORT

    @property
    def _confdir(self) -> str:
        return f"/etc/postgresql/{self.version}/main"

    def _choose_primary(self) -> str:
        """Return the node with the data, preferring an original to the copy from an interrupted run."""

        def rank(name: str) -> tuple[bool, ...]:
            instance = self.instances[name]
            return name in self._erased, not instance.get("data"), bool(instance.get("copy"))

        return min(self.instances, key=rank)

    def _find_version(self) -> str:
        """Return the version that a node has installed, or else the one that its distribution offers, or ""."""
        installed = " ".join(name for each in self.instances.values() for name in each.list_values("installed"))
        if found := re.search(r"postgresql-(\d+)", installed):
            return found[1]
        _, output = simulate_install(self.site.hosts[self.primary], ["postgresql"])
        found = re.search(r"^Inst postgresql-(\d+) ", output, re.MULTILINE)
        return found[1] if found else ""

    def list_packages(self) -> list[str]:
        names = [f"postgresql-{self.version}" if self.version else "postgresql"]
        if self.version:  # a promoted standby needs the primary's extensions
            installed = self.instances[self.primary].list_values("installed")
            names += [name for name in installed if name.startswith(f"postgresql-{self.version}-")]
        return [*names, TOOLS, "resource-agents", "resource-agents-paf"]

    def derive_values(self) -> dict[str, str]:
        return {
            "bindir": f"/usr/lib/postgresql/{self.version}/bin",
            "pgdata": self._confdir,
            "datadir": self.datadir,
            "pgport": "" if self.port == _DEFAULT_PORT else self.port,
            "copies": str(len(self.site.nodes)),
        }

    def check(self) -> Iterator[Diagnostic]:
        site, address = self.site, self.values["ip"]
        if site.is_complete:
            yield from self._check_nodes(list(site.hosts))
        yield from check_virtual_ip(site, address)
        yield from check_service_port(site, list_addresses_beside(site, address), int(self.port), "postgres")
        for name, instance in self.instances.items():
            if obstacle := self._find_obstacle(name, instance):
                yield problem(f"{name}: {obstacle}", f"follow {self.page} instead", reason="unsupported-feature")
        yield from self._check_primary(self.instances[self.primary])
        yield from self._check_standbys()

    def _check_nodes(self, names: list[str]) -> Iterator[Diagnostic]:
        if len(names) < 3:
            message = "postgresql-paf needs three nodes, because a commit waits for one of the standbys"
            yield problem(message, "for two, see docs/recipes/postgresql-replicated.md", reason="unsupported-feature")
        if unknown := [name for name in self._erased if name not in names]:
            yield problem(f"erase={unknown[0]} is not a node", f"nodes: {' '.join(names)}", reason="no-such-node")
        elif self.primary in self._erased:
            yield problem("erase= names every node", "leave out the primary's node", reason="conflicting-arguments")

    def _find_obstacle(self, name: str, instance: Facts) -> str:
        """Return why the wizard cannot handle a node's installation, or ""."""
        found = instance.list_values("instance")
        if found and found != [f"{self.version}/main"]:
            return f"the wizard handles only the instance {self.version}/main, but found {', '.join(found)}"
        if not found and instance.get("directory"):
            return f"{instance.get('directory')} holds a database that has no configuration in /etc/postgresql"
        if instance.get("tablespaces"):
            return "the database has tablespaces"
        if name == self.primary and instance.get("standby"):
            return "the database is a standby, so it cannot become the primary"
        return ""

    def _check_primary(self, instance: Facts) -> Iterator[Diagnostic]:
        for setting in instance.list_values("override"):
            message = f"{self.primary}: ALTER SYSTEM has set {setting}, which would override the cluster's value"
            yield problem(message, f"in psql: ALTER SYSTEM RESET {setting}", reason="conflicting-arguments")
        if instance.get("instance") and not instance.get("includes"):
            message = f"{self.primary}: {self._confdir}/postgresql.conf does not include conf.d"
            yield problem(message, "append the line: include_dir = 'conf.d'", reason="invalid-file")

    def _check_standbys(self) -> Iterator[Diagnostic]:
        standbys = {name: each for name, each in self.instances.items() if name != self.primary}
        holders = [name for name, each in standbys.items() if each.get("data") and not self._is_unused_copy(name)]
        if kept := [name for name in holders if name not in self._erased]:
            yield problem(
                f"{', '.join([self.primary, *kept])} each hold a database with data, but only one can be the primary",
                f"name the others with erase=; for example, erase={','.join(holders)} keeps that of {self.primary}",
                reason="disk-in-use",
            )
        for name in standbys:
            yield from self._check_target(name)

    def _check_target(self, name: str) -> Iterator[Diagnostic]:
        """Yield a problem if a standby cannot take a copy at the path of the primary's data directory."""
        target = Facts.read(self.site.hosts[name], _READ_TARGET.format(data=shlex.quote(self.datadir)))
        needed = int(self.instances[self.primary].get("size") or 0) * 11 // 10
        own = self.instances[name].get("datadir") or self.instances[name].get("directory")
        if target.get("mounted"):
            message = f"{name}: {self.datadir} is a mount point, which cannot be replaced with a copy"
            yield problem(message, f"follow {self.page} instead", reason="unsupported-feature")
        elif target.get("occupied") and own != self.datadir:
            message = f"{name}: {self.datadir} has other files, but the copy of the database needs that path"
            yield problem(message, "move them elsewhere", reason="file-exists")
        elif int(target.get("free") or needed) < needed:
            message = f"{name}: the copy of the database needs {needed // 1024} MiB beside {self.datadir}"
            yield problem(message, "free that space", reason="cannot-write")

    def _is_unused_copy(self, name: str) -> bool:
        instance = self.instances[name]
        return bool(instance.get("copy")) and instance.get("system") == self.instances[self.primary].get("system")

    def list_stages(self) -> list[Stage]:
        site, user, unit = self.site, self.values["user"], f"postgresql@{self.version}-main"
        standbys = [name for name in site.hosts if name != self.primary]
        password = secrets.token_urlsafe(24)
        psql = f"runuser -u postgres -- psql -X -v ON_ERROR_STOP=1 -p {self.port}"
        synchronous = f"{self._confdir}/conf.d/cluster-synchronous.conf"
        names = ", ".join(f'"{name}"' for name in site.hosts)
        create = f"pg_createcluster {self.version} main"
        primary: list[Task] = [
            Command("create the database", create, f"test -f {self._confdir}/postgresql.conf"),
            self._build_settings(self.primary),
            *self._list_access_rules(),
            # Commits must not wait for standbys while the wizard copies the database.
            Command("restart PostgreSQL as the primary", f"rm -f {synchronous}\nsystemctl restart {unit}"),
            Command(f"create the role {user}", _CREATE_ROLE.format(psql=psql, user=user), password=password),
        ]
        is_stopped = f"! pg_ctlcluster {self.version} main status"
        stop = Command("stop PostgreSQL", f"systemctl stop postgresql {unit}\n{is_stopped}")
        return [
            site.on_all(
                Command("leave the start of PostgreSQL to the cluster", f"systemctl disable postgresql {unit}"),
                Command("store a generated password", _STORE_PASSWORD.format(user=user), password=password),
            ),
            {self.primary: primary},
            {name: [stop, *self._list_standby_tasks(name)] for name in standbys},
            site.on_all(
                stop,
                File(synchronous, f"synchronous_standby_names = 'ANY 1 ({names})'\n"),
                File("/etc/systemd/system/hashelld.service.d/paf.conf", _GUARD),
                Command("reload systemd", "systemctl daemon-reload"),
            ),
        ]

    def _build_settings(self, node: str) -> File:
        port = "" if self.port == _DEFAULT_PORT else f" port={self.port}"
        text = _SETTINGS.format(ip=self.values["ip"], user=self.values["user"], port=port, node=node)
        return File(f"{self._confdir}/conf.d/cluster.conf", text)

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
        default = "" if self.instances[self.primary].get("data") else subnet
        for clients in (self.values["clients"] or default).replace(",", " ").split():
            rule = f"host all all {clients} scram-sha-256"
            quoted = shlex.quote(rule)
            yield Command(f"add to pg_hba.conf: {rule}", f"echo {quoted} >>{file}", f"grep -qxF {quoted} {file}")

    def _list_standby_tasks(self, name: str) -> list[Task]:
        data = shlex.quote(self.datadir)
        title = f"use the copy, and keep any other database as {self.datadir}.old-TIME"
        swap = _SWAP.format(data=data)
        if self._is_unused_copy(name):
            swap = f"test ! -e {data}/backup_label || rm -r {data}{swap}"
        address = list_addresses_beside(self.site, self.values["ip"])[self.primary]
        clone = _CLONE.format(data=data, label=_LABEL, address=address, port=self.port, user=self.values["user"])
        server = f"/usr/lib/postgresql/{self.version}/bin/postgres"
        return [
            Call(f"copy {self._confdir} from {self.primary}", self._copy_configuration),
            self._build_settings(name),
            Command(f"copy the database from {self.primary}", clone),
            Command(title, swap),
            Command("check the configuration", f"runuser -u postgres -- {server} -D {self._confdir} -C port"),
        ]

    def _copy_configuration(self, host: Host) -> None:
        """Give a standby the primary's settings and access rules, which it needs when it is promoted."""
        packed = self.site.hosts[self.primary].run(f"tar -cC / {self._confdir[1:]}")
        result = packed if packed.returncode else host.run("tar --backup=numbered -xC /", packed.stdout)
        if result.returncode:
            message = f"cannot copy {self._confdir} to {host.name}: {last_line(result.stderr)}"
            raise failed(message, "correct that, then repeat the command", reason="cannot-write")
