"""The files that the agent keeps for one instance: its generated configuration, and its notes about the data."""

from __future__ import annotations

import asyncio
import json
import os
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

from hashell.model.text.typed_json import from_json, to_json
from hashell.model.workloads.postgresql_settings import DEFAULTS, FIXED, REPLICATOR, Settings, format_conf, format_hba
from hashell.ra.postgresql.interfaces import StepError
from hashell.ra.postgresql.programs import Programs
from hashell.system.atomicfile import write_atomically


class Notes(NamedTuple):
    """What must survive a reboot."""

    datadir: str = ""  #: the notes apply to no other
    lineage: str = ""
    is_used: bool = False  #: a cluster has run this data
    phase: str = ""  #: of a repair that has begun to change the data
    timeline: int = 0  #: that of a rewind's source
    suffix: str = ""  #: of the directories to which a copy moves the old data
    directories: tuple[str, ...] = ()  #: the WAL directory or "", and then the tablespaces, during a copy
    proven: Settings | None = None  #: the settings of the last start, with the last valid rules


class Memory:
    """The notes in their file."""

    def __init__(self, path: Path, datadir: str) -> None:
        self._path = path
        self._thread = ThreadPoolExecutor(1)  # keeps the order of writes, also after a cancellation
        stored = from_json(Notes, json.loads(path.read_bytes())) if path.exists() else Notes()
        self.notes = stored if stored.datadir == datadir else Notes(datadir, is_used=stored.is_used)

    async def store(self, notes: Notes) -> None:
        """Make notes durable, or raise StepError. An interrupted call may have stored them."""
        if notes == self.notes:
            return
        try:
            await asyncio.wrap_future(self._thread.submit(self._write, notes))
        except OSError as error:
            raise StepError(f"cannot write {self._path}: {error.strerror}") from error

    def _write(self, notes: Notes) -> None:
        self._path.parent.mkdir(parents=True, exist_ok=True)
        write_atomically(self._path, json.dumps(to_json(notes)), mode=0o600)
        self.notes = notes


class Configuration:
    """The server's files. They are in memory, so that a full disk cannot keep a standby attached to an old primary."""

    def __init__(self, programs: Programs) -> None:
        self._programs = programs
        self.path = programs.files / "postgresql.conf"
        self._state = programs.files / "replication.json"
        self.replication: dict[str, str] = json.loads(self._state.read_bytes()) if self._state.exists() else {}

    def list_options(self) -> list[str]:
        """Return the server's command line, without the program."""
        programs = self._programs
        places = {"config_file": self.path, "data_directory": programs.datadir, "port": programs.port}
        places |= {"hba_file": programs.files / "pg_hba.conf", "ident_file": programs.files / "pg_ident.conf"}
        values = {**places, "unix_socket_directories": programs.sockets, **FIXED}
        return ["-D", programs.datadir, *(f"--{name}={value}" for name, value in values.items())]

    def write(self, settings: Settings, defaults: Mapping[str, str], overrides: Mapping[str, str]) -> None:
        text = format_conf({**DEFAULTS, **defaults, **settings.conf, **overrides})
        self._write("replication.conf", format_conf(self.replication))
        self._write(self.path.name, f"{text}include 'replication.conf'\n")
        self._write("pg_hba.conf", format_hba(settings.hba, self._programs.account.pw_name))
        self._write("pg_ident.conf", "".join(f"{rule}\n" for rule in settings.ident))

    def set_replication(self, **values: str) -> bool:
        """Change the settings that depend on the role, and return whether any differed."""
        if self.replication.items() >= values.items():
            return False
        former, self.replication = self.replication, self.replication | values
        try:
            self._write("replication.conf", format_conf(self.replication))
            self._write(self._state.name, json.dumps(self.replication), is_private=True)
        except StepError:
            self.replication = former
            raise
        return True

    def set_password(self, password: str) -> None:
        self._write("pgpass", f"*:*:*:{REPLICATOR}:{password}\n")

    def _write(self, name: str, text: str, *, is_private: bool = False) -> None:
        path, account = self._programs.files / name, self._programs.account
        new = path.with_name(f"{name}.new")
        try:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.parent.chmod(0o755)
            write_atomically(new, text, mode=0o600, durable=False)
            if not is_private:
                os.chown(new, account.pw_uid, account.pw_gid)
            new.replace(path)  # only now, because the server may read it at any time
        except OSError as error:
            raise StepError(f"cannot write {path}: {error.strerror}") from error
