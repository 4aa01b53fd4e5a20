"""Reads how long a MariaDB primary waits for its semi-synchronous replica."""

from __future__ import annotations

import re
from collections.abc import Mapping
from shlex import quote

from hashell.client.diagnostics import failed
from hashell.client.host import Host, last_line
from hashell.workloads.needs import WriteTimeout

_NAME = "rpl_semi_sync_master_timeout"
_DEFAULT_MS = "10000"
#: The agent's default differs between distributions.
_DEFAULT_CONFIG = '"$(test -f /etc/mysql/my.cnf && echo /etc/mysql/my.cnf || echo /etc/my.cnf)"'


def read_timeouts(host: Host, params: Mapping[str, str]) -> list[WriteTimeout]:
    """Return the write timeout of a resource of the mariadb agent on a host. Raises HashellError."""
    config = quote(params["config"]) if params.get("config") else _DEFAULT_CONFIG
    result = host.run(f"my_print_defaults --defaults-file={config} --mysqld")
    if result.returncode:
        raise failed(f"cannot read MariaDB's options: {last_line(result.stderr)}", reason="cannot-read")
    options = f"{result.stdout.decode(errors='replace')} {params.get('additional_parameters', '')}"
    values = re.findall(rf"{_NAME}[= ](\S+)", options.replace("-", "_"), re.I)
    value = values[-1].strip("'\"") if values else _DEFAULT_MS
    number = re.fullmatch("([0-9]{1,20})([KMG]?)", value.upper())
    if not number:
        raise failed(f"{_NAME} is '{value}', not a number of milliseconds", reason="cannot-read")
    milliseconds = int(number[1]) * 1024 ** ("", "K", "M", "G").index(number[2])
    advice = f"if commits may pause that long without a replica, set {_NAME} to at least {{least}}000"
    return [WriteTimeout(_NAME, milliseconds / 1000, advice, is_lossy=True)]
