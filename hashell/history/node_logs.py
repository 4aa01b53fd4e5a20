"""Reads what one node logged around a failure: its journal, the cluster's log and the logs of services.

The commands run as the caller, locally or over SSH, so they read nothing that the caller could not.
"""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Sequence
from contextlib import suppress
from datetime import datetime
from typing import NamedTuple

from hashell.client.host import Host
from hashell.history.evidence import LOOKBACK, Window
from hashell.history.fetcher import log_directories
from hashell.history.log_forms import DATED, normalize_lines
from hashell.history.log_parser import Clock, LogLine, read_numbered_lines, split_line
from hashell.lightclass import replace
from hashell.model.text.control_characters import strip_controls
from hashell.ra.secrets import secrets_folder

_UNDATED_LINES = 20  # the last lines of a log without timestamps, which get the time of its last change
#: Prints sections, each headed by a NUL byte and `KIND UTC-OFFSET MODIFIED NAME`. Storage may hang, hence the timeouts.
_SCRIPT = r"""
exec 2>/dev/null
zone=$(date -d "@$start" +%z)
section() { printf '\0%s %s %s %s\n' "$1" "$zone" "$2" "$3"; }
show() {
    while read -r file; do
        changed=$(timeout 1 find -H "$file" -maxdepth 0 -type f -newermt "@$early" -printf %Ts)
        if [ -z "$changed" ]; then [ -x "${file%/*}" ] || [ ! -d "${file%/*}" ] || section denied 0 "$file"
        elif [ -r "$file" ]; then section "$1" "$changed" "$file"; timeout 1 tail -c "$2" "$file" | tr -d '\0'
        else section denied 0 "$file"; fi
    done
}
search() {
    timeout 1 find "$@" -maxdepth 3 -type f -readable -newermt "@$early" \( -name '*[._]log' -o -name '*.err' \
        -o -name '*.out' -o -name 'log.*[a-y]' \) ! -name '*access*' | grep -Ev "$general" | head -n 12
}
journal() { timeout 3 journalctl -qr --no-pager -o short-iso-precise "$@" | cut -c -2000 | tr -d '\0'; }
general='^/var/log/(hashell|pacemaker|corosync|cluster|audit|auth|kern|daemon|user|cron)'
for file in "$secrets"/*/*; do
    [ -r "$file" ] && [ "$file" = "${file%.sign}" ] && section secret 0 - && cat "$file"
done
echo "$cluster" | show system 1048576
{
    echo "$log"
    [ $# = 0 ] || search "$@"
    { [ -z "$unit" ] || timeout 1 systemctl cat -- "$unit"
      [ $# = 0 ] || timeout 1 find -H "$@" -maxdepth 0 -type f -size -200k -exec cat {} +
    } | grep -v '^ *#' | grep -Eo '/[[:alnum:]/_.@-]+[._](log|err|out)\b' | grep -v access | head -n 4
} | grep ^/ | sort -u | show own 262144
[ -z "$embedded" ] || exit 0
if [ -n "$(journal -n 1 _UID=0)" ]; then
    section system "$end" journal
    journal -U "@$((early - 180))" -n 1000; journal -S "@$early" -U "@$end" -n 3000
elif [ -r /var/log/syslog ] || [ -r /var/log/messages ]; then
    printf '/var/log/%s\n' syslog messages | show system 1048576
else section denied 0 'the journal'; fi
search /var/log | show other 65536
"""


class NodeLogs(NamedTuple):
    """The lines that were read, the files that belong to the service, and the logs that could not be read."""

    lines: list[LogLine]
    own_files: set[str]
    unread: list[str]
    secrets: list[str]  #: the node's CIB secrets, which the caller must mask


def read_logs(host: Host, window: Window, log: str = "", paths: Sequence[str] = ()) -> NodeLogs:
    """Read the ends of the logs that a node has written to since a window began. Raises HashellError.

    `log` is the result of `find_service_log`. Further logs are sought in the directories among `paths`, and among the
    names that the service's unit and the files among `paths` mention.
    """
    names = ("hashell.log", "pacemaker.log", "corosync.log", "corosync.log")
    variables = {
        "start": int(window.start),
        "early": int(window.start - LOOKBACK),
        "end": int(window.end) + 1,
        "cluster": "\n".join(str(folder / name) for folder, name in zip(log_directories(host.settings), names)),
        "log": log,
        "secrets": secrets_folder(host.settings.state_dir),
        "unit": log.partition("journalctl -u ")[2],
        "embedded": "yes" if host.settings.embedded else "",
    }
    script = "".join(f"{name}={shlex.quote(str(value))}\n" for name, value in variables.items()) + _SCRIPT
    output = host.run(f"exec sh -s -- {shlex.join(paths)}", script.encode()).stdout.decode(errors="replace")
    logs = NodeLogs([], set(), [], [])
    for section in output.split("\0")[1:]:
        heading, _, text = section.partition("\n")
        with suppress(ValueError):  # the transfer was cut off
            kind, zone, changed, name = strip_controls(heading).split(" ", 3)
            offset = datetime.strptime(zone, "%z").utcoffset()
            clock = Clock(offset.total_seconds() if offset else 0.0)
            lines = normalize_lines(text.rstrip())
            if kind == "denied":
                logs.unread.append(f"{name} on {host.name}, which this user cannot read")
            elif kind == "secret":
                logs.secrets.append(text)
            elif kind == "system":
                for line in read_numbered_lines(enumerate(lines), host.name, clock, float(changed), name):
                    logs.lines.append(replace(line, node=host.name))
            elif name not in logs.own_files:
                if kind == "own" or any(word in name.lower() for word in window.words):
                    logs.own_files.add(name)
                for number, (when, message) in enumerate(_date_lines(lines, clock, float(changed), window)):
                    message = strip_controls(f"{name.rpartition('/')[2]}: {message}")
                    logs.lines.append(LogLine(when, host.name, message, is_structured=True, file=name, number=number))
    return logs


def _date_lines(lines: list[str], clock: Clock, changed: float, window: Window) -> Iterator[tuple[float, str]]:
    """Yield the time and the message of each line of a service's log."""
    last_dated = max((index for index, line in enumerate(lines) if DATED.match(line)), default=-1)
    when = 0.0
    for index, line in enumerate(lines):
        if stamp := DATED.match(line):
            with suppress(ValueError):
                when = split_line(f"{stamp[0].strip()} host message", clock, changed)[0]
        elif index > max(last_dated, len(lines) - _UNDATED_LINES) and changed < window.end + LOOKBACK:
            when = min(changed, window.end)  # the recovery may have written to the log since
        yield when, line[stamp.end() if stamp else 0 :].strip()
