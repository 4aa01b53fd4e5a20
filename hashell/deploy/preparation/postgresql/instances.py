"""What the PostgreSQL wizards share: finding the nodes' databases, and choosing the one that becomes the primary."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator

from hashell.client.diagnostics import failed
from hashell.client.host import Host, last_line
from hashell.deploy.preparation.site import (
    Facts,
    Preparation,
    check_service_port,
    check_virtual_ip,
    find_subnet,
    list_addresses_beside,
    problem,
    simulate_install,
)
from hashell.deploy.preparation.tasks import Command
from hashell.model.diagnostics import Diagnostic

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


class Postgresql(Preparation):
    """Makes an existing database, or else a new one, the primary."""

    service_agents = ("pgsqlms", "pgsql", "postgresql")
    needs_fencing = has_replicas = True
    can_empty_mount_point = False
    version, datadir, port, primary = "", "", DEFAULT_PORT, ""

    def inspect(self) -> None:
        self.instances = self.site.map_nodes(lambda node: Facts.read(node.host, _READ_INSTANCE))
        self.primary = self._choose_primary()
        source = self.instances[self.primary]
        self.version = source.get("instance").partition("/")[0] or self._find_version()
        self.datadir = source.get("datadir") or f"/var/lib/postgresql/{self.version}/main"
        self.port = source.get("port") or DEFAULT_PORT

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

    def list_packages(self) -> list[str]:
        names = [f"postgresql-{self.version}" if self.version else "postgresql"]
        if self.version:  # a promoted standby needs the primary's extensions
            installed = self.instances[self.primary].list_values("installed")
            names += [name for name in installed if name.startswith(f"postgresql-{self.version}-")]
        return names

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
        yield from check_service_port(site, list_addresses_beside(site, address), int(self.port), "postgres")
        for name, instance in self.instances.items():
            if obstacle := self._find_obstacle(name, instance):
                yield problem(f"{name}: {obstacle}", f"follow {self.page} instead", reason="unsupported-feature")
        yield from self._check_primary(self.instances[self.primary])
        yield from self._check_standbys()

    def _check_addresses(self) -> Iterator[Diagnostic]:
        return check_virtual_ip(self.site, self.values["ip"])

    def _check_nodes(self, names: list[str]) -> Iterator[Diagnostic]:
        if unknown := [name for name in self._erased if name not in names]:
            yield problem(f"erase={unknown[0]} is not a node", f"nodes: {' '.join(names)}", reason="no-such-node")
        elif self.primary in self._erased:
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
        elif target.get("occupied") and own != self.datadir:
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

    def _copy_configuration(self, host: Host) -> None:
        """Give a standby the primary's settings and access rules, which it needs when it is promoted."""
        packed = self.site.hosts[self.primary].run(f"tar -cC / {self._confdir[1:]}")
        result = packed if packed.returncode else host.run("tar --backup=numbered -xC /", packed.stdout)
        if result.returncode:
            message = f"cannot copy {self._confdir} to {host.name}: {last_line(result.stderr)}"
            raise failed(message, "correct that, then repeat the command", reason="cannot-write")
