"""Has this host's `postgres` program test the settings of ocf:hashell:postgresql before they are committed."""

from __future__ import annotations

import os
import pwd
import re
import subprocess
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

from hashell.model.text.spelling import closest_match
from hashell.model.workloads.postgresql_settings import CONF, format_conf

_SECONDS = 10.0


def find_rejected(params: Mapping[str, str], new: Sequence[tuple[str, str]]) -> Iterator[tuple[str, str, str, str]]:
    """Yield the name, value, cause and remedy of each new parameter that the server rejects.

    Raises OSError if the program cannot be asked.
    """
    if not (settings := [(name, value) for name, value in new if name.startswith(CONF)]):
        return
    with tempfile.TemporaryDirectory(prefix="hashell-") as directory:
        program = _Program(params, Path(directory))
        if not program.find_error(settings):
            return
        if error := program.find_error([]):
            raise OSError(f"postgres has failed: {error[0]}")
        for name, value in settings:
            if error := program.find_error([(name, value)]):
                yield name, value, *error


class _Program:
    """Runs `postgres` without root's rights. `directory` is for its files."""

    def __init__(self, params: Mapping[str, str], directory: Path) -> None:
        self._path, self._file = Path(params.get("bindir", ""), "postgres"), directory / "postgresql.conf"
        if not (self._path.is_absolute() and self._path.is_file()):
            raise OSError(f"{self._path} is not installed")
        # The change is not authorized yet, so its author must not be able to choose the code that runs.
        self._path = self._path.resolve()
        if any(each.st_uid or each.st_mode & 0o022 for each in map(Path.stat, (self._path, *self._path.parents))):
            raise OSError(f"others than root can replace {self._path}")
        self._account = None
        self._file.touch(0o600)
        if os.geteuid() == 0:
            user = params.get("system_user") or "postgres"
            self._account = next((each for each in pwd.getpwall() if each.pw_name == user and each.pw_uid), None)
            if self._account is None:
                raise OSError(f"there is no unprivileged account {user}")
            directory.chmod(0o711)
            os.chown(self._file, 0, self._account.pw_gid)
            self._file.chmod(0o640)

    def find_error(self, settings: Sequence[tuple[str, str]]) -> tuple[str, str] | None:
        """Return why the server rejects some parameters, with a remedy, or None."""
        self._file.write_text("".join(format_conf({name.removeprefix(CONF): value}) for name, value in settings))
        result = self._run("-C", "port", "-D", str(self._file.parent))
        if not result.returncode:
            return None
        lines = re.findall(r"(LOG|FATAL|DETAIL|HINT):  (?!skipping missing)(.*)", result.stderr)
        lines = lines or [("", result.stderr.strip())]
        if lines[0][1].startswith("unrecognized configuration parameter"):
            known = [line.partition("\t")[0] for line in self._run("--describe-config").stdout.splitlines()]
            near = closest_match(settings[0][0].removeprefix(CONF).lower(), known, 0.75)
            return "PostgreSQL has no such setting", f"did you mean '{CONF}{near}'?" if near else "check its name"
        details = " ".join(text for level, text in lines if level in ("DETAIL", "HINT"))
        cause = re.sub(r'^invalid value for parameter ".*', "PostgreSQL rejects that value", lines[0][1])
        return cause, details or "correct the value"

    def _run(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        account = self._account
        try:
            return subprocess.run(
                [self._path, *arguments], cwd="/", env={"LC_ALL": "C"}, stdin=subprocess.DEVNULL, capture_output=True,
                text=True, errors="replace", timeout=_SECONDS, user=account and account.pw_uid,
                group=account and account.pw_gid, extra_groups=[] if account else None,
            )  # fmt: skip
        except subprocess.TimeoutExpired:
            raise OSError("postgres does not answer") from None
