"""Real PostgreSQL servers in a temporary directory, connected through Unix sockets."""

from __future__ import annotations

import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from hashell.workloads.paf.instance import Instance
from tests.support.patience import wait_until

BINDIR = max((path.parent for path in Path("/usr/lib/postgresql").glob("*/bin/initdb")), default=None)


class Site:
    """A primary, and the means to add other instances."""

    def __init__(self, root: Path) -> None:
        self.root = root
        self._instances: list[Instance] = []
        self._mounts: list[Path] = []
        self.primary = self._describe("primary")

    def start_primary(self) -> None:
        self.run(self.primary, "initdb", "--no-sync", "-D", str(self.primary.datadir))
        self._configure(self.primary)
        self.start(self.primary)
        self.query(self.primary, "CREATE TABLE rows AS SELECT 'shared' AS name")

    def clone(self, *options: str, is_debian: bool = False, is_mounted: bool = False) -> Instance:
        """Return a stopped copy of the primary. Debian keeps the configuration outside the data directory."""
        instance = self._describe("node", is_debian=is_debian)
        if is_mounted:
            self.mount(instance.datadir)
        source = ("-h", str(self.root), "-p", self.primary.port, "-c", "fast", "--no-sync")
        self.run(instance, "pg_basebackup", *source, "-D", str(instance.datadir), *options)
        self._configure(instance)
        return instance

    def crash_as_primary(self, instance: Instance) -> Instance:
        """Give an instance a row that the primary lacks, and end it without a shutdown."""
        self.start(instance)
        self.query(instance, "INSERT INTO rows VALUES ('unreplicated')")
        self.stop(instance, "immediate")
        return instance

    def follow(self, instance: Instance) -> None:
        """Start an instance as PAF does, and wait until it is streaming."""
        (instance.datadir / "standby.signal").touch()
        self.start(instance)
        wait_until(instance.is_streaming, "a streaming standby")

    def make_directory(self, name: str | Path) -> Path:
        (self.root / name).mkdir(mode=0o700, exist_ok=True)
        shutil.chown(self.root / name, "postgres", "postgres")
        return self.root / name

    def mount(self, path: Path, size: str = "200m") -> None:
        path.mkdir(exist_ok=True)
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size},mode=700", "tmpfs", path], check=True)
        self._mounts.append(path)
        self.make_directory(path)

    def start(self, instance: Instance) -> None:
        self.run(instance, "pg_ctl", "start", "-D", str(instance.pgdata), "-l", str(self.root / "log"))

    def stop(self, instance: Instance, mode: str = "fast") -> None:
        self.run(instance, "pg_ctl", "stop", "-D", str(instance.pgdata), "-m", mode)

    def query(self, instance: Instance, text: str) -> list[str]:
        return self.run(instance, "psql", "-XAt", "-h", instance.host, "-p", instance.port, "-c", text).split()

    def run(self, instance: Instance, *words: str) -> str:
        result = instance.run(*words)
        assert result.returncode == 0, result.stderr
        return result.stdout

    def close(self) -> None:
        for instance in self._instances:
            instance.run("pg_ctl", "stop", "-D", str(instance.pgdata), "-m", "immediate")
        for path in reversed(self._mounts):
            subprocess.run(["umount", "--lazy", path], check=True)
        shutil.rmtree(self.root)

    def _describe(self, name: str, *, is_debian: bool = False) -> Instance:
        datadir = self.make_directory(f"{name}-volume") / "data"
        pgdata = self.make_directory("etc") if is_debian else datadir
        params = {"bindir": BINDIR, "pgdata": pgdata, "datadir": datadir, "pghost": self.root}
        params["pgport"] = 5432 + len(self._instances)
        self._instances.append(Instance.from_parameters(name, {key: str(value) for key, value in params.items()}))
        return self._instances[-1]

    def _configure(self, instance: Instance) -> None:
        (instance.pgdata / "postgresql.conf").write_text(
            f"listen_addresses = ''\nunix_socket_directories = '{self.root}'\nport = {instance.port}\nfsync = off\n"
            f"data_directory = '{instance.datadir}'\nhba_file = '{instance.datadir}/pg_hba.conf'\n"
            f"primary_conninfo = 'host={self.root} port={self.primary.port} application_name={instance.id}'\n"
        )


@pytest.fixture
def site() -> Iterator[Site]:
    if os.geteuid() or BINDIR is None:
        pytest.skip("needs root and Debian's postgresql package")
    root = Path(tempfile.mkdtemp(prefix="hashell-paf-", dir="/tmp"))  # postgres cannot enter pytest's directories
    shutil.chown(root, "postgres")
    made = Site(root)
    try:
        made.start_primary()
        yield made
    finally:
        made.close()
