"""Reads the configuration files of an existing database, and turns them into parameters of hashell's agent."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator
from pathlib import Path

from hashell.client.diagnostics import Warned
from hashell.client.host import Host
from hashell.deploy.preparation.site import Facts, problem
from hashell.deploy.preparation.tasks import SEARCH_PATH
from hashell.model.diagnostics import Diagnostic
from hashell.model.workloads.postgresql_settings import CONF, REPLICATOR, list_conflicts

#: Has what ALTER SYSTEM had set, which would override the parameters if it stayed in postgresql.auto.conf.
ADOPTED = "postgresql.auto.conf.adopted"
#: These describe one host or its role, so they are left out without a warning.
_LOCAL = r"(hba|ident|external_pid)_file|data_directory|port|unix_socket_directories|listen_addresses|cluster_name"
_ROLE = "primary_conninfo|primary_slot_name|synchronous_standby_names"
_SETTING = re.compile(r"^[ \t]*([\w.]+)[ \t]*=?[ \t]*(?:'((?:[^'\\\n]|\\.|'')*)'|([^\s#']+))", re.MULTILINE)
_ESCAPES = {"''": "'", r"\b": "\b", r"\f": "\f", r"\n": "\n", r"\r": "\r", r"\t": "\t"}
_RULE = re.compile(r'(?:"[^"]*"|[^#])*')
_UNSUPPORTED_RULE = r"^include|(?:^|[\s,])@|\b(?:ldapbindpasswd|radiussecrets)="
_MAX_DEPTH = 10  # PostgreSQL's own limit for includes


class Adoption:
    """The settings and rules of one node's instance. Reading them raises HashellError if the host is lost."""

    def __init__(self, host: Host, confdir: str, datadir: str) -> None:
        self._host = host
        self.findings: list[Diagnostic] = []
        files = Path(confdir, "postgresql.conf"), Path(datadir, ADOPTED), Path(datadir, "postgresql.auto.conf")
        found = dict(pair for file in files for pair in self._read_settings(file))
        self.sockets = found.get("unix_socket_directories", "").partition(",")[0].strip()
        self.hba, self.ident = (
            list(self._read_rules(Path(found.get(f"{kind}_file", f"{confdir}/pg_{kind}.conf"))))
            for kind in ("hba", "ident")
        )
        # Debian's certificate differs between the nodes.
        self.settings = {
            name: value
            for name, value in found.items()
            if not re.fullmatch(f"{_LOCAL}|{_ROLE}", name) and "ssl-cert-snakeoil" not in value
        }
        for parameter, cause in list_conflicts({CONF + name: value for name, value in self.settings.items()}):
            name = parameter.removeprefix(CONF)
            self.findings.append(Warned(message=f"{host.name}: the setting {name} is not adopted, because {cause}"))
            del self.settings[name]

    def _read(self, file: Path) -> str:
        """Return a file's text, or "" if the database's account, which chooses these paths, could not read it."""
        return self._host.run(f"{SEARCH_PATH}; runuser -u postgres -- cat {shlex.quote(str(file))}").stdout.decode(
            errors="replace"
        )

    def _read_settings(self, file: Path, depth: int = 0) -> Iterator[tuple[str, str]]:
        for name, quoted, bare in _SETTING.findall(self._read(file) if depth <= _MAX_DEPTH else ""):
            value = bare or re.sub(r"''|\\[0-7]{1,3}|\\.", lambda match: _unescape(match[0]), quoted)
            path = file.parent / value
            if name.lower() == "include_dir":
                listing = Facts.read(self._host, f"printf 'file %s\\n' {shlex.quote(str(path))}/*.conf")
                for each in listing.list_values("file"):
                    yield from self._read_settings(Path(each), depth + 1)
            elif name.lower() in ("include", "include_if_exists"):
                yield from self._read_settings(path, depth + 1)
            else:
                yield name.lower(), value

    def _read_rules(self, file: Path) -> Iterator[str]:
        for line in re.sub(r"\\\r?\n", "", self._read(file)).splitlines():
            rule = " ".join(re.findall(r'(?:"[^"]*"|\S)+', _RULE.findall(line)[0]))
            if found := re.search(_UNSUPPORTED_RULE, rule):
                message = f"{self._host.name}: a rule in {file} uses {found[0].strip(' ,=')}, which cannot be adopted"
                hint = "write out what it includes; a rule with a password does not belong in the CIB"
                self.findings.append(problem(message, hint, reason="unsupported-feature"))
            elif rule and REPLICATOR not in rule.split():
                yield rule


def _unescape(sequence: str) -> str:
    if sequence[1] in "01234567":
        return chr(int(sequence[1:], 8))
    return _ESCAPES.get(sequence, sequence[1])
