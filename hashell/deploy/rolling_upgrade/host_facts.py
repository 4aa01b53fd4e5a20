"""Host facts gathered for the checks that precede a migration or upgrade."""

from __future__ import annotations

import base64
import re
import shlex
from collections.abc import Collection, Sequence

from hashell.client.host import Host
from hashell.deploy.rolling_upgrade import ignored_settings, stack_control
from hashell.deploy.rolling_upgrade.stack_control import Services
from hashell.lightclass import dataclass
from hashell.stack.supervisor.installation import ACCESS_TEST

_INSPECT_SCRIPT = """\
PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin
echo "user $(id -u)"
echo "hashell $(hashell --version 2>/dev/null | head -n 1)"
echo "pacemaker $(pacemakerd --features 2>/dev/null | tr '\\n' ' ')"
echo "corosync $(corosync -v 2>/dev/null | head -n 1)"
echo "features $(corosync -v 2>/dev/null | grep -i 'built-in features')"
echo "unreadable $({access})"
echo "free $(df -Pk {state} /var/log 2>/dev/null | awk 'NR > 1 {{ print $4 }}' | sort -n | head -n 1)"
echo "conf $(sha256sum < {conf})"
echo "sbd $(systemctl is-enabled sbd.service 2>/dev/null)"
echo "qdevice $(systemctl cat corosync-qdevice.service 2>/dev/null | head -n 1)"
for file in {settings}; do
  [ -f "$file" ] && printf 'settings-file %s %s\\n' "$(base64 < "$file" | tr -d '\\n')" "$file"
done
{files}
true"""

_RELEASE = re.compile(r"\d+(?:\.\d+)+")
_FEATURE_SET = re.compile(r"(?<= v)\d+(?:\.\d+)+")


@dataclass(frozen=True)
class Facts:
    """The installed software and state of one host. A version is "" if the program is not installed."""

    name: str
    services: Services = Services({})
    root: bool = True
    hashell: str = ""  # version
    pacemaker: str = ""
    feature_set: str = ""  # of the installed Pacemaker
    corosync: str = ""
    free: int = 0  # free MiB in the state and log directories
    conf: str = ""  #: the checksum of its corosync.conf
    sbd: bool = False  # sbd.service is enabled
    qdevice: bool = False  # corosync-qdevice is installed
    lacks: frozenset[str] = frozenset()  # required files that are missing
    corosync_features: frozenset[str] = frozenset()  # as `corosync -v` lists them
    unreadable: str = ""  # a path of hashell's installation that the cluster user cannot read
    ignored: tuple[tuple[str, tuple[str, ...]], ...] = ()  # files with settings that hashell ignores, and their names

    @property
    def releases(self) -> list[tuple[str, str]]:
        """The versions of hashell, Pacemaker and Corosync on the host, as (program, version) pairs."""
        return [("hashell", self.hashell), ("Pacemaker", self.pacemaker), ("Corosync", self.corosync)]


def gather_facts(host: Host, files: Collection[Sequence[str]]) -> Facts:
    """Collect a host's software versions and state, and check that it has the required files.

    Each item of `files` lists the possible paths of one required file. If none of them exists, the first path is
    reported as missing. Raises HashellError if the host is unreachable.
    """
    command = _INSPECT_SCRIPT.format(
        state=shlex.quote(str(host.settings.state_dir)),
        conf=shlex.quote(str(host.settings.corosync_conf)),
        access=ACCESS_TEST,
        settings=" ".join(ignored_settings.FILES),
        files="\n".join(map(_file_test, files)),
    )
    return parse_facts(host.name, host.run(command).stdout.decode("utf-8", "replace"), stack_control.query_units(host))


def _file_test(paths: Sequence[str]) -> str:
    tests = [f"test -e {shlex.quote(path)}" for path in paths]
    return " || ".join([*tests, f"printf 'lacks %s\\n' {shlex.quote(paths[0])}"])


def parse_facts(name: str, said: str, services: Services) -> Facts:
    """Parse the output of the pre-migration host inspection into software versions and other `Facts`."""
    lines = [line.partition(" ") for line in said.splitlines()]
    facts = {word: rest.strip() for word, _, rest in lines}
    files = dict(_decode_file(rest) for word, _, rest in lines if word == "settings-file")

    def release(word: str, pattern: re.Pattern[str] = _RELEASE) -> str:
        found = pattern.search(facts.get(word, ""))
        return found[0] if found else ""

    return Facts(
        name,
        services,
        facts.get("user") == "0",
        release("hashell"),
        release("pacemaker"),
        release("pacemaker", _FEATURE_SET),
        release("corosync"),
        int(facts.get("free") or 0) // 1024,
        facts.get("conf", ""),
        facts.get("sbd") == "enabled",
        bool(facts.get("qdevice")),
        frozenset(rest for word, _, rest in lines if word == "lacks"),
        frozenset(facts.get("features", "").split()),
        facts.get("unreadable", ""),
        tuple(ignored_settings.find_in_files(files).items()),
    )


def _decode_file(line: str) -> tuple[str, str]:
    """Return the path and text of a file that the inspection printed."""
    encoded, _, path = line.partition(" ")
    return path, base64.b64decode(encoded).decode("utf-8", "replace")
