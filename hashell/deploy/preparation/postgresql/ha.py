"""Preparation of the nodes for ocf:hashell:postgresql: one stopped database, which the agent copies to the others."""

from __future__ import annotations

import os
import re
import shlex
import ssl
from collections.abc import Iterator
from functools import partial
from pathlib import Path

from hashell.client.diagnostics import Note, Warned, failed
from hashell.client.host import Host, last_line
from hashell.deploy.preparation.postgresql.adoption import ADOPTED, Adoption
from hashell.deploy.preparation.postgresql.instances import DEFAULT_PORT, GUARD_FILE, Postgresql
from hashell.deploy.preparation.site import Facts, Node, problem
from hashell.deploy.preparation.tasks import SEARCH_PATH, Call, Command, File, Stage, Task, copy_files
from hashell.grammar.render.formatter import format_text
from hashell.grammar.render.quoting import name_value
from hashell.model.data_records import find_holders
from hashell.model.diagnostics import Diagnostic
from hashell.model.election import read_record
from hashell.model.workloads import profile_of
from hashell.model.workloads.holds import find_last_primary
from hashell.model.workloads.postgresql import DEFAULT_SOCKETS, OWN, PAF
from hashell.model.workloads.postgresql_settings import CONF, HBA, IDENT, VERSIONS
from hashell.system.limited_reads import read_file

# In the data directory, so that every copy and every backup of the database has them.
_CERTIFICATE, _KEY = "cluster.crt", "cluster.key"
_TLS = {"ssl": "on", "ssl_cert_file": _CERTIFICATE, "ssl_key_file": _KEY}
_LOCAL_RULES = ["local all all peer", *(f"host all all {each} scram-sha-256" for each in ("127.0.0.1/32", "::1/128"))]
# libpq before version 15 looks for an address among the DNS names.
_GENERATE = """
runuser -u postgres -- openssl req -x509 -newkey rsa:2048 -nodes -days 3650 -subj /CN={ip} \\
    -addext basicConstraints=critical,CA:FALSE -addext subjectAltName={names} -keyout {key} -out {certificate}
"""
# The contents move, because the directory can be a mount point.
_SET_ASIDE = """
old={data}.old-$(date +%Y%m%dT%H%M%S)
install -d -o postgres -g postgres -m 700 "$old"
find -H {data} -mindepth 1 -maxdepth 1 -exec mv -t "$old" {{}} +
"""
_MOVE_OVERRIDES = f"cd {{data}} && cat postgresql.auto.conf >>{ADOPTED} && sync {ADOPTED} && : >postgresql.auto.conf"
_FIND_AGENT = "! command -v hashell >/dev/null || hashell ra info ocf:hashell:postgresql >/dev/null || echo lacks agent"


class PostgresqlHa(Postgresql):
    """Adopts a database, creates one, or takes over all instances of PAF. No database is deleted."""

    page = "docs/recipes/postgresql-ha.md"
    can_empty_mount_point = can_keep_replica = True
    exempt = ("pghost",)
    paf = ""  #: the primitive of PAF that this wizard replaces

    def inspect(self) -> None:
        self._clone, self._has_address = "", False
        if query := self.query:
            for each in query.primitives():
                profile = profile_of(query.agent(each))
                if profile in (PAF, OWN) and (clone := next(each.iterancestors("clone", "master"), None)) is not None:
                    self._clone, self.paf = clone.get("id", ""), each.get("id", "") if profile == PAF else ""
            addresses = [query.parameters(each).get("ip") for each in query.primitives()]
            self._has_address = bool(self._clone) and self.values["ip"] in addresses
        super().inspect()
        self._adoption = Adoption(self.site.hosts[self.primary], self._confdir, self.datadir)
        self._settings = dict(self._adoption.settings)
        # Clients may verify a certificate that the database has already.
        self._keeps_certificate = "ssl_cert_file" in self._settings and not self.values["certificate"]
        if not self._keeps_certificate:
            self._settings |= _TLS
        if self.parameters and not self.paf:
            pairs = self.parameters.items()
            self._settings = {name.removeprefix(CONF): value for name, value in pairs if name.startswith(CONF)}

    def _choose_primary(self) -> str:
        """With PAF, return the node whose settings are adopted. After a stop, only the CIB shows the last primary."""
        if self.paf and self.query:
            facts, cib = self.instances, self.query.root
            last = find_last_primary(cib, self.paf) or " ".join(find_holders(cib, self.paf))
            ranks = {name: (not each.get("system"), name != last, each.get("standby")) for name, each in facts.items()}
            return min(ranks, key=ranks.__getitem__)
        if self.query and (record := read_record(self.query.root, self.server)) and record.primary in self.instances:
            return record.primary
        return super()._choose_primary()

    def list_packages(self, node: Node) -> list[str]:
        return [*super().list_packages(node), "openssl", "resource-agents"]

    def derive_values(self) -> dict[str, str]:
        sockets = self._adoption.sockets
        return {**super().derive_values(), "pghost": "" if sockets == DEFAULT_SOCKETS else sockets}

    def adapt(self, text: str) -> str:
        """Add the settings and rules. The address that a converted cluster has keeps its id and its constraints."""
        rules = {HBA: [*(self._adoption.hba or _LOCAL_RULES), *self._list_client_rules()], IDENT: self._adoption.ident}
        words = [name_value(CONF + name, value) for name, value in self._settings.items()]
        for prefix, lines in rules.items():
            words += [name_value(f"{prefix}{number}0", rule) for number, rule in enumerate(dict.fromkeys(lines), 1)]
        server, *others = re.sub(r"\\\n\s*", "", text).strip().splitlines()
        head, _, operations = server.partition(" op ")
        ids = {each.get("id") for each in self.query.primitives()} if self.query else set()
        if self._has_address and (self.paf or f"{self.values['id']}-ip" not in ids):
            others = [line for line in others if not re.search(rf"\s{re.escape(self.values['id'])}-ip[\s:]", line)]
        if self.query and self.query.root.xpath("//primitive[@type='remote'] | //nvpair[@name='remote-node']"):
            clone = self.values["id"]
            others.append(f"location {clone}-on-members {clone} resource-discovery=never rule -inf: #kind ne cluster")
        return format_text("\n".join([f"{head} {' '.join(words)} op {operations}", *others, ""]))

    def check_unmanaged(self) -> Iterator[Diagnostic]:
        if not self.paf:
            yield from super().check_unmanaged()
        elif self._clone != self.values["id"] or not self._has_address:
            message = f"the cluster runs PostgreSQL with PAF as {self._clone}"
            hint = f"to convert it, give id={self._clone}, and its present address as ip="
            yield problem(message, hint, reason="already-configured")

    def list_replaced(self) -> list[str]:
        return [self._clone, self.paf] if self.paf else []

    def _check_addresses(self) -> Iterator[Diagnostic]:
        if self.is_repeated or not self._has_address:
            yield from super()._check_addresses()
        if self.values["read_ip"] == self.values["ip"]:
            yield problem("read_ip= and ip= are the same", "choose two addresses", reason="conflicting-arguments")
        elif self.values["read_ip"]:
            yield from self.check_address("read_ip")

    def _check_nodes(self, names: list[str]) -> Iterator[Diagnostic]:
        if not (2 <= len(names) <= 5 and self.site.has_third_vote):
            message = f"postgresql-ha needs three to five nodes, or two and a voter, but the cluster has {len(names)}"
            hint = "see docs/operate/quorum.md" if len(names) < 3 else f"follow {self.page}, and ban the other nodes"
            yield problem(message, hint, reason="unsupported-feature")
        facts = self.site.map_nodes(lambda node: Facts.read(node.host, _FIND_AGENT)) if self.query else {}
        if older := [name for name, each in facts.items() if each.get("lacks")]:
            message = f"the release of hashell on {', '.join(older)} has no agent ocf:hashell:postgresql"
            yield problem(message, "upgrade it first; see docs/operate/upgrading.md", reason="unsupported-feature")
        yield from super()._check_nodes(names)

    def _find_obstacle(self, name: str, instance: Facts) -> str:
        if self.paf and instance.list_values("instance") == [f"{self.version}/main"]:
            return "" if instance.get("datadir") == self.datadir else f"its data directory is not {self.datadir}"
        if name == self.primary and instance.get("instance") and not instance.get("system"):
            return f"{self.datadir} holds no database"
        return super()._find_obstacle(name, instance)

    def _check_primary(self, instance: Facts) -> Iterator[Diagnostic]:
        if self.version and self.version not in map(str, VERSIONS):
            message = f"{self.primary}: PostgreSQL {self.version} is not supported"
            yield problem(message, f"use {VERSIONS[0]} to {VERSIONS[-1]}", reason="unsupported-feature")
        yield from self._adoption.findings
        for setting, path in self._list_outside_files().items():
            test = f"test -e {shlex.quote(path)}"
            if lacking := [name for name, host in self.site.hosts.items() if host.run(test).returncode]:
                message = f"{setting} is {path}, which is missing on {', '.join(lacking)}"
                hint = "copy it there, or name a certificate with certificate= and key="
                yield problem(message, hint, reason="no-such-file")
        if self.values["certificate"] or self.values["key"]:
            try:
                context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
                context.load_cert_chain(*self._list_own_files(), password="")
            except OSError as error:
                hint = "name a PEM certificate and its key, which must have no passphrase"
                yield problem(f"cannot use certificate= and key=: {error.strerror}", hint, reason="cannot-read")

    def _list_outside_files(self) -> dict[str, str]:
        """Return the settings that name a file which a copy of the data directory lacks."""
        files = {name: path for name, path in self._settings.items() if name.endswith("_file") and path[:1] == "/"}
        return {name: path for name, path in files.items() if not path.startswith(f"{self.datadir}/")}

    def _check_new_standby(self, name: str) -> Iterator[Diagnostic]:
        yield from super()._check_new_standby(name)
        for setting in ("archive_command", "restore_command"):
            program = self._settings.get(setting, "").partition(" ")[0]
            if program and self.site.hosts[name].run(f"command -v {shlex.quote(program)}").returncode:
                message = f"{name} lacks {program}, so its {setting} will fail"
                yield Warned(message=message, hint="set it up there; see docs/recipes/postgresql-backups.md")

    def _list_own_files(self) -> tuple[str, str]:
        return os.path.expanduser(self.values["certificate"]), os.path.expanduser(self.values["key"])

    def _check_standbys(self) -> Iterator[Diagnostic]:
        if not self.paf:
            yield from super()._check_standbys()
        elif len({each.get("system") for each in self.instances.values()} - {""}) > 1:
            yield problem("the nodes of PAF hold different databases", "rebuild the standbys", reason="disk-in-use")

    def list_stages(self) -> list[Stage]:
        site, data = self.site, shlex.quote(self.datadir)
        disabling = self._build_disabling(), File(f"{self._confdir}/start.conf", "disabled\n")
        if self.is_repeated:
            return [{name: [*self._list_standby_tasks(name), *disabling] for name in self.targets.hosts}]
        others = [name for name in site.hosts if name != self.primary]
        overrides = shlex.join(["runuser", "-u", "postgres", "--", "sh", "-c", _MOVE_OVERRIDES.format(data=data)])
        adopt = Command("adopt what ALTER SYSTEM has set", overrides, f"! grep -qs '^[^#]' {data}/postgresql.auto.conf")
        certify = Call(f"install the certificate as {self.datadir}/{_CERTIFICATE}", self._install_certificate)
        tls: list[Task] = [] if self._keeps_certificate else [certify]
        first = tls if self.values["certificate"] or not tls else [self._build_generation()]
        if self.paf:
            guard = Command("remove the guard of PAF", f"rm -f {GUARD_FILE}\nsystemctl daemon-reload")
            stages: list[Stage] = [{self.primary: [*first, adopt]}, {name: [*tls, adopt] for name in others}]
            stages.append(site.on_all(guard))
        else:
            standby = [*self._list_emptying(), self._build_configuration_copy()]  # Debian's psql reads those files
            stages = [{self.primary: [self._build_creation(), *first]}, dict.fromkeys(others, standby)]
            stages.append({self.primary: [self._build_stop(), adopt]})  # last, so that its clients are served longest
        return [*stages, site.on_all(*disabling)]

    def _list_emptying(self, kept: str = "") -> list[Task]:
        """Return the tasks that empty a standby's data directory, unless it has the database system `kept` by then."""
        data = shlex.quote(self.datadir)
        is_done = f'test -z "$(ls -A {data})"'
        is_done += f" || od -An -tx8 -N8 {data}/global/pg_control | grep -qw {kept}" if kept else ""
        title = f"keep any other database as {self.datadir}.old-TIME"
        return [self._build_stop(), Command(title, _SET_ASIDE.format(data=data), is_done)]

    def _list_standby_tasks(self, name: str) -> list[Task]:
        """Return what a new node of the running cluster needs. The agent then copies or rewinds the database."""
        data, source = shlex.quote(self.datadir), self.site.hosts[self.primary]
        kept = self.system if self.replicas[name].get("system") != self.system else ""
        tasks = self._list_emptying(kept) if self._is_foreign(name) else []
        create = "install -d -o postgres -g postgres"
        script = f"{create} /var/lib/postgresql/{self.version}\n{create} -m 700 {data}"
        script += f"\nchown -R postgres: {data}/."  # a reinstallation can change the account's id
        tasks.append(Command(f"create {self.datadir}", script))
        if not source.run(f"test -d {self._confdir}").returncode:
            tasks.append(self._build_configuration_copy())
        for path in self._list_outside_files().values():
            copy = partial(copy_files, source, [path], packing="--dereference", unpacking="--skip-old-files")
            tasks.append(Call(f"copy {path} from {self.primary}, unless it exists", copy))
        return tasks

    def _build_generation(self) -> Command:
        addresses = filter(None, (self.values["ip"], self.values["read_ip"]))
        names = ",".join(f"IP:{address},DNS:{address}" for address in addresses)
        key, certificate = (shlex.quote(f"{self.datadir}/{name}") for name in (_KEY, _CERTIFICATE))
        script = _GENERATE.format(ip=self.values["ip"], names=names, key=key, certificate=certificate)
        return Command("generate a certificate", script)

    def _install_certificate(self, host: Host) -> None:
        """Give a node the user's certificate and key, or else those that the primary has generated."""
        for name, own in zip((_CERTIFICATE, _KEY), self._list_own_files()):
            path = Path(self.datadir, name)
            content = read_file(own) if own else self.site.hosts[self.primary].read(path)
            # Not as root, because the directory's owner could redirect that with a link.
            write = shlex.join(["runuser", "-u", "postgres", "--", "tee", str(path)])
            result = host.run(f"{SEARCH_PATH}; umask 077; cd /; {write} >/dev/null", content)
            if result.returncode:
                message = f"{host.name}: cannot write {path}: {last_line(result.stderr)}"
                raise failed(message, "correct that, then repeat the command", reason="cannot-write")

    def list_advice(self, promoted: str) -> Iterator[Diagnostic]:
        create = "sudo -u postgres createuser --pwprompt app && sudo -u postgres createdb --owner app app"
        yield Note(message=f"to create a role and its database, run on the primary, now {promoted}: {create}")
        port = "" if self.port == DEFAULT_PORT else f" port={self.port}"
        certificate = Path(self.datadir, _CERTIFICATE)
        is_generated = self._settings.get("ssl_cert_file") == _CERTIFICATE and not self.values["certificate"]
        tls = f" sslmode=verify-full sslrootcert={_CERTIFICATE}" if is_generated else ""
        copy = f"copy {certificate} to the client, and " if is_generated else ""
        yield Note(message=f'to connect, {copy}run: psql "host={self.values["ip"]}{port} user=app{tls}"')
        if self.values["read_ip"]:
            yield Note(message=f"for read-only queries, use host={self.values['read_ip']}")
