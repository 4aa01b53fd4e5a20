"""What the PostgreSQL wizards share: finding the nodes' databases, and choosing the one that becomes the primary."""

from __future__ import annotations

import re
import shlex
from collections.abc import Collection, Iterator, Sequence
from functools import partial

from hashell.client.diagnostics import Warned
from hashell.deploy.preparation.base import Preparation, simulate_install
from hashell.deploy.preparation.site import Facts, Node, find_subnet, list_addresses_beside, problem
from hashell.deploy.preparation.tasks import Call, Command, File, Task, copy_files
from hashell.model.diagnostics import Diagnostic
from hashell.model.election import read_record

GUARD_FILE = "/etc/systemd/system/hashelld.service.d/paf.conf"
DEFAULT_PORT = "5432"
#: Marks a base backup of the PAF wizard until the server first starts from it.
LABEL = "hashell-wizard"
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
    grep -qsx 'LABEL: {LABEL}' backup_label && echo "copy yes"
    grep -soE '^(listen_addresses|primary_conninfo|primary_slot_name|synchronous_standby_names)' postgresql.auto.conf |
        sed 's/^/override /'
    conf=/etc/postgresql/$version/$name
    server="runuser -u $owner -- /usr/lib/postgresql/$version/bin/postgres -D $conf"
    echo "commit $($server -C synchronous_commit 2>/dev/null)"
    later=$(LC_ALL=C ls -d $conf/conf.d/*.conf 2>/dev/null | LC_ALL=C awk -v own=$conf/conf.d/cluster.conf '$0 > own')
    {{ sed '1,/^include_dir/d' $conf/postgresql.conf; cat /dev/null $later; }} 2>/dev/null |
        grep -ioE '^[[:space:]]*(listen_addresses|primary_conninfo|synchronous_standby_names)' | sed 's/^ */later /'
done
"""
# The place of a standby's copy is the primary's data directory, which need not be the standby's own.
_READ_TARGET = """
mountpoint -q {data} && echo "mounted yes"
test -n "$(ls -AI lost+found {data})" && echo "occupied yes"
parent=$(dirname {data})
! mountpoint -q {data} || parent={data}
until test -d "$parent"; do parent=$(dirname "$parent"); done
df -Pk "$parent" | awk 'NR == 2 {{ print "free", $4 }}'
"""
# The instance that the resource names, which Debian's tools need not know.
_READ_REPLICA = """
test -x {bindir}/pg_ctl && echo "server yes"
echo "system $(od -An -tx8 -N8 {data}/global/pg_control)"
locale -a | sed 's/^/locale /'
cd {data} || exit
find base -regex '.*/[0-9]+' | awk -F/ '$NF >= 16384 {{ print "data yes"; exit }}'
test -e standby.signal && echo "standby yes"
grep -qsx postgres "/proc/$(head -n 1 postmaster.pid)/comm" && echo "running yes"
"""
_NO_CREATION = "/etc/postgresql-common/createcluster.d/hashell.conf"


class Postgresql(Preparation):
    """Makes an existing database, or else a new one, the primary. A repeated run adds standbys."""

    service_agents = ("pgsqlms", "pgsql", "postgresql")
    needs_fencing = has_replicas = True
    can_empty_mount_point = can_keep_replica = False
    version, datadir, port, primary = "", "", DEFAULT_PORT, ""

    def inspect(self) -> None:
        self.instances = self.site.map_nodes(lambda node: Facts.read(node.host, _READ_INSTANCE))
        self.primary = self._choose_primary()
        source = self.instances[self.primary]
        self.version = source.get("instance").partition("/")[0] or self._find_version()
        self.datadir = source.get("datadir") or f"/var/lib/postgresql/{self.version}/main"
        self.port = source.get("port") or DEFAULT_PORT
        # After a major upgrade, only the resource says which instance is the cluster's.
        primitives = self.query.primitives() if self.query else ()
        server = next((each for each in primitives if each.get("id") == self.server), None)
        self.parameters = dict(self.query.parameters(server)) if self.query and server is not None else {}
        if self.server not in self.list_replaced() and (
            version := re.fullmatch(r"/usr/lib/postgresql/(\d+)/bin", self.parameters.get("bindir", ""))
        ):
            self.version, self.port = version[1], self.parameters.get("pgport", DEFAULT_PORT)
            self.datadir = self.parameters.get("datadir", self.datadir)

    def repeat(self, active: Sequence[str], barred: Collection[str], unfinished: Collection[str]) -> None:
        script = _READ_REPLICA.format(bindir=self._bindir, data=shlex.quote(self.datadir))
        self.replicas = self.site.map_nodes(lambda node: Facts.read(node.host, script))
        # A stopped resource has no active node, and a new host may have a database of its own.
        record = read_record(self.query.root, self.server) if self.query else None
        self.system = f"{int(record.system):016x}" if record and record.system.isdecimal() else ""
        systems = {name: each.get("system") for name, each in self.replicas.items()}
        holders = [name for name, system in systems.items() if system and self.system in ("", system)]
        members = [name for name in holders if name not in (*self.site.newcomers, *unfinished)]
        ranked = sorted(members, key=lambda name: ([*active, name].index(name), name != self.primary))
        self.system = systems[ranked[0]] if ranked else self.system
        super().repeat(active, barred, unfinished)
        self.source = next(iter(self.site.select(ranked[:1]).nodes), None)
        self.primary = self.source.name if self.source else self.primary
        self.is_running = self.primary in active

    def lacks_service(self, node: Node) -> bool:
        replica = self.replicas[node.name]
        return not replica.get("server") or self._is_foreign(node.name)

    def _is_foreign(self, name: str) -> bool:
        """Return whether a node has another database in the place of the cluster's, or a copy with its own writes."""
        replica = self.replicas[name]
        if replica.get("system") != self.system:
            return bool(replica.get("system"))
        nodes = self.query.root.iterfind("configuration/nodes/node") if self.query else ()
        is_unused = replica.get("standby") or self.instances[name].get("copy")
        return not is_unused and name not in {node.get("uname") for node in nodes}

    @property
    def server(self) -> str:
        return f"{self.values['id']}-server"

    @property
    def _confdir(self) -> str:
        return f"/etc/postgresql/{self.version}/main"

    @property
    def _bindir(self) -> str:
        return f"/usr/lib/postgresql/{self.version}/bin"

    @property
    def _unit(self) -> str:
        return f"postgresql@{self.version}-main"

    def _choose_primary(self) -> str:
        """Return the node with the data, preferring an original to the copy from an interrupted run."""

        def rank(name: str) -> tuple[bool, ...]:
            facts = self.instances[name]
            return name in self._erased, not facts.get("data"), bool(facts.get("copy")), not facts.get("system")

        return min(self.instances, key=rank)

    def _find_version(self) -> str:
        """Return the version that a node has installed, or else the one that its distribution offers, or ""."""
        installed = " ".join(name for each in self.instances.values() for name in each.list_values("installed"))
        if found := re.search(r"postgresql-(\d+)", installed):
            return found[1]
        _, output = simulate_install(self.site.hosts[self.primary], ["postgresql"])
        found = re.search(r"^Inst postgresql-(\d+) ", output, re.MULTILINE)
        return found[1] if found else ""

    def list_packages(self, node: Node) -> list[str]:
        names = [f"postgresql-{self.version}" if self.version else "postgresql"]
        if self.version:  # a promoted standby needs the primary's extensions
            installed = self.instances[self.primary].list_values("installed")
            names += [name for name in installed if name.startswith(f"postgresql-{self.version}-")]
        return names

    def list_installation(self, node: Node) -> list[Task]:
        if not self.is_repeated:
            return super().list_installation(node)
        # Debian would create and start a database of its own, or start a replica that has survived a reinstallation.
        restore = Command(f"remove {_NO_CREATION}", f"rm {_NO_CREATION}")
        return [File(_NO_CREATION, "create_main_cluster = false\n"), *super().list_installation(node), restore]

    def derive_values(self) -> dict[str, str]:
        return {
            "bindir": self._bindir,
            "datadir": self.datadir,
            "pgport": "" if self.port == DEFAULT_PORT else self.port,
            "copies": str(len(self.site.nodes)),
        }

    def check(self) -> Iterator[Diagnostic]:
        site, address = self.site, self.values["ip"]
        if site.is_complete:
            yield from self._check_nodes(list(site.hosts))
        yield from self._check_addresses()
        yield from self.check_service_port(list_addresses_beside(site, address), int(self.port), "postgres")
        if self.is_repeated:
            yield from self.check_source()
            for name in self.targets.hosts if self.source else ():
                yield from self._check_new_standby(name)
            return
        for name, instance in self.instances.items():
            if obstacle := self._find_obstacle(name, instance):
                yield problem(f"{name}: {obstacle}", f"follow {self.page} instead", reason="unsupported-feature")
        yield from self._check_primary(self.instances[self.primary])
        yield from self._check_standbys()

    def _check_addresses(self) -> Iterator[Diagnostic]:
        return self.check_address()

    def _check_new_standby(self, name: str) -> Iterator[Diagnostic]:
        """Yield what keeps a node from becoming a standby of the running cluster."""
        instance, replica, model = self.instances[name], self.replicas[name], self.replicas[self.primary]
        if others := [each for each in instance.list_values("instance") if each != f"{self.version}/main"]:
            message = f"{name}: the wizard handles only the instance {self.version}/main, but found {', '.join(others)}"
            yield problem(message, f"follow {self.page} instead", reason="unsupported-feature")
        elif replica.get("running") and not self._is_foreign(name):
            message = f"{name} runs a copy of the cluster's database by itself"
            yield problem(message, "stop that server", reason="disk-in-use")
        elif self._holds_other_data(name) and name not in self._erased:
            message = f"{name} holds another database with data"
            hint = f"to keep it as {self.datadir}.old-TIME and use the cluster's, add erase={name}"
            yield problem(message, hint, reason="disk-in-use")
        elif self._is_foreign(name) or not (replica.get("system") and self.can_keep_replica):
            yield from self._check_target(name)
        if lacking := sorted({*model.list_values("locale")} - {*replica.list_values("locale")}):
            message = f"{name} lacks locales of {self.primary}, without which it may not start: {' '.join(lacking)}"
            yield Warned(message=message, hint=f"on {name}: dpkg-reconfigure locales")

    def _holds_other_data(self, name: str) -> bool:
        instance = self.instances[name]  # Debian's instance may have another directory than the cluster's
        is_elsewhere = instance.get("data") and instance.get("system") != self.system
        return bool(is_elsewhere or (self._is_foreign(name) and self.replicas[name].get("data")))

    def _check_nodes(self, names: list[str]) -> Iterator[Diagnostic]:
        if (unknown := [name for name in self._erased if name not in names]) and not self.is_repeated:
            yield problem(f"erase={unknown[0]} is not a node", f"nodes: {' '.join(names)}", reason="no-such-node")
        elif self.primary in self._erased and not self.is_repeated:
            yield problem("erase= names every node", "leave out the primary's node", reason="conflicting-arguments")

    def _check_primary(self, instance: Facts) -> Iterator[Diagnostic]:
        """Yield a problem for each setting of an existing database that the wizard cannot handle."""
        raise NotImplementedError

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
        if target.get("mounted") and not self.can_empty_mount_point:
            message = f"{name}: {self.datadir} is a mount point, which cannot be replaced with a copy"
            yield problem(message, f"follow {self.page} instead", reason="unsupported-feature")
        elif target.get("occupied") and own != self.datadir and not (self.is_repeated and self._is_foreign(name)):
            message = f"{name}: {self.datadir} has other files, but the copy of the database needs that path"
            yield problem(message, "move them elsewhere", reason="file-exists")
        elif int(target.get("free") or needed) < needed:
            message = f"{name}: the copy of the database needs {needed // 1024} MiB beside {self.datadir}"
            yield problem(message, "free that space", reason="cannot-write")

    def _is_unused_copy(self, name: str) -> bool:
        instance = self.instances[name]
        return bool(instance.get("copy")) and instance.get("system") == self.instances[self.primary].get("system")

    def _list_client_rules(self) -> list[str]:
        """Return the access rules for `clients=`. Without that, an existing database admits no further clients."""
        default = "" if self.instances[self.primary].get("data") else find_subnet(self.site, self.values["ip"])
        networks = (self.values["clients"] or default).replace(",", " ").split()
        return [f"host all all {network} scram-sha-256" for network in networks]

    def _build_creation(self) -> Command:
        create = f"pg_createcluster {self.version} main"
        return Command("create the database", create, f"test -f {self._confdir}/postgresql.conf")

    def _build_disabling(self) -> Command:
        return Command("leave the start of PostgreSQL to the cluster", f"systemctl disable postgresql {self._unit}")

    def _build_stop(self) -> Command:
        is_stopped = f"! pg_ctlcluster {self.version} main status"
        return Command("stop PostgreSQL", f"systemctl stop postgresql {self._unit}\n{is_stopped}")

    def _build_configuration_copy(self) -> Call:
        """Return the task that gives a standby the primary's settings and access rules."""
        copy = partial(copy_files, self.site.hosts[self.primary], [self._confdir], unpacking="--backup=numbered")
        return Call(f"copy {self._confdir} from {self.primary}", copy)
